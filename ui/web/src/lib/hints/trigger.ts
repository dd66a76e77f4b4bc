import { COMPARISONS, type Hints } from "./hint";
import { JOB_CALL, STEPS, WHEN_FIRING } from "./steps";

export const trigger: Hints = {
  expr: { label: "Expression" },
  clusters: "",
  annotations: "",
  interval: { label: "Evaluate every", hint: "If empty, 15s." },
  keep_firing_for:
    "An alert keeps firing for this long after its condition has stopped holding. If empty, it resolves at once.",
  group:
    "The triggers and recording rules of a group are evaluated one after the other, if they have the same interval.",
  position: "The place of this trigger in the order of its group.",
  query_offset: "Evaluates the expression this far in the past, for samples that arrive late.",
  limit: { label: "Maximum number of results", hint: "With more results, the expression fails. If empty, 20000." },
  at_once: { label: "Runs at a time" },
  give_up: "",
  "give_up.after": "",
  "give_up.within": "",
  "give_up.per_node": "",
  cluster: "",
  when: { label: "Conditions" },
  "when.counter": "",
  "when.op": { label: "Comparison", options: COMPARISONS },
  "when.threshold": "In the unit of the counter.",
  "when.instance":
    "If a host has several values, such as one for each disk, name the instance to watch. If empty, all instances.",
  "when.recover": {
    label: "Resolves at",
    hint: "If an alert fires above 4 and resolves at 3, a value near 4 does not make it flap. If empty, the threshold.",
  },
  match: {
    label: "With several conditions",
    hint: "If empty, one is enough.",
    options: { any: "one is enough", all: "all must hold at once" },
  },
  for: { label: "Pending for", hint: "Enter a time such as 5m to ignore short peaks. If empty, it fires at once." },
  steps: "When the trigger fires, these steps run one after the other.",
  ...STEPS,
  "steps.when": WHEN_FIRING,
  ...JOB_CALL,
  per: {
    label: "Runs its steps",
    hint: "If empty, a trigger with an expression runs its steps for each alert. A trigger on counters runs them for each host if a step runs on the host that fired, and otherwise once.",
    options: { trigger: "once for all alerts", node: "for each host", series: "for each alert" },
  },
  aggregate: {
    label: "Compares",
    hint: "If empty, each host by itself.",
    options: {
      each: "each host by itself",
      avg: "the average of all hosts",
      min: "the lowest value",
      max: "the highest value",
      sum: "the sum of all hosts",
      count: "the number of values",
    },
  },
  cooldown: "A rate limit: the steps do not run again for this long, so that they can take effect.",
  no_data: {
    label: "If values are missing",
    hint: "Fire to detect hosts that have stopped answering.",
    options: { ignore: "do nothing", fire_after: "fire after a time…" },
  },
  "no_data.fire_after": "",
  notify: {
    label: "Notify",
    hint: "The receivers to notify when an alert fires or resolves, or a run fails.",
  },
  group_wait: {
    label: "Group for",
    hint: "Hosts that fire within this time share one notification. At most 1h. If empty, 30s for an expression. For counters, 1m if the trigger fires for each host or depends on other triggers.",
  },
  repeat: { label: "Remind every", hint: "While the trigger fires and nobody has acknowledged it. If empty, never." },
  escalate: "Optional. Notifies more people if nobody acknowledges in time.",
  "escalate.after": "Counted from the first notification, such as 30m.",
  "escalate.to": "Receivers.",
  depends_on:
    "While one of these triggers fires for a host, this trigger sends no notifications for that host. Its steps still run.",
  flapping: {
    label: "Flapping limit",
    hint: "If an alert fires or resolves this often in an hour, its notifications pause until it is stable for 15 minutes. If empty, 6; with 0 there is no limit.",
  },
  enabled: "Turn this off to stop the trigger without deleting it.",
};
