import type { Hints } from "./hint";

export const maintenanceWindow: Hints = {
  cluster: "Mutes all triggers of this cluster. Choose only one: a cluster, a host, labels or a trigger.",
  node: { label: "Host", hint: "Mutes only this host." },
  trigger: "Mutes only this trigger.",
  node_labels: { label: "Hosts with labels", hint: "Mutes all hosts that have these labels." },
  alert_labels: {
    label: "Alerts with labels",
    hint: "Mutes the alerts that have these labels. Those of their hosts count too.",
  },
  from: "If it recurs, it never opens before this time.",
  to: { label: "Until", hint: "If it recurs, this may stay empty." },
  cron: { label: "Recurs at", hint: "The five fields of a crontab. If empty, it opens once." },
  for: { label: "Stays open for", hint: "Each time that it recurs, such as 2h.", isFor: ({ cron }) => Boolean(cron) },
  time_zone: { hint: "If empty, UTC.", isFor: ({ cron }) => Boolean(cron) },
  reason: "",
  only: {
    label: "Hold back only",
    hint: "If empty, triggers do not fire: no messages and no steps.",
    options: { messages: "Messages (steps still run)", steps: "Steps (messages are still sent)" },
  },
};
