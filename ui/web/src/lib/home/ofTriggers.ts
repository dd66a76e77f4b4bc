/** What Fleet lists about triggers that have no incident yet: they are pending, or have no data. */

import type { Schemas } from "../../api/client";
import { listText, valueText } from "../graphs/value";
import { type Labelled, mutes, type Window } from "../triggers/maintenance";
import { countersOf, subjectsOf, type Trigger } from "../triggers/triggers";
import type { Concern } from "./concern";

type TriggerState = Schemas["TriggerState"];
type Subject = Schemas["TriggerSubject"];

export interface KnownTriggers {
  states: readonly TriggerState[];
  triggers: readonly Trigger[];
  windows: readonly Window[];
  /** For windows that mute hosts by their labels. */
  nodes?: readonly Labelled[];
  /** The units of the counters, by their names. */
  units: Record<string, string>;
  now: number;
}

const EXPRESSION = "its expression";

/** Triggers with series in this state. Series for which `isAlreadyListed` is true are listed for another reason already. */
export function inState(
  known: KnownTriggers,
  state: "pending" | "no-data",
  isAlreadyListed: (subject: Subject, trigger: string) => boolean,
): Concern[] {
  const { states, triggers, windows, nodes = [], units, now } = known;
  // Whoever holds back only the steps still wants to be told.
  const quiet = windows.filter(({ only }) => only !== "steps");
  return states.flatMap((one) => {
    const trigger = triggers.find(({ name }) => name === one.trigger);
    const watched = trigger ? countersOf(trigger).join(" or ") || EXPRESSION : "";
    const byWindow = new Map<string | undefined, Subject[]>();
    for (const subject of one.enabled ? subjectsOf(one) : []) {
      if (subject.state === state && !isAlreadyListed(subject, one.trigger)) {
        const muted = mutes(quiet, trigger?.cluster, subject.node, now, { trigger: one.trigger, nodes })?.name;
        const same = byWindow.get(muted) ?? [];
        same.push(subject);
        byWindow.set(muted, same);
      }
    }
    return [...byWindow].map(([muted, subjects]) => ({
      id: JSON.stringify(["trigger", one.trigger, state, muted]),
      what: one.trigger,
      to: `/triggers/${encodeURIComponent(one.trigger)}`,
      state,
      cause: seenText(subjects, watched, units),
      since: (one.state === state ? one.since : subjects[0]?.since) ?? null,
      act: "Open",
      muted,
    }));
  });
}

/** `load 9 on web02, 7 on web03 and 2 more`. `watched` names all counters of the trigger. */
function seenText(subjects: TriggerState["subjects"], watched: string, units: Record<string, string>): string {
  const isMissing = (one: TriggerState["subjects"][number]) => one.no_data || one.state === "no-data";
  const placeOf = ({ node }: { node?: string | null }) => node ?? "the cluster";
  if (subjects.every(isMissing)) {
    const counters = new Set(subjects.map(({ counter }) => counter ?? watched));
    return `${[...counters].join(" or ")} has no data on ${listText([...new Set(subjects.map(placeOf))])}`;
  }
  const places = [...new Set(subjects.map(placeOf))];
  // The API names further nodes without their series, so series can't be counted.
  if (
    subjects.some(({ counter }) => counter === undefined || watched === EXPRESSION) ||
    (subjects.length > 3 && places.length < subjects.length)
  ) {
    const where = listText(places);
    return watched === EXPRESSION ? `will fire on ${where} if nothing changes` : `${watched} on ${where}`;
  }
  return listText(
    subjects.map((one, at) => {
      const isNamed = one.counter === subjects[at - 1]?.counter && !isMissing(one);
      const measured = isMissing(one) ? "has no data" : valueText(one.value, units[one.counter ?? ""]);
      return [!isNamed && one.counter, measured, `on ${placeOf(one)}`].filter(Boolean).join(" ");
    }),
  );
}
