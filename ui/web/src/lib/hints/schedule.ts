import { MISSED, OVERLAP } from "../runs/schedules";
import type { Hints } from "./hint";
import { JOB_CALL, STEPS, TARGET } from "./steps";

export const schedule: Hints = {
  cluster: "Needed if a step runs on all hosts of the cluster, or on its newest host.",
  cron: { label: "Times (cron)", hint: "Minute, hour, day, month, day of the week. Every day at 03:00: 0 3 * * *" },
  time_zone: "The time zone of the cron times, such as Europe/Madrid. If empty, UTC.",
  every: { label: "Or every", hint: "An interval instead of times. 1h runs on each full hour." },
  steps: "These steps run one after the other.",
  ...STEPS,
  ...JOB_CALL,
  "steps.target": { ...TARGET, without: ["node", "firing-node", "other-nodes"] },
  notify: { label: "Notify", hint: "The receivers to notify if a run fails." },
  missed: {
    label: "Missed times",
    hint: "Times at which the control plane was down. If empty, one run makes up for them, unless it is over an hour late.",
    options: MISSED,
  },
  overlap: { label: "If the last run has not ended", hint: "If empty, that time is skipped.", options: OVERLAP },
  enabled: "Turn this off to stop the schedule without deleting it.",
};
