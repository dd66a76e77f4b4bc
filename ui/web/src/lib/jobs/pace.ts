/** How a job goes from host to host. */

import type { Schemas } from "../../api/client";
import { plural } from "../graphs/value";
import { type Step, stepsOf } from "../schedules/form";
import type { Job } from "./jobs";

export type Pace = Partial<
  Pick<Job, "batch" | "canary" | "max_failures" | "drain" | "checks" | "stop_on_alert" | "release">
>;
type Count = Schemas["HostCount"] | null | undefined;

/** The pace that a job has, with the defaults of a release. Without batches, `batch` is `null`. */
export function paceOf(job: Pace): Pace {
  const isUsual = Boolean(job.release) && (job.batch ?? null) === null;
  const batch = isUsual ? "25%" : job.batch === "none" ? null : (job.batch ?? null);
  const canary = isUsual ? (job.canary ?? 1) : job.canary;
  return {
    ...job,
    batch,
    ...(canary !== undefined && { canary }),
    drain: job.drain ?? (Boolean(job.release) && batch !== null),
    checks: job.checks ?? (Boolean(job.release) && (batch ?? canary ?? null) !== null),
  };
}

/** The job with another value in one field of its pace. What the form shows of the other fields stays. */
export function withPace(job: Pace, name: keyof Pace, value: unknown): Record<string, unknown> {
  const { batch, canary } = paceOf(job);
  const next: Record<string, unknown> = { ...job };
  if (job.release && (name === "batch" || name === "canary")) {
    Object.assign(next, { batch, canary });
  }
  const hasDefault = job.release && (name === "drain" || name === "checks");
  next[name] = hasDefault ? Boolean(value) : value;
  // These options need batches, so they bring the smallest.
  if (value === true && !batch) {
    next["batch"] = 1;
  }
  if (job.release && (name === "batch" || name === "canary")) {
    next["batch"] ??= "none";
  }
  return Object.fromEntries(
    Object.entries(next).filter(([key, own]) => own !== undefined && (own !== null || key === "canary")),
  );
}

export function isPaced(job: Pace): boolean {
  const { batch, canary } = paceOf(job);
  return (batch ?? canary ?? null) !== null;
}

/** Where most of a job runs, and so its batches: on its cluster, or else on the first target that a step has. */
export function hostsOfJob(job: Partial<Job>): Schemas["Target"] | undefined {
  const steps = stepsOf(job).filter(({ runs }) => runs !== "once");
  const targets = steps.flatMap((step) => step.target ?? (isPaced(job) || !step.action ? "cluster" : []));
  return targets.includes("cluster") ? "cluster" : (steps.find(({ runs }) => runs)?.target ?? targets[0]);
}

/** How often a step on hosts runs in a job that goes host by host. */
export function runsOf({ runs, target }: Step, job: Partial<Job>): Schemas["StepRuns"] {
  return runs ?? (JSON.stringify(target ?? "cluster") === JSON.stringify(hostsOfJob(job)) ? "in-batches" : "once");
}

export function isShare(count: unknown): count is string {
  return typeof count === "string" && /^\d+%$/.test(count);
}

/** A typed number of hosts, or a share. Any other text stays as it is, so that it can be shown with its error. */
export function typedCount(text: string): number | string | undefined {
  const bare = text.replaceAll(" ", "");
  return bare === "" ? undefined : /^[1-9]\d*$/.test(bare) ? Number(bare) : bare;
}

/** People say at which failure a job stops, but `max_failures` is how many it bears: one less. */
export function stopsAfter(failures: Count): string {
  return String(typeof failures === "number" ? failures + 1 : (failures ?? ""));
}

/** The reverse of `stopsAfter`. */
export function typedFailures(text: string): number | string | undefined {
  const count = typedCount(text);
  return typeof count === "number" ? count - 1 : count;
}

/** What is wrong with a pace, by JSON pointer. */
export function mistakesInPace(job: Pace): Map<string, string> {
  const pace = paceOf(job);
  const found = new Map<string, string>();
  for (const name of ["batch", "max_failures"] as const) {
    if (typeof pace[name] === "string" && !isShare(pace[name])) {
      found.set(`/${name}`, "Enter a number from 1 on, or a share such as 25%.");
    }
  }
  const hasOptions = pace.stop_on_alert || pace.checks || (pace.max_failures ?? null) !== null;
  if (!pace.batch && (pace.drain || (hasOptions && !pace.canary))) {
    found.set("/batch", "These options need a number of hosts at a time.");
  }
  return found;
}

/** Such as `On web, 2 at a time, stop after 1 failure.` */
export function paceText(job: Pace, place: string): string {
  const { batch, canary, max_failures: failures } = paceOf(job);
  const first = canary ? `${plural(canary, "canary", "canaries")} first, then ` : "";
  const limit = isShare(failures)
    ? `if more than ${failures} fail`
    : `after ${plural(Number(failures ?? 0) + 1, "failure")}`;
  return `On ${place}, ${first}${batch ? `${batch} at a time` : "all others"}, stop ${limit}.`;
}

/** The sizes of the batches of so many hosts. */
export function batchSizes(job: Pace, total: number): number[] {
  const { batch, canary, drain } = paceOf(job);
  const share = isShare(batch) ? Math.floor((total * Number.parseInt(batch, 10)) / 100) : total;
  const size = Math.max(1, typeof batch === "number" ? batch : share);
  const sizes: number[] = [];
  for (let left = total; left > 0; left -= sizes.at(-1) ?? left) {
    const next = Math.min(left, sizes.length === 0 && typeof canary === "number" && canary > 0 ? canary : size);
    // A drained batch leaves one host in service.
    sizes.push(drain && next === total && total > 1 ? next - 1 : next);
  }
  return sizes;
}
