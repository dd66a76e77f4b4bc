/** What has happened in an incident, for its list and its graph. */

import type { Schemas } from "../../api/client";
import { historyPath, MARK_TYPES, type Mark, toneOfRun } from "../graphs/marks";
import { type Tone, toneOf } from "../tone";
import type { Past } from "../triggers/triggers";
import type { Incident } from "./incidents";

export type Entry = Schemas["IncidentEntry"];

const TONES: Record<string, Tone> = {
  began: "pending",
  fired: "firing",
  unmeasured: "pending",
  acknowledged: "lead",
  recovered: "ok",
};

export function toneOfEntry({ type, run_state }: Entry): Tone {
  return run_state ? toneOf(run_state) : (TONES[type] ?? "idle");
}

/** The entries that come from the history of its host. */
const CHANGES = ["edit", "run", "reboot", "kernel"];
/** So many of the changes before an incident are always shown. */
const EDITS_SHOWN = 5;

/** The oldest changes before an incident, if they are so many that they would push its own story out of sight. */
export function oldEdits({ timeline = [], began }: Incident): Entry[] {
  const earlier = timeline.filter(({ type, at }) => CHANGES.includes(type) && Date.parse(at) < Date.parse(began));
  return earlier.length > EDITS_SHOWN + 1 ? earlier.slice(0, -EDITS_SHOWN) : [];
}

export function lastRepair({ timeline = [] }: Incident): Entry | undefined {
  return timeline.findLast(({ type }) => type === "repair");
}

/** What its last repair ran. The steps of its trigger may have been changed since. */
export function repairName(incident: Incident): string | undefined {
  return lastRepair(incident)?.name ?? undefined;
}

/** Its repairs, and the runs and reboots on its host. */
export function marksOfIncident({ timeline = [], node }: Incident): Mark[] {
  return timeline.flatMap((entry, id): Mark[] => {
    const { at, type, run, run_state } = entry;
    const mark = { id, at: Date.parse(at), title: entry.text.replaceAll("`", "") };
    if (type === "reboot" && node) {
      return [{ ...mark, to: historyPath(node), tone: MARK_TYPES.change.tone }];
    }
    const isMarked = typeof run === "number" && type !== "message" && type !== "evidence";
    return isMarked ? [{ ...mark, to: `/runs/${run}`, tone: toneOfRun(run_state ?? "", type) }] : [];
  });
}

/** The times in which it was pending and fired. */
export function bandsOfIncident({ began, fired, ended, node = null }: Incident, now: number): Past[] {
  return [
    { from: Date.parse(began), to: Date.parse(fired), state: "pending", node },
    { from: Date.parse(fired), to: ended ? Date.parse(ended) : now, state: "firing", node },
  ];
}
