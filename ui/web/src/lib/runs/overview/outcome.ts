/** How a run went, in a sentence. */

import type { Schemas } from "../../../api/client";
import { countText, listText, plural } from "../../graphs/value";
import { isAsking } from "../questions";
import { awaited, FAILURES, hasEnded, isTerminal, jobText, shortened, stepText } from "../runs";
import { firstFailure } from "./grid";

type Run = Schemas["Run"];
type Task = Schemas["Task"];

const SUBJECT_MAX = 40;

/** What has run: a job with its first values, an action or a command. */
function subjectOf(run: Run): string {
  if (run.job) {
    return jobText(run);
  }
  const { type, schedule, trigger } = run.cause;
  const isOwnText = type === "scaling" || isTerminal(run);
  return isOwnText
    ? stepText(run)
    : (run.steps.length > 1 && (schedule ?? trigger)) || shortened(stepText(run), SUBJECT_MAX);
}

function hostsOf(tasks: readonly Task[]): string[] {
  return [...new Set(tasks.flatMap(({ node }) => node ?? []))];
}

function on(hosts: readonly string[]): string {
  return hosts.length === 0 ? "" : ` on ${hosts.length > 2 ? plural(hosts.length, "host") : listText(hosts)}`;
}

/** Such as `release 1.4.2 failed at check on web03`. `tasks` are ordered by id. */
export function titleOf(run: Run, tasks: readonly Task[]): string {
  return `${subjectOf(run)} ${outcomeOf(run, tasks)}`;
}

function outcomeOf(run: Run, tasks: readonly Task[]): string {
  const { steps, rollout } = run;
  const names = steps.map(({ title }) => title);
  const at = (index: number) => {
    const name = names[index];
    const isClear = name && name.length <= SUBJECT_MAX && names.filter((other) => other === name).length === 1;
    return steps.length > 1 && name !== undefined ? ` at ${isClear ? name : `step ${index + 1}`}` : "";
  };
  const where = (index: number, is: (task: Task) => boolean) =>
    at(index) + on(hostsOf(tasks.filter((task) => task.step === index && is(task))));
  if (run.state === "succeeded") {
    const isWhole = tasks.length === steps.flatMap((step) => step.tasks).length;
    const hasFailures = steps.some(({ failed }) => failed > 0);
    return hasFailures ? "succeeded, with failures" : `succeeded${isWhole ? on(hostsOf(tasks)) : ""}`;
  }
  if (run.state === "cancelled") {
    return "was cancelled";
  }
  if (run.state === "failed") {
    const stopping = steps.findIndex(({ state, on_failure: then }) => state === "failed" && then !== "continue");
    const task = firstFailure(run, tasks);
    const index = task && steps[task.step]?.on_failure !== "continue" ? task.step : stopping;
    // An alert, or a host that does not return to service, fails no step.
    const hosts = rollout?.hosts?.filter(({ failed }) => failed).map(({ node }) => node) ?? [];
    return `failed${index >= 0 ? where(index, ({ state }) => FAILURES.includes(state)) : on(hosts)}`;
  }
  const asking = tasks.find(isAsking);
  if (asking) {
    return `needs an answer${where(asking.step, isAsking)}`;
  }
  if (awaited(run)) {
    return `needs approval${at(run.current)}`;
  }
  if (run.cancel_requested || run.paused) {
    return run.cancel_requested ? "is stopping" : "is paused";
  }
  const isRollingBack = rollout?.rolling_back || steps[run.current]?.when === "failed";
  const isOpen = ({ state }: Task) => !hasEnded(state);
  const verb = isRollingBack ? "is rolling back" : run.reason && !tasks.some(isOpen) ? "waits" : "is running";
  return verb + where(run.current, isOpen);
}

/** How far a rollout has come: `2 of 6 hosts done`, `1 rolled back`, `3 not begun`. */
export function rolloutTexts(
  { total, done, hosts = [], to_come: toCome = [], stopped }: Schemas["Rollout"],
  isRunning: boolean,
): string[] {
  const count = (state: string) => hosts.filter((host) => host.state === state).length;
  const counts = {
    running: count("running"),
    failed: count("failed"),
    "to be rolled back": count("awaits-rollback"),
    "rolled back": count("rolled-back"),
    "not rolled back": count("rollback-failed"),
    unfinished: count("unfinished"),
    unverified: count("unverified"),
    "left out": count("left-out"),
    [isRunning && !stopped ? "to come" : "not begun"]: toCome.length,
  };
  const others = Object.entries(counts).filter(([, hosts]) => hosts > 0);
  const all = Math.max(total, hosts.length + toCome.length);
  return [
    `${countText(done)} of ${plural(all, "host")} done`,
    ...others.map(([what, hosts]) => `${countText(hosts)} ${what}`),
  ];
}
