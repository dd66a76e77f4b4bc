/** The form of a job, and the choice of a job in the forms of schedules and triggers. */

import type { Schemas } from "../../api/client";
import { toPointer } from "../forms/pointer";
import type { Draft } from "../schedules/form";
import type { Job } from "./jobs";
import { asksForCluster, parametersOfJob } from "./start";

type Value = Record<string, unknown>;

/** The parameters of a job that is being typed. YAML may have anything in their place. */
export function ownParameters({ parameters }: Value): Schemas["Parameter"][] {
  return Array.isArray(parameters) ? parameters.filter((one) => one && typeof one === "object") : [];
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
