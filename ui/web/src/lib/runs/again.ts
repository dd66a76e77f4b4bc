/** What it means to repeat a run. */

import type { Schemas } from "../../api/client";
import { DELETED } from "../fleet/scaling";
import { listText, plural } from "../graphs/value";
import { parseSpan } from "../time";
import { FIRST_FAILURE, sameHosts, type Wanted } from "./newRun";
import { typedValues } from "./steps";
import { WIDE } from "./target";

type Run = Schemas["Run"];

/** The timeout of a command that gives none. */
const TIMEOUT_MS = 3_600_000;

/** The ways to repeat a run, by the labels of their buttons. */
export const REPEAT = {
  failed: "Retry failed",
  all: "Run again",
  edited: "Edit and run again",
  startOnFailed: "Start on failed hosts",
} as const;

export type Repeat = (typeof REPEAT)[keyof typeof REPEAT];

/** The ways that will work for a run that has ended. Only the answer for a single run says which retries the API would refuse. */
export function repeatsOf(run: Run, tasks: readonly Schemas["Task"][], job: Schemas["Job"] | undefined): Repeat[] {
  const hasParts = Boolean(run.rollout) || run.steps.flatMap((step) => step.tasks).length > 1;
  // The values and hosts of an automatic rollback are no pattern for a release.
  const hasForm = job ? !run.undoes : filledForm(run) !== null;
  // A release is for all hosts, because new ones get it, too.
  const mayNarrow = job && !job.release && run.state !== "succeeded" && unfinishedHosts(run, tasks).length > 0;
  return [
    hasParts &&
      (run.retry_failed_refusal ? Boolean(run.retry_refusal && mayNarrow) && REPEAT.startOnFailed : REPEAT.failed),
    hasForm ? REPEAT.edited : !run.retry_refusal && REPEAT.all,
  ].filter((way) => way !== false);
}

/** Says that a run was repeated already, so that nobody does its work twice. `null` if it was not. */
export function retryText({ last_retry: retry }: Run): string | null {
  const how = { running: "is running", succeeded: "succeeded", failed: "failed", cancelled: "was cancelled" };
  return retry ? `It was retried in run ${retry.id}, which ${how[retry.state]}.` : null;
}

/** Whether an action has been changed since a run was created. */
function isOutdated({ created }: Run, { updated = "" }: { updated?: string }): boolean {
  return Date.parse(updated) > Date.parse(created);
}

/** The hosts on which a run has failed, or has not begun. */
export function unfinishedHosts({ rollout }: Run, tasks: readonly Schemas["Task"][]): string[] {
  const ofTasks = tasks.flatMap(({ state, node }) => (state !== "succeeded" && node) || []);
  const ofRollout = (rollout?.hosts ?? []).filter(({ state }) => state !== "done").map(({ node }) => node);
  return [...new Set([...ofTasks, ...ofRollout, ...(rollout?.to_come ?? [])])];
}

/** The form for a new run, filled in as for this one; `null` if the form can't say all that the run did. */
export function filledForm(run: Run): Partial<Wanted> | null {
  const hosts = sameHosts(run);
  const [step] = run.steps;
  if (!hosts || !step || run.job || run.cause.type !== "person") {
    return null;
  }
  const { action, details, with: given = {} } = step;
  if (action) {
    const isStored = Object.values(given).some((value) => typeof value === "object" && "secret" in value);
    return isStored ? null : { ...hosts, kind: "action", action, values: typedValues(given) };
  }
  if (details?.type !== "command") {
    return null;
  }
  const { script, health, args = [], env = {}, stdin } = details;
  const hasMore = args.length > 0 || Object.keys(env).length > 0 || stdin || step.stdin_bytes;
  if (
    typeof script !== "string" ||
    step.details_cut ||
    hasMore ||
    // The form knows only groups.
    details.parallelism ||
    (health && typeof health !== "string")
  ) {
    return null;
  }
  const isPaced = Boolean(details.batch);
  const failures = details.max_failures ?? "100%";
  return {
    ...hosts,
    kind: "command",
    command: script,
    sudo: details.sudo ?? false,
    timeout: parseSpan(details.timeout ?? "") === TIMEOUT_MS ? "" : (details.timeout ?? ""),
    batch: details.batch || "",
    failures: failures === (isPaced ? FIRST_FAILURE : "100%") ? "" : failures,
    canary: details.canary || "",
    pause: parseSpan(details.batch_pause ?? "") ? (details.batch_pause ?? "") : "",
    order: details.order ?? "",
    health: health ?? "",
  };
}

/** Warns that a repetition may do the work of lost tasks twice; `null` if none was lost. */
export function lostText(tasks: readonly Pick<Schemas["Task"], "state" | "node">[]): string | null {
  const lost = tasks.filter(({ state }) => state === "lost");
  const hosts = [...new Set(lost.flatMap(({ node }) => node ?? []))];
  if (lost.length === 0) {
    return null;
  }
  const who =
    hosts.length > 0
      ? `${plural(hosts.length, "host")} may have run it already: ${listText(hosts)}`
      : "It may have run already";
  return `${who}. The result was lost, so check first if running it twice could do harm.`;
}

/** The names of a run's actions that have been changed since it was created. */
export function changedActions(run: Run, actions: readonly { name: string; updated?: string }[]): string[] {
  return actions
    .filter((stored) => run.steps.some(({ action }) => action === stored.name) && isOutdated(run, stored))
    .map(({ name }) => name);
}

/** What to consider before a whole run is repeated. */
export function riskTexts({ steps }: Run): string[] {
  const has = (...types: string[]) => steps.some(({ type }) => types.includes(type));
  const most = Math.max(0, ...steps.map(({ tasks }) => tasks.length));
  return [
    has("add-node", "deploy-node") && "This adds another host.",
    has("remove-node") && `This removes a host again. ${DELETED}`,
    most >= WIDE && `This run had ${plural(steps.flatMap(({ tasks }) => tasks).length, "task")}.`,
  ].filter((text) => text !== false);
}
