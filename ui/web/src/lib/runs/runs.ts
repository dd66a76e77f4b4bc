import type { Schemas } from "../../api/client";
import { around, type Range } from "../graphs/range";
import { listText, plural, valueText } from "../graphs/value";
import { spanText } from "../time";
import { nodeOf } from "../triggers/evidence";
import { isMessage, MESSAGE_TYPES, receiverOf, titleOf } from "../triggers/messages";
import { SCRIPT_CHOOSES, targetText } from "./steps";

type Run = Schemas["Run"];

const SCALING_VERBS: Record<string, string> = { "deploy-node": "Add", "remove-node": "Remove" };

/** What a run does: its job, its first steps, or what they are for if it scales a cluster. */
export function stepText(run: Run): string {
  if (isMessage(run)) {
    return `Message: ${titleOf(run)}`;
  }
  const verb = run.cause?.type === "scaling" && run.steps.map(({ type }) => SCALING_VERBS[type]).find(Boolean);
  if (verb) {
    return `${verb} ${run.node ? `host ${run.node}` : "a host"}`;
  }
  return run.job ?? listText(run.steps.map(({ title }) => title));
}

const VALUE_MAX = 24;

export function shortened(text: string, max = VALUE_MAX): string {
  return text.length > max ? `${text.slice(0, max - 1).trimEnd()}…` : text;
}

/** The job of a run with its version, or else its first values, such as `release 1.4.2` or `Rollback to release 1.4.1`. */
export function jobText(run: Run): string {
  const given = run.started_with?.with ?? {};
  // The values come in the order of their names, in which the version is often the last.
  const named = given["version"] ? [given["version"]] : Object.values(given);
  const values = named.filter((value) => typeof value === "string");
  const text = [run.job, ...values.slice(0, 2).map((value) => shortened(value))].join(" ");
  return isRollback(run) ? `Rollback to ${text}` : text;
}

/** Whether a run installs an earlier release again, by itself or on request. */
export function isRollback({ undoes, source }: Run): boolean {
  return Boolean(undoes) || source?.type === "rollback";
}

/** Whether a rollback has failed or was cancelled: the run itself, or the automatic rollback of its release. */
export function hasUnfinishedRollback(run: Run): boolean {
  const state = isRollback(run) ? run.state : run.rollback?.state;
  return state === "failed" || state === "cancelled";
}

/** Whether a run is what a person did in a terminal. The session with the same number has its recording. */
export function isTerminal({ steps }: Run): boolean {
  return steps[0]?.type === "terminal";
}

/** Types of actions whose task acts on all hosts of its step. */
const FOR_ALL_HOSTS = new Set(["ansible"]);

/** Types of actions whose script may serve all hosts in one task, and may choose them. */
const SCRIPTS = new Set(["ansible", "fabric"]);

function isUpToScript({ type, target, nodes }: Schemas["RunStep"]): boolean {
  return SCRIPTS.has(type) && !target && !nodes?.length;
}

/** Where a task acts. */
export function hostText({ node, type }: Pick<Schemas["Task"], "node" | "type">): string {
  return node ?? (SCRIPTS.has(type) ? "all hosts" : MESSAGE_TYPES.includes(type) ? "message" : "no host");
}

/** Where a run acts: its node, the nodes that were named or selected, or its cluster. */
export function placeText(run: Run): string {
  if (isMessage(run)) {
    return receiverOf(run);
  }
  const named = listText(run.steps[0]?.nodes ?? []);
  const target = run.steps.find((step) => step.target)?.target;
  const chosen = target && typeof target === "object" ? targetText(target, run.cluster) : null;
  return (
    run.node ??
    (named ||
      (run.steps.length === 1 && chosen) ||
      run.cluster ||
      chosen ||
      (run.steps.some(isUpToScript) ? SCRIPT_CHOOSES : "–"))
  );
}

/** Why a run was started, in words. */
export function causeText({ cause }: Pick<Run, "cause">): string {
  const name = cause.actor?.split("/").pop();
  const actor = name && cause.address ? `${name} from ${cause.address}` : name;
  switch (cause.type) {
    case "trigger":
      return `${cause.trigger} fired`;
    case "execute":
      return `${actor ?? "somebody"} ${cause.schedule ? `ran schedule ${cause.schedule}` : `executed ${cause.trigger}`}`;
    case "schedule":
      return `schedule ${cause.schedule}`;
    case "webhook":
      return cause.address ? `webhook from ${cause.address}` : "webhook";
    case "notification":
      return cause.trigger ? `about ${cause.trigger}` : "notification";
    case "scaling":
      return `Scaling: ${(cause.reason ?? "").replaceAll("`", "")}`;
    default:
      return actor ?? cause.type;
  }
}

/** The reason of a run, or that of its only task if that knows which of the hosts failed. */
export function reasonText(run: Run, tasks: readonly Schemas["Task"][]): string | null {
  const [step, ...others] = run.steps;
  if (step && others.length === 0 && FOR_ALL_HOSTS.has(step.type)) {
    return tasks[0]?.reason ?? run.reason ?? null;
  }
  return run.reason ?? null;
}

/** A group of outputs shows at most this many reasons. */
const REASONS_MAX = 10;

/** Why the tasks of a group failed, unless an exit code says it, or their warnings. Those that differ come with their hosts. */
export function reasonsOf(group: Schemas["OutputGroup"], tasks: readonly Schemas["Task"][]): string[] {
  const nodes = new Set(group.nodes);
  const hosts = new Map<string, string[]>();
  for (const { id, step, node, reason } of group.exit_code ? [] : tasks) {
    if (reason && (id === group.task || (step === group.step && nodes.has(node ?? "")))) {
      hosts.set(reason, [...(hosts.get(reason) ?? []), node ?? "no host"]);
    }
  }
  const texts = [...hosts].map(([reason, names]) => (hosts.size > 1 ? `${listText(names)}: ${reason}` : reason));
  const more = texts.length - REASONS_MAX;
  return more > 0 ? [...texts.slice(0, REASONS_MAX), `and ${plural(more, "other reason")}`] : texts;
}

type Evidence = Schemas["Evidence"];

/**
 * The newest value of each series in the evidence, which made the trigger fire. The evidence may also have older values, since
 * the condition began to hold.
 */
function decisive(evidence: readonly Evidence[]): Evidence[] {
  const newest = new Map<string, Evidence>();
  for (const one of evidence) {
    const series = JSON.stringify([one.counter, one.node, one.jvm, one.instance]);
    const known = newest.get(series);
    if (!known || Date.parse(one.at) >= Date.parse(known.at)) {
      newest.set(series, one);
    }
  }
  return [...newest.values()];
}

/** `load1 3.46 on web01`: the values at which a trigger fired, for at most `max` series. */
export function evidenceText(evidence: readonly Evidence[], max = 5): string {
  const said = decisive(evidence).map((one) => {
    const { counter, instance, jvm, value } = one;
    const node = nodeOf(one);
    const what = typeof value === "number" ? valueText(value) : "has no data";
    const where = node ? `on ${node}${jvm ? `/${jvm}` : ""}` : "over the cluster";
    return `${counter}${instance ? `{${instance}}` : ""} ${what} ${where}`;
  });
  return listText(said, max);
}

/** The time range that shows why a trigger started a run. */
export function firingRange({ cause, created, retry_of }: Run, now: number): Range {
  const seen = (cause.evidence ?? []).map((one) => Date.parse(one.at));
  const begun = Date.parse(created);
  // A run that repeats another may have been started long after the trigger fired.
  const fired = retry_of && seen.length > 0 ? Math.max(...seen) : begun;
  return around(Math.min(fired, ...seen), fired, now);
}

/** How many tasks of these runs have ended, failed or not begun. */
export function tasksOf(...runs: Run[]): { total: number; ended: number; failed: number; notBegun: number } {
  const sum = { total: 0, ended: 0, failed: 0, notBegun: 0 };
  for (const step of runs.flatMap((run) => run.steps)) {
    sum.total += step.tasks.length;
    sum.ended += step.ended;
    sum.failed += step.failed;
    sum.notBegun += step.not_begun;
  }
  return sum;
}

type Attempt = Omit<Schemas["Attempt"], "finished"> & { finished?: string | null | undefined };

/** The attempts at a task. The history has only those that ended, so the present one is added. */
export function attemptsOf(task: Schemas["Task"]): Attempt[] {
  const { history, attempt, peer, state, started, finished, exit_code, reason } = task;
  return attempt === 0 || history.some((one) => one.attempt === attempt)
    ? history
    : [...history, { attempt, peer: peer ?? 0, state, started, finished, exit_code, reason }];
}

export const FAILURES = ["failed", "timed-out", "lost"];

const FINAL = new Set(["succeeded", "failed", "cancelled", "timed-out", "lost"]);

export function hasEnded(state: string): boolean {
  return FINAL.has(state);
}

/** The tasks with those first that began and went wrong. The order is kept otherwise. */
export function failedFirst<T extends { state: string }>(tasks: readonly T[]): T[] {
  const rank = ({ state }: T) => (FAILURES.includes(state) ? 0 : 1);
  return [...tasks].sort((a, b) => rank(a) - rank(b));
}

export function duration(begin: string | null | undefined, end: string | null | undefined, now: number): number | null {
  return begin ? (end ? Date.parse(end) : now) - Date.parse(begin) : null;
}

/** The times of runs are only this exact, in ms: they come from the clock of the replicated log. */
const TICK = 200;

export function tookText(ms: number): string {
  if (ms < TICK) {
    return `< ${TICK / 1000} s`;
  }
  return ms < 10_000 ? `${(ms / 1000).toFixed(1)} s` : spanText(ms);
}

export function stepPlace(step: Schemas["RunStep"], run: Run): string {
  const { target, nodes = [] } = step;
  if (isUpToScript(step)) {
    return SCRIPT_CHOOSES;
  }
  if (!target || target === "node" || target === "firing-node") {
    return listText(nodes) || placeText(run);
  }
  return targetText(target, run.cluster);
}

/** Whether a cancelled run has steps left that clean up. A second cancel ends them. */
export function cleansUp({ cancel_requested: isCancelled, steps }: Run): boolean {
  const isLeft = (state: string) => ["waiting", "running", NEEDS_APPROVAL].includes(state);
  return (
    Boolean(isCancelled) &&
    steps.some(({ when, state }) => (when === "finally" || when === "cancelled") && isLeft(state))
  );
}

export const NEEDS_APPROVAL = "needs-approval";

/** The step of a run that waits for approval, with its index. */
export function awaited({ steps = [] }: Run): { step: Schemas["RunStep"]; index: number } | null {
  const index = steps.findIndex(({ state }) => state === NEEDS_APPROVAL);
  const step = steps[index];
  return step ? { step, index } : null;
}

/** A run counts lost tasks as failed, although they may have worked. `lost` is `undefined` if their number is not known. */
export function failuresText(failed: number, lost: number | undefined): string {
  if (lost === undefined) {
    return `${failed} failed or lost`;
  }
  return [failed > lost && `${failed - lost} failed`, lost > 0 && `${lost} lost`].filter(Boolean).join(", ");
}

/** What has kept a run from succeeding on all hosts of its target: `1 failed`, `2 not begun`, `3 left out`. */
export function shortfallTexts(run: Run, lost: number | undefined): string[] {
  const { failed, notBegun } = tasksOf(run);
  const leftOut = new Set(run.left_out?.map(({ node }) => node)).size + (run.more_left_out ?? 0);
  // The API counts a task that was cancelled after its start as failed.
  const isCancelled = run.state === "cancelled" || run.cancel_requested;
  const failures = failuresText(failed, lost).replace("failed", isCancelled ? "cancelled or failed" : "failed");
  return [failed > 0 && failures, notBegun > 0 && `${notBegun} not begun`, leftOut > 0 && `${leftOut} left out`].filter(
    (text) => text !== false,
  );
}

/** How the job's own rollback steps went in a rollout; empty if none has run, or if the run's outcome says how it ended. */
export function rollbackText({ rollout, steps, outcome }: Run): string {
  if (outcome) {
    return "";
  }
  const own = steps.filter(({ when }, index) => when === "failed" && rollout?.steps.includes(index));
  if (own.some(({ state, failed }) => state === "failed" || failed > 0)) {
    return "the rollback failed";
  }
  return own.length > 0 && own.every(({ state }) => state === "succeeded") ? "the rollback ran" : "";
}
