/** The last 24 hours of the fleet. */

import type { Schemas } from "../../api/client";
import { type Mark, markFrom } from "../graphs/marks";
import { plural } from "../graphs/value";
import { type Incident, isOpen, sentenceOf } from "../incidents/incidents";
import { incidentPath } from "../navigation/paths";

/** `3 incidents, 2 repaired, 1 release`. `others` are the marks of releases and scaling. */
export function dayText(incidents: readonly Incident[], others: readonly Schemas["Mark"][]): string {
  const repaired = incidents.filter(({ state, repair }) => state === "recovered" && repair === "succeeded").length;
  const releases = others.filter(({ type }) => type === "release").length;
  const resizes = others.length - releases;
  const parts = [
    incidents.length > 0 ? plural(incidents.length, "incident") : "no incident",
    repaired > 0 && `${repaired} repaired`,
    releases > 0 && plural(releases, "release"),
    resizes > 0 && plural(resizes, "change of size", "changes of size"),
  ];
  return parts.filter(Boolean).join(", ");
}

export function dayMarks(incidents: readonly Incident[], others: readonly Schemas["Mark"][]): Mark[] {
  const markOf = (incident: Incident): Mark => ({
    // The other marks have the numbers of their events.
    id: -incident.id,
    at: Date.parse(incident.fired),
    to: incidentPath(incident.id),
    title: sentenceOf(incident).replaceAll("`", ""),
    tone: isOpen(incident) ? "firing" : "pending",
  });
  return [...incidents.map(markOf), ...others.map(markFrom)];
}
