import { STEP_RUNS } from "../runs/steps";
import type { Hints } from "./hint";

export const TARGET = {
  label: "Runs on",
  hint: "Which hosts run this step.",
  options: {
    cluster: "all hosts of the cluster",
    "firing-node": "the host that fired",
    "other-nodes": "all but the host that fired",
    "last-node": "the newest host",
    node: "one host…",
    selector: "hosts by labels or names…",
  },
};

export const WHEN = {
  label: "Runs if",
  hint: "If empty, the step runs unless an earlier step has stopped the run.",
  options: {
    succeeded: "the run has not stopped",
    failed: "an earlier step failed",
    always: "the run is not cancelled",
    cancelled: "the run is cancelled",
    finally: "in any case",
  },
  // Only the run of a trigger has an alert.
  without: ["firing"],
  isRare: true as const,
};

/** For the steps of what a trigger may start. */
export const WHEN_FIRING = {
  ...WHEN,
  options: { ...WHEN.options, firing: "the alert still fires, and the run has not stopped" },
  without: [],
};

/** The job that a trigger or a schedule runs in place of steps. */
export const JOB_CALL: Hints = { job: "", with: { label: "Values for parameters" } };

/** The steps of jobs, triggers and schedules. */
export const STEPS: Hints = {
  "steps.action": "",
  "steps.script": { hint: "In place of an action. It stops at the first failing command.", isRare: true },
  "steps.script.file": { label: "Name of the file" },
  "steps.script.secret": { label: "Name of the secret" },
  "steps.sudo": { label: "With sudo", hint: "For a script: true for root, or the name of a user.", isRare: true },
  "steps.verify": { label: "Check", hint: "In place of an action: PromQL that must hold for each host.", isRare: true },
  "steps.for": { label: "Must hold for", hint: "For a check. If empty, for one new reading.", isRare: true },
  "steps.strict": { label: "Fail at the first bad reading", hint: "For a check.", isRare: true },
  "steps.requests": {
    label: "Enough requests",
    hint: "For a strict check: PromQL that must hold before it passes.",
    isRare: true,
  },
  "steps.runs": {
    label: "How often",
    hint: "Only for a job that goes host by host.",
    options: STEP_RUNS,
    isRare: true,
  },
  "steps.reboot": { hint: "In place of an action: true, or if-required for hosts that ask for it.", isRare: true },
  "steps.result": {
    label: "Keep its output as",
    hint: "The name of a variable for later steps.",
    isRare: true,
  },
  "steps.secret": { label: "That output is secret", hint: "It is never shown.", isRare: true },
  "steps.evidence": { hint: "Only in a trigger.", isRare: true, isFor: ({ evidence }) => evidence === true },
  "steps.target_group": { hint: "Only among the load balancers of a cluster.", isRare: true, isFor: () => false },
  "steps.ec2_profile": { hint: "Only with a target group.", isRare: true, isFor: () => false },
  "steps.repairs": { hint: "Only for a job that goes host by host.", isRare: true, isFor: () => false },
  "steps.hosts": {
    label: "Rolls back",
    hint: "Only for a job that goes host by host.",
    options: { batch: "the failed batch", changed: "all changed hosts" },
    isRare: true,
  },
  "steps.on_rollback": {
    label: "In a rollback",
    hint: "If empty, a rollback repeats the steps in the batches, and those on the whole cluster.",
    options: { repeat: "repeat this step", skip: "skip this step" },
    isRare: true,
    // The form of a release job has an input of its own.
    isFor: () => false,
  },
  "steps.on_failure": {
    label: "If it fails",
    hint: "If empty, the run stops.",
    options: { stop: "stop the run", continue: "go on with the next step" },
  },
  "steps.target": TARGET,
  "steps.target.node": { label: "Host" },
  "steps.target.selector": "",
  "steps.target.selector.cluster": { label: "In cluster", hint: "If empty, the run's cluster." },
  "steps.target.selector.labels": { label: "With labels" },
  "steps.target.selector.expand_labels": {
    label: "Replace variables in labels",
    hint: "Only in a job, as in stage=$PARAMETER.",
    isRare: true,
  },
  "steps.target.selector.nodes": { label: "With names", hint: "Such as web*. If empty, any name." },
  "steps.with": { label: "Values for parameters", hint: "Take passwords from a secret.", isRare: true },
  "steps.when": WHEN,
  "steps.approve": { label: "Wait for approval", hint: "A person must approve the step first.", isRare: true },
  "steps.approve_role": {
    label: "Approved by",
    hint: "If empty, an operator or an admin.",
    without: ["viewer", "push", "query"],
    isRare: true,
  },
  "steps.approve_within": {
    label: "Approve within",
    hint: "Without an approval in this time, the step fails. If empty, 24h.",
    isRare: true,
  },
  "steps.timeout": {
    hint: "If empty: 1h for a script, 15m for a reboot, 5m more than a check must hold, or that of the action.",
    isRare: true,
  },
  "steps.retry": { hint: "If empty, one attempt, or the retry settings of the action.", isRare: true },
  "steps.retry.attempts": "Including the first attempt.",
  "steps.retry.backoff": { label: "First pause", hint: "The pause doubles after each attempt, up to 1h." },
  "steps.retry.on": { label: "Try again after", hint: "If empty, after a failure or a timeout." },
};

/** The hints of `STEPS` for the list `at`; with `fields`, only for those. Such steps have no alert. */
export function stepsAt(at: string, fields?: string[]): Hints {
  const hints: Hints = { ...STEPS, "steps.target": { ...TARGET, without: ["firing-node", "other-nodes"] } };
  const own = Object.entries(hints).filter(([key]) => fields?.includes(key.split(".")[1] ?? "") ?? true);
  return Object.fromEntries(own.map(([key, hint]) => [key.replace("steps", at), hint]));
}
