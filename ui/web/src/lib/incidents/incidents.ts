/** Incidents, in words. */

import type { Schemas } from "../../api/client";
import { around, type Range } from "../graphs/range";
import { inPageWords } from "../plane/commands";
import { parseSpan, spanText } from "../time";

export type Incident = Schemas["Incident"];

/** How much time a graph shows before an incident, unless the rise needs more. */
export const USUAL_LEAD_MS = 10 * 60_000;

/** A plugin may print a whole line of figures. The timeline has all of it. */
const SUMMARY_CHARS_MAX = 140;

const ENDINGS: Record<string, string> = {
  recovered: "recovered",
  closed: "closed by hand",
  removed: "ended by a change of the configuration",
};

const REPAIRS: Record<string, string> = {
  succeeded: "ran",
  running: "is running",
  cancelled: "was cancelled",
};

export function isOpen({ state }: Incident): boolean {
  return state === "open";
}

/** The state for a badge. An open incident has the colour of an alert that fires. */
export function stateOf(incident: Incident): string {
  return isOpen(incident) ? "firing" : incident.state;
}

/** Its host, or else its cluster; `null` if it is about the control plane or the whole fleet. */
export function placeOf({ node, cluster }: Incident): string | null {
  return node ?? (cluster ? `cluster ${cluster}` : null);
}

/** What is wrong, and where: `web02: backlog is 4100`. A summary that names the place stays as it is. */
export function whatText(incident: Incident): string {
  const { node, cluster, summary, trigger } = incident;
  const whole = inPageWords(summary).replaceAll("`", "").trim().replace(/\.$/, "") || trigger;
  const text = whole.length > SUMMARY_CHARS_MAX ? `${whole.slice(0, SUMMARY_CHARS_MAX).trimEnd()}…` : whole;
  const name = node ?? cluster;
  const words = text.split(/[^\w.-]+/).map((word) => word.replace(/\.$/, ""));
  return !name || words.includes(name) ? text : `${placeOf(incident)}: ${text}`;
}

export function durationText({ duration }: Incident): string {
  return spanText(Math.max(1000, parseSpan(duration) ?? 0));
}

/** What its last repair did, such as `drain-queue ran`; `null` if there was none. */
export function repairText({ repair }: Incident, name = "the repair"): string | null {
  return repair ? `${name} ${REPAIRS[repair] ?? repair}` : null;
}

function lastingText({ unmeasured_since, missing, calm_since }: Incident): string {
  if (unmeasured_since) {
    return missing ? `${missing} is no longer measured` : "no longer measured";
  }
  return calm_since ? "no longer firing, but open until it is stable" : "still firing";
}

/** The whole story: `web02: backlog is 4100, for 50 s; drain-queue ran; recovered.` */
export function sentenceOf(incident: Incident, repairName?: string): string {
  const parts = [
    `${whatText(incident)}, for ${durationText(incident)}`,
    repairText(incident, repairName),
    isOpen(incident) ? lastingText(incident) : (ENDINGS[incident.state] ?? incident.state),
  ];
  return `${parts.filter(Boolean).join("; ")}.`;
}

/** The time that its graphs show, and that its links pass on. It begins `lead` ms before the incident. */
export function rangeOf({ began, ended }: Incident, now: number, lead = USUAL_LEAD_MS): Range {
  // `around` adds the usual time itself.
  return around(Date.parse(began) - (lead - USUAL_LEAD_MS), ended ? Date.parse(ended) : now, now);
}
