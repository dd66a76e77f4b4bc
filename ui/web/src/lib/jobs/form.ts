/** The form of a job, and the choice of a job in the forms of schedules and triggers. */

import type { Schemas } from "../../api/client";
import { toPointer } from "../forms/pointer";
import { choosesHosts, type Draft, needsHost, parametersOf, resultOf, scriptOf, stepsOf } from "../schedules/form";
import type { Job } from "./jobs";
import { isPaced, type Pace } from "./pace";
import { asksForCluster, parametersOfJob } from "./start";
import { variablesIn } from "./variables";

type Value = Record<string, unknown>;

/** The parameters of a job that is being typed. YAML may have anything in their place. */
export function ownParameters({ parameters }: Value): Schemas["Parameter"][] {
  return Array.isArray(parameters) ? parameters.filter((one) => one && typeof one === "object") : [];
}

/**
 * Gives the job's cluster to the first saved action that needs hosts and has none; `null` if there is no such step. Other steps get
 * it by default, and so do all steps of a job that goes host by host. See `withTarget` for `fresh`.
 */
export function withTargetInJob(
  job: Draft & Pace,
  actions: readonly Schemas["Action"][],
  fresh: number | null,
): Draft | null {
  const steps = stepsOf(job);
  const at = steps.findIndex((step, index) => {
    const action = actions.find(({ name }) => name === step.action);
    return !step.target && needsHost(action) && (index === fresh || !choosesHosts(action));
  });
  return at < 0 || isPaced(job) ? null : { ...job, steps: steps.with(at, { ...steps[at], target: "cluster" }) };
}

/** A job that has just become a release gets the queue of its cluster. One that no longer is loses those of releases. */
export function withReleaseOptions(job: Value): Value {
  if (!job["release"]) {
    const { rollback: _rollback, after: _after, pin_files: _pins, per_cluster: _own, ...rest } = job;
    const steps = stepsOf(job);
    const hasChoices = steps.some((step) => step.on_rollback);
    return hasChoices ? { ...rest, steps: steps.map(({ on_rollback: _choice, ...step }) => step) } : rest;
  }
  const { overlap, ...rest } = job;
  return overlap === "queue" ? rest : job;
}

/** The variables that the script of a step reads, and that neither the job, the step nor an earlier step gives it. */
export function unknownVariables(
  job: Value,
  at: number,
  actions: readonly Schemas["Action"][],
): Schemas["Parameter"][] {
  const steps = stepsOf(job);
  const step = steps[at] ?? {};
  const action = actions.find(({ name }) => name === step.action);
  const known = [
    ...[...ownParameters(job), ...parametersOf(step.action, actions)].map(({ name }) => name),
    ...Object.keys({ ...step.with, ...(action?.type === "command" && action.env) }),
    ...steps.slice(0, at).map((earlier) => resultOf(earlier, actions)),
  ];
  return variablesIn(scriptOf(step, actions)).filter(({ name }) => !known.includes(name));
}

/** A schedule or a trigger with a job in place of its steps, or the other way round. What it had is set aside. */
export function switched(value: Value, aside: Value | null, firstSteps: unknown[]): { value: Value; aside: Value } {
  const { steps, job, with: given, ...rest } = value;
  return typeof job === "string"
    ? {
        value: { ...rest, ...(aside && "steps" in aside ? aside : { steps: firstSteps }) },
        aside: { job, ...(given !== undefined && { with: given }) },
      }
    : { value: { ...rest, ...(aside && "job" in aside ? aside : { job: "" }) }, aside: { steps: steps ?? firstSteps } };
}

/** What is wrong with the job that a schedule or a trigger names, by JSON pointer. The lists are `undefined` until they are read. */
export function mistakesInCall(
  draft: Draft,
  jobs: readonly Job[] | undefined,
  actions: readonly Schemas["Action"][] = [],
): Map<string, string> {
  const found = new Map<string, string>();
  const job = jobs?.find(({ name }) => name === draft.job);
  if (draft.job === "") {
    found.set("/job", "Choose a job.");
  } else if (draft.job && jobs && !job) {
    found.set("/job", `There is no job \`${draft.job}\`.`);
  }
  if (!draft.cluster && asksForCluster(job)) {
    found.set("/cluster", "Choose the cluster.");
  }
  for (const { name, required } of job ? parametersOfJob(job, actions) : []) {
    if (required && !Object.hasOwn(draft.with ?? {}, name)) {
      found.set(toPointer(["with", name]), "This field is required.");
    }
  }
  return found;
}
