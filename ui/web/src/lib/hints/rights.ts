import type { Hints } from "./hint";

const YES_OR_NO = { true: "yes", false: "no" };

/** The fields about rights that users, tokens and groups have. */
export const RIGHTS: Hints = {
  role: {
    label: "Role everywhere",
    hint: "A viewer reads. An operator also runs commands. An admin also changes the configuration. Give an agent “push”, and Grafana “query”. This field may stay empty.",
  },
  terminals: { hint: "Open terminals and replay them. By default, operators and admins may.", options: YES_OR_NO },
  secrets: { hint: "Set secrets and give them to scripts. By default, only admins may.", options: YES_OR_NO },
  grants: {
    label: "Roles for some clusters, labels or jobs",
    hint: "These roles add to the role above. If an entry names clusters, labels and jobs, the role holds only where all of them match.",
  },
  "grants.role": "",
  "grants.clusters": "Includes the hosts, triggers and runs of these clusters.",
  "grants.labels": "Labels of a host or of its cluster.",
  "grants.jobs": "Only these jobs. An operator can start and cancel them, but approve no step and run nothing else.",
  "grants.terminals": { options: YES_OR_NO, isRare: true },
  "grants.secrets": { options: YES_OR_NO, isRare: true },
};

export const GROUPS = "The roles of these groups are added.";
