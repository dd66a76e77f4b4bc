import { createContext, use, useEffect, useId } from "react";
import type { Mark } from "../../lib/graphs/marks";

/** What a graph tells its dashboard. */
export interface Report {
  /** The dashboard shows each of them once. */
  notes: string[];
  /** The clusters and hosts of its series. */
  places: Record<string, string>[];
  /** Its expressions, if some of its series name no host. */
  summed: string[];
  /** When its samples begin, in ms: 0 if they fill the graph, and `null` if there are none. It is missing while they are read. */
  first?: number | null | undefined;
}

/** What the graphs of a dashboard have in common. */
export interface Shared {
  marksOn: (title: string) => Mark[];
  setReport: (graph: string, report: Report | null) => void;
}

export const BoardContext = createContext<Shared | null>(null);

/** Reports to the dashboard around a graph, and returns what it shares. Without a dashboard it returns `null`. */
export function useSharedByBoard(report: Report): Shared | null {
  const shared = use(BoardContext);
  const setReport = shared?.setReport;
  const id = useId();
  const text = JSON.stringify(report);
  useEffect(() => {
    setReport?.(id, JSON.parse(text));
    return () => setReport?.(id, null);
  }, [setReport, id, text]);
  return shared;
}

/** The time that somebody asks about by pointing at a graph, in ms. */
export interface Moment {
  /** Where the pointer is, while it is over a graph. */
  pointed: number | null;
  /** What a click or a tap has chosen. */
  pinned: number | null;
  point: (at: number | null) => void;
  pin: (at: number | null) => void;
}

export const MomentContext = createContext<Moment | null>(null);
