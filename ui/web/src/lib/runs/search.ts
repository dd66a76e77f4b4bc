/** The search for runs: what the address holds, and what the API gets of that. */

import { inputMoment, type Zone } from "../time";

/** The parts of the address. `from` and `to` are days. */
export const PARTS = [
  "search",
  "action",
  "job",
  "by",
  "state",
  "cause",
  "from",
  "to",
  "cluster",
  "node",
  "trigger",
  "schedule",
];

export type Search = Record<string, string | undefined>;

export const CAUSES = [
  { value: "all", label: "Every cause" },
  { value: "person,execute", label: "People" },
  { value: "trigger", label: "Triggers" },
  { value: "schedule", label: "Schedules" },
  { value: "webhook", label: "Webhooks" },
  { value: "scaling", label: "Scaling" },
];

const USUAL_CAUSES = "person,trigger,execute,schedule,webhook";

/** The API keeps each message as a run with this cause. The page lists them apart. */
export const MESSAGES = "notification";

/** Scaling would fill the plain list. Any search includes it, so that it misses nothing. */
export function isPlain(search: Search): boolean {
  return !Object.values(search).some(Boolean);
}

/** The filter of the API. Both days count whole, in the zone in which the page shows times. */
export function filterOf(wanted: Search, zone: Zone): Search {
  const { search, cause, from, to, ...others } = wanted;
  const moment = (day: string | undefined, clock: string) => {
    const at = day ? inputMoment(`${day}T${clock}`, zone) : null;
    // Anything but a day goes to the API as it is, which takes it or says what is wrong.
    return at === null ? day : new Date(at).toISOString();
  };
  return {
    ...others,
    text: search?.trim(),
    cause: isPlain(wanted) ? USUAL_CAUSES : cause && cause !== "all" ? cause : `${USUAL_CAUSES},scaling`,
    from: moment(from, "00:00:00"),
    to: moment(to, "23:59:59.999"),
  };
}
