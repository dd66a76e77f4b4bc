import { JOB_OVERLAP } from "../jobs/jobs";
import { type Hints, PARAMETERS } from "./hint";
import { STEPS, WHEN_FIRING } from "./steps";

export const job: Hints = {
  cluster:
    "Steps without a target of their own run on its hosts. If empty, the cluster is chosen each time the job is started.",
  parameters: "Values that are given when the job is started. Each script gets them as variables.",
  ...PARAMETERS,
  batch: { label: "Hosts at a time", hint: "This many hosts, or this share, run all steps before the next batch." },
  canary: { label: "Canaries", hint: "This many hosts go first, and none of them may fail." },
  max_failures: { label: "Hosts that may fail", hint: "If empty, the first failure stops the job." },
  drain: { label: "Take hosts out of service meanwhile", hint: "The hosts return to service before a check." },
  checks: { label: "Check each changed host" },
  skip_checks: { label: "Checks to leave out", hint: "Names of counters, or servers such as redis:*." },
  check_timeout: { label: "Time for the checks", hint: "How long a changed host may take to pass them. If empty, 2m." },
  stop_on_alert: { label: "Stop if an alert begins on a changed host" },
  steps: "These steps run one after the other.",
  ...STEPS,
  "steps.target.selector.cluster": {
    label: "In cluster",
    hint: `A name, $PARAMETER or \${cluster.labels.KEY}. If empty, the run's cluster.`,
  },
  "steps.when": WHEN_FIRING,
  release: {
    label: "It is a release",
    hint: "It goes in batches, checks each host, and rolls back if it fails. New hosts get its last successful run.",
  },
  pin_files: {
    label: "Keep the files as they are at the start",
    hint: "Otherwise a release keeps each stored file and pushed project as it is at its first use.",
  },
  rollback: {
    label: "If it fails",
    hint: "If empty, the changed hosts go back to the previous release.",
    options: { previous: "go back to the previous release", none: "leave the hosts as they are" },
  },
  after: { label: "Comes after", hint: "Another release job, which new hosts get before this one." },
  per_cluster: {
    label: "Parameters that belong to a cluster",
    hint: "A cluster keeps its present value for these, unless a start gives another. A promotion does not carry them.",
  },
  overlap: { label: "If an earlier run has not ended", hint: "If empty, the new run waits.", options: JOB_OVERLAP },
  refs: {
    label: "Allowed git branches and tags",
    hint: "For git projects, such as main or v*. If empty, operators can choose any, and the job's tokens only the project's own.",
  },
  notify: {
    label: "Notify",
    hint: "These receivers are notified of approvals, and of failed runs that the webhook has started.",
  },
  webhook: "",
  "webhook.secret": {
    hint: "The sender uses this secret instead of an API token.",
    options: { secret: "from a secret" },
  },
  "webhook.secret.secret": { label: "Name of the secret" },
  "webhook.events": "GitHub or GitLab events, such as push. If empty, all events.",
  "webhook.match": {
    label: "Only if the request has",
    hint: "A field of the request body and a value, such as ref=refs/tags/v*.",
  },
  "webhook.with": {
    label: "Values for parameters",
    hint: "A parameter and the field that has its value, such as version=ref_name.",
  },
  "webhook.ref": {
    label: "Field with the ref",
    hint: "For git projects: the field that holds the commit or ref, such as GitHub's field after.",
  },
};
