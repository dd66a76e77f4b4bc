import { JOB_OVERLAP } from "../jobs/jobs";
import { type Hints, PARAMETERS } from "./hint";
import { STEPS, WHEN_FIRING } from "./steps";

export const job: Hints = {
  cluster: "For steps that run on all hosts of the cluster. If empty, each start names it.",
  parameters: "Values that each start gives. Each reaches the steps whose action has a parameter of that name.",
  ...PARAMETERS,
  steps: "What runs, one after the other.",
  ...STEPS,
  "steps.when": WHEN_FIRING,
  release: {
    label: "It is a release",
    hint: "The cluster remembers its last successful run, and new hosts get the same before they serve.",
  },
  overlap: { label: "If an earlier run has not ended", hint: "If empty, the new one waits.", options: JOB_OVERLAP },
  refs: {
    label: "Refs that a start may choose",
    hint: "Of projects from git, such as main or v*. If empty, any ref, and so any code.",
  },
  notify: { label: "Notify", hint: "Receivers that hear of approvals, and of failed runs of the webhook." },
  webhook: "",
  "webhook.secret": { hint: "The sender needs it in place of a token.", options: { secret: "from a secret" } },
  "webhook.secret.secret": { label: "Name of the secret" },
  "webhook.events": "Of GitHub or GitLab, such as push. If empty, all.",
  "webhook.match": {
    label: "Only if the request has",
    hint: "A field of its body and a value, such as ref=refs/tags/v*.",
  },
  "webhook.with": {
    label: "Values for parameters",
    hint: "A parameter and the field that has its value, such as version=ref_name.",
  },
  "webhook.ref": { label: "Field with the ref", hint: "For projects from git, such as after." },
};
