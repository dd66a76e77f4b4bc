/** What Fleet lists about runs: those that wait for a person, and those that failed. */

import type { Schemas } from "../../api/client";
import { listText, plural } from "../graphs/value";
import { type AskingTask, NEEDS_ANSWER } from "../runs/questions";
import {
  awaited,
  hasUnfinishedRollback,
  jobText,
  NEEDS_APPROVAL,
  placeText,
  rollbackText,
  stepPlace,
  stepText,
} from "../runs/runs";
import { groupsOf } from "../sort";
import { mishapsOf } from "../triggers/triggers";
import type { Concern } from "./concern";

type Run = Schemas["Run"];

/** How long a trigger's failure to start a run is listed, in ms. */
const CONCERN_MS = 86_400_000;

/** Groups failed runs with the same steps and the same trigger or schedule, unless they have an outcome of their own. */
export function groupsOfFailed(runs: readonly Run[]): [Run, ...Run[]][] {
  return groupsOf(runs, (run) => [stepText(run), run.cause.trigger, run.cause.schedule, run.outcome ? run.id : null]);
}

/** Whether these failed runs may have left hosts with a bad release. */
export function isGrave(runs: readonly Run[]): boolean {
  return runs.some(hasUnfinishedRollback);
}

export function ofFailedRuns([run, ...others]: [Run, ...Run[]]): Concern {
  const { trigger, schedule } = run.cause;
  const by = trigger ? `, started by ${trigger}` : "";
  const scheduled = schedule && `Schedule ${schedule}`;
  const since = run.finished ?? run.created;
  const past = [run, ...others].map(({ id, created }) => `${id} ${created}`);
  if (others.length === 0) {
    // If there is a reason, it names the command.
    const place = placeText(run);
    const where = place === "–" ? "" : `on ${place}: `;
    const cause = run.reason ? where + run.reason : `${stepText(run)} on ${place}`;
    return {
      id: JSON.stringify(["run", run.id]),
      what: [scheduled, run.job && jobText(run)].filter(Boolean).join(": ") || `Run ${run.id}`,
      to: `/runs/${run.id}`,
      state: run.rollback?.state === "failed" ? "rollback-failed" : run.state,
      cause: run.outcome
        ? `${run.outcome} · ${cause}${by}`
        : [cause + by, rollbackText(run)].filter(Boolean).join("; "),
      since,
      act: "See output",
      // If it could be dismissed during its rollback, a failure of that would stay hidden.
      ...(run.rollback?.state !== "running" && { past }),
    };
  }
  const places = [...new Set([run, ...others].map(placeText))];
  return {
    id: JSON.stringify(["runs", stepText(run), trigger, schedule]),
    what: scheduled || stepText(run),
    to: `/runs?state=failed${trigger ? `&trigger=${encodeURIComponent(trigger)}` : ""}`,
    state: run.state,
    cause: `${plural(others.length + 1, "run")} on ${listText(places)}${by}`,
    since,
    act: "See runs",
    past,
  };
}

/** Runs that wait for an answer, each with what it asks first. */
export function ofQuestions(asking: readonly AskingTask[]): Concern[] {
  const inOrder = [...asking].sort((a, b) => a.id - b.id);
  return groupsOf(inOrder, ({ run }) => run).map((tasks) => {
    const [first] = tasks;
    const { run } = first;
    const places = tasks.flatMap(({ node }) => node ?? []);
    return {
      id: JSON.stringify(["question", run]),
      what: `Run ${run}`,
      // The page of a large run shows the output of some tasks only.
      to: `/tasks/${first.id}`,
      state: NEEDS_ANSWER,
      cause: `${first.title}${places.length > 0 ? ` on ${listText(places)}` : ""} asks: ${first.question.text}`,
      since: null,
      act: "See question",
    };
  });
}

export function ofHeld(run: Run): Concern {
  const step = awaited(run)?.step;
  return {
    id: JSON.stringify(["held", run.id]),
    what: `Run ${run.id}`,
    to: `/runs/${run.id}`,
    state: step ? NEEDS_APPROVAL : "paused",
    cause: step
      ? `would run ${step.title} on ${stepPlace(step, run)}`
      : `${stepText(run)} on ${placeText(run)} waits until somebody resumes it`,
    since: null,
    act: step ? "Review" : "Open",
  };
}

/** A trigger that fired but could not start a run. */
export function withoutRun(state: Schemas["TriggerState"], now: number): Concern[] {
  const [last] = mishapsOf(state).filter((mishap) => mishap.run === null && now - mishap.at < CONCERN_MS);
  const to = `/triggers/${encodeURIComponent(state.trigger)}`;
  return last && state.enabled
    ? [
        {
          id: JSON.stringify(["no run", state.trigger]),
          what: state.trigger,
          to,
          state: "failed",
          cause: last.text,
          since: new Date(last.at).toISOString(),
          act: "Open",
        },
      ]
    : [];
}
