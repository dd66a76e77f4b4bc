/** Jobs and their runs in words. */

import type { Schemas } from "../../api/client";
import { listText, plural } from "../graphs/value";
import { isFromPack } from "../plane/packs";
import { firstLine, valuesOf } from "../runs/steps";

export type Job = Schemas["Job"];

/** What a trigger or a schedule runs: steps of its own, or a job with values. */
export type Work = Pick<Schemas["Schedule"], "steps" | "job" | "with">;

export const JOB_OVERLAP = {
  "queue-by-cluster": "the new run waits for earlier ones in its cluster",
  queue: "the new run waits for all earlier ones",
  skip: "the start is refused",
  allow: "the new run begins at once",
};

/** The names of what is run: of the job, or of the steps. `titles` are those in the state of `work`. */
export function workOf({ job, steps = [] }: Work, titles?: readonly string[]): string[] {
  return job ? [`job ${job}`] : steps.map((step, at) => titles?.[at] ?? firstLine(step));
}

/** The same for a trigger, without the steps that only collect evidence. */
export function repairsOf(work: Work, titles?: readonly string[]): string[] {
  return workOf(work, titles).filter((_, at) => !work.steps?.[at]?.evidence);
}

/** The request that has started the run of a job. */
export function startedWith(run: Schemas["Run"]): Schemas["JobRequest"] {
  return { ...run.started_with, ...run.narrowed_to };
}

/** The values and options with which a job was started. */
export function choicesOf(started: Schemas["JobRequest"] | null | undefined): string[] {
  const { with: given, ref, tags = [], skip_tags: skipped = [], check, nodes = [], labels } = started ?? {};
  const choices = [
    ...valuesOf(given),
    ...nodes.map((name) => (name.startsWith("!") ? `without ${name.slice(1)}` : `host ${name}`)),
    labels && `hosts with ${labels}`,
    ref && `ref ${ref}`,
    ...playbookOptions(tags, skipped, check),
  ];
  return choices.filter((choice): choice is string => Boolean(choice));
}

/** One line for the hosts that are left out for the same reason, and, if `namesSteps`, of the same step. */
export function leftOutTexts(
  hosts: readonly Schemas["LeftOutNode"][],
  more?: number | null,
  namesSteps = false,
): string[] {
  const groups = new Map<string, { head: string; reason: string; names: Set<string> }>();
  for (const { node, step, reason } of hosts) {
    const head = namesSteps ? `Left out of step ${step + 1}` : "Left out";
    const group = groups.get(head + reason) ?? { head, reason, names: new Set() };
    groups.set(head + reason, group);
    group.names.add(node);
  }
  const texts = [...groups.values()].map(
    ({ head, reason, names }) => `${head}: ${listText([...names], 12)} (${reason})`,
  );
  return more ? [...texts, `Left out: ${plural(more, "more host")}`] : texts;
}

/** Whether rscaler has made a job, a schedule or an action for its own use: for a pack, or to add and remove hosts. */
export function isMadeByRscaler(object: { labels?: object | undefined; type?: unknown }): boolean {
  return isFromPack(object) || ["deploy-node", "remove-node"].includes(String(object.type));
}

/** The options that an Ansible action and the choices of a run have in common. One that is not set is `false`. */
export function playbookOptions(tags: readonly string[], skipped: readonly string[], check: unknown) {
  return [
    tags.length > 0 && `tags: ${tags.join(", ")}`,
    skipped.length > 0 && `without the tags ${skipped.join(", ")}`,
    Boolean(check) && "only shows what would change",
  ];
}
