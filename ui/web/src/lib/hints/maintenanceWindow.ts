import type { Hints } from "./hint";

export const maintenanceWindow: Hints = {
  cluster: "Mutes all triggers of this cluster. Choose only one: a cluster, a host, labels or a trigger.",
  node: { label: "Host", hint: "Mutes only this host." },
  trigger: "Mutes only this trigger.",
  node_labels: { label: "Hosts with labels", hint: "Mutes all hosts that have these labels." },
  alert_labels: {
    label: "Alerts with labels",
    hint: "Mutes the alerts that have these labels. The labels of an alert's host count too.",
  },
  from: "A recurring mute never begins before this time.",
  to: { label: "Until", hint: "For a recurring mute, this may stay empty." },
  cron: { label: "Recurs at", hint: "The five fields of a crontab. If empty, the mute does not recur." },
  for: { label: "Lasts for", hint: "The length of each recurrence, such as 2h.", isFor: ({ cron }) => Boolean(cron) },
  time_zone: { hint: "If empty, UTC.", isFor: ({ cron }) => Boolean(cron) },
  reason: "",
  only: {
    label: "Hold back only",
    hint: "If empty, triggers do not fire: no notifications and no steps.",
    options: { messages: "Notifications (steps still run)", steps: "Steps (notifications are still sent)" },
  },
};
