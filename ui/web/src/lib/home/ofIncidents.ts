/** What Fleet lists about open incidents. */

import { plural } from "../graphs/value";
import { type Incident, repairText, whatText } from "../incidents/incidents";
import { ALERTS, incidentPath } from "../navigation/paths";
import { groupsOf } from "../sort";
import type { Concern } from "./concern";

/** More incidents of one trigger than this share a row, so that they do not hide all else. */
const SINGLE_MAX = 3;

/** A row for each incident, in their order. If the list `isCut`, there may be more than these. */
export function ofIncidents(incidents: readonly Incident[], isCut: boolean): Concern[] {
  return groupsOf(incidents, ({ trigger, hold }) => [trigger, hold?.type, hold?.window]).flatMap((same) => {
    const [first] = same;
    const common = { what: first.trigger, state: "firing" };
    if (same.length <= SINGLE_MAX) {
      return same.map((one) => ({
        ...common,
        ...aboutIncidents([one]),
        id: JSON.stringify(["incident", one.id]),
        cause: [whatText(one), repairText(one)].filter(Boolean).join("; "),
      }));
    }
    return {
      ...common,
      ...aboutIncidents(same),
      id: JSON.stringify(["incidents", first.trigger, first.hold?.type, first.hold?.window]),
      cause: `${isCut ? "at least " : ""}${plural(same.length, "incident")}, such as ${whatText(first)}`,
    };
  });
}

/** Where the row for these incidents leads, and what holds for all of them. */
export function aboutIncidents(incidents: readonly [Incident, ...Incident[]]) {
  const [first] = incidents;
  const isSingle = incidents.length === 1;
  const ofAll = <T>(pick: (one: Incident) => T) => (incidents.every(pick) ? pick(first) : undefined);
  const isOneTrigger = incidents.every(({ trigger }) => trigger === first.trigger);
  const list = isOneTrigger ? `${ALERTS}?trigger=${encodeURIComponent(first.trigger)}` : ALERTS;
  return {
    to: isSingle ? incidentPath(first.id) : list,
    act: isSingle ? "Open" : "See incidents",
    since: new Date(Math.min(...incidents.map(({ began }) => Date.parse(began)))).toISOString(),
    // A drain is no mute, because nobody has decided that a drained host can wait.
    muted: ofAll(({ hold }) => hold?.window),
    hold: ofAll(({ hold }) => hold),
    acknowledged: ofAll(({ acknowledged }) => acknowledged),
    unmeasured: ofAll(({ unmeasured_since }) => unmeasured_since),
    incident: isSingle ? first : undefined,
  };
}
