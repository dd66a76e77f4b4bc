import type { Schemas } from "../../api/client";
import { changePath, hostPath, incidentPath, scalingPath } from "../navigation/paths";
import { causeText, placeText, stepText } from "../runs/runs";
import type { Tone } from "../tone";
import { around, searchOf } from "./range";

/** A run, a firing, a reboot or the like, marked above a graph at its time. */
export interface Mark {
  id: number | string;
  at: number;
  /** The page that tells more. */
  to: string;
  title: string;
  tone: Tone;
}

export function marksOf(runs: readonly Schemas["Run"][]): Mark[] {
  return runs.map((run) => ({
    id: run.id,
    at: Date.parse(run.created),
    to: `/runs/${run.id}`,
    title: `Run ${run.id}: ${stepText(run)} on ${placeText(run)}, ${causeText(run)}, ${run.state}`,
    tone: toneOfRun(run.state, run.cause.type),
  }));
}

export function historyPath(node: string): string {
  return `${hostPath(node)}?view=history`;
}

/** A mark for each entry of a host's history. Repeats have one at their first time, too. */
export function marksOfHistory(node: string, changes: readonly Schemas["HostChange"][]): Mark[] {
  return changes.flatMap((change) => {
    const { at, first, type, text, state } = change;
    return [...new Set([at, first])].map((time) => ({
      id: `${time} ${text}`,
      at: Date.parse(time),
      to: (time === at && changePath(change)) || historyPath(node),
      title: text.replaceAll("`", ""),
      tone: state ? toneOfRun(state, type) : MARK_TYPES.change.tone,
    }));
  });
}

/** Only the graphs of a single host have marks of the type `change`: all of its history but the releases. */
export type MarkType = Schemas["MarkType"] | "change";

/** What a dashboard marks. */
export const MARK_TYPES: Record<MarkType, { text: string; tone: Tone }> = {
  firing: { text: "Firings", tone: "firing" },
  release: { text: "Releases", tone: "ok" },
  scaling: { text: "Scaling", tone: "busy" },
  change: { text: "Changes", tone: "recovering" },
};

/** The colours that a mark of any type has while its run has not succeeded. */
export const RUN_TONES: { text: string; tone: Tone }[] = [
  { text: "Failed", tone: "pending" },
  { text: "Unfinished", tone: "idle" },
];

/** Each colour has one meaning on all graphs: red is a firing, green a release, and blue scaling. */
export function toneOfRun(state: string, what: string): Tone {
  if (state === "succeeded") {
    return what === "release" || what === "scaling" ? MARK_TYPES[what].tone : "recovering";
  }
  return ["failed", "timed-out", "lost", "cancelled"].includes(state) ? "pending" : "idle";
}

export function markFrom({ id, at, type, name, text, run, state, incident }: Schemas["Mark"]): Mark {
  const sentence = text.replaceAll("`", "");
  const time = Date.parse(at);
  const pages = {
    firing: incident
      ? incidentPath(incident)
      : `/triggers/${encodeURIComponent(name)}?${searchOf(around(time, time, Date.now()))}`,
    release: `/runs/${run}`,
    scaling: scalingPath(name),
  };
  return {
    id,
    at: time,
    to: pages[type],
    title: sentence.charAt(0).toUpperCase() + sentence.slice(1) + (state ? `: ${state}` : ""),
    tone: state ? toneOfRun(state, type) : MARK_TYPES[type].tone,
  };
}

/** Marks that are closer than this become one, in px. */
const DISTANCE_PX = 24;

/** Marks that are too close to be shown apart, at the place of the first. */
export interface MarkGroup {
  left: number;
  marks: [Mark, ...Mark[]];
  /** Each colour of the marks once. */
  tones: Tone[];
}

/** Places the marks that lie within `from` and `to` on a graph of this width. */
export function groupMarks(marks: readonly Mark[], from: number, to: number, width: number): MarkGroup[] {
  const groups: Omit<MarkGroup, "tones">[] = [];
  const shown = marks.filter((mark) => mark.at >= from && mark.at <= to).sort((a, b) => a.at - b.at);
  for (const mark of shown) {
    const left = ((mark.at - from) / (to - from)) * width;
    const last = groups.at(-1);
    if (last && left - last.left < DISTANCE_PX) {
      last.marks.push(mark);
    } else {
      groups.push({ left, marks: [mark] });
    }
  }
  return groups.map((group) => ({ ...group, tones: [...new Set(group.marks.map((mark) => mark.tone))] }));
}
