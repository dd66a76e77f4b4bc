import { COMPARISONS, type Hints } from "./hint";
import { JOB_CALL, STEPS, WHEN_FIRING } from "./steps";

export const trigger: Hints = {
  expr: { label: "Expression" },
  clusters: "",
  annotations: "",
  interval: { label: "Evaluate every", hint: "If empty, 15s." },
  keep_firing_for: "An alert goes on for this long after its result has gone. If empty, it ends at once.",
  group:
    "The triggers and recording rules of a group are evaluated one after the other, if they have the same interval.",
  position: "Its place in the order of its group.",
  query_offset: "How far in the past it is evaluated, for samples that arrive late.",
  limit: { label: "Most results", hint: "With more, the expression fails. If empty, 20000." },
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
  "when.instance": "If a host has several values, such as one for each disk: the one to watch. If empty, all of them.",
  "when.recover": {
    label: "Recovers at",
    hint: "Fire above 4 and recover at 3, and a value near 4 does not fire again and again. If empty, the threshold.",
  },
  match: {
    label: "With several conditions",
    hint: "If empty, one is enough.",
    options: { any: "one is enough", all: "all must hold at once" },
  },
  for: { label: "Pending for", hint: "Enter a time such as 5m to ignore short peaks. If empty, it fires at once." },
  steps: "What runs when it fires, one after the other.",
  ...STEPS,
  "steps.when": WHEN_FIRING,
  ...JOB_CALL,
  per: {
    label: "Runs its steps",
    hint: "If empty, for each alert of an expression. With counters, for each host if a step runs on the host that fired, otherwise once.",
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
  cooldown: "After its steps have run, they do not run again for this long. Give them time to have an effect.",
  no_data: {
    label: "If values are missing",
    hint: "Let it fire to notice hosts that have stopped answering.",
    options: { ignore: "do nothing", fire_after: "fire after a time…" },
  },
  "no_data.fire_after": "",
  notify: {
    label: "Notify",
    hint: "Receivers that get a message when it fires or recovers, and if a run fails.",
  },
  group_wait: {
    label: "Group for",
    hint: "Hosts that fire within this time share one message. At most 1h. If empty, 30s with an expression; with counters, 1m if it fires for each host or depends on others.",
  },
  repeat: { label: "Remind every", hint: "While it fires and nobody has acknowledged it. If empty, never." },
  escalate: "Optional. Notifies more people if nobody acknowledges in time.",
  "escalate.after": "Counted from the first message, such as 30m.",
  "escalate.to": "Receivers.",
  depends_on:
    "While one of these triggers fires for a host, this one sends no message about that host. Its steps still run.",
  flapping: {
    label: "Flapping limit",
    hint: "After this many firings and recoveries in an hour, it sends nothing more until it has been calm for 15 minutes. If empty, 6; with 0 there is no limit.",
  },
  enabled: "Turn this off to stop the trigger without deleting it.",
};
