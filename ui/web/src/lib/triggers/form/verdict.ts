import type { Schemas } from "../../../api/client";
import { plural } from "../../graphs/value";

/** The times that a trigger is tested against, with their names. A shorter one is taken if there are too many samples. */
export const PASTS = { "7d": "week", "24h": "day", "1h": "hour" };

export interface Verdict {
  state: "firing" | "pending" | "ok" | "unknown";
  text: string;
  /** The hosts on which it fires now. */
  hosts: string[];
}

type Result = Pick<Schemas["TriggerTest"], "firings" | "truncated" | "samples"> & { isPending?: boolean };

/** The result of a test in one sentence. `past` names the time that was tested. If it `waitsForResult`, having no values is normal. */
export function verdictOf(
  { firings, truncated, samples, isPending }: Result,
  past: string,
  waitsForResult = false,
): Verdict {
  if (samples === 0 && firings.length === 0) {
    return waitsForResult
      ? {
          state: "ok",
          text: `The expression had no result in the last ${past}, so the trigger would not have fired.`,
          hosts: [],
        }
      : { state: "unknown", text: `There are no values from the last ${past} to test it with.`, hosts: [] };
  }
  const least = truncated ? "at least " : "";
  const times = `${least}${plural(firings.length, "time")} in the last ${past}`;
  const open = firings.filter(({ recovered }) => !recovered);
  // The listed firings are followed to the end, but the newest ones are missing.
  if (truncated && open.length === 0) {
    return { state: "unknown", text: `Would have fired ${times}, and may fire now.`, hosts: [] };
  }
  const hosts = [...new Set(open.flatMap(({ node }) => node ?? []))].sort();
  const then = firings.length === 0 ? `Would not have fired in the last ${past}` : `Would have fired ${times}`;
  if (isPending) {
    return {
      state: "pending",
      text: `${then}, but its condition holds now. It fires if the condition keeps holding.`,
      hosts,
    };
  }
  const where =
    hosts.length > 0 ? ` on ${least}${plural(hosts.length, "host")}` : waitsForResult ? "" : " for the cluster";
  return open.length > 0
    ? { state: "firing", text: `${then}, and fires now${where}.`, hosts }
    : { state: "ok", text: `${then}, and does not fire now.`, hosts };
}
