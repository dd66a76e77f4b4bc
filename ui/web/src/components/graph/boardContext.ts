import { createContext, use, useEffect, useId } from "react";
import type { Mark } from "../../lib/graphs/marks";

/** What the graphs of a dashboard have in common. */
export interface Shared {
  marks: Mark[];
  /** Takes the notes of one graph, so that the dashboard can show each of them once. */
  setNotes: (graph: string, notes: string[]) => void;
}

export const BoardContext = createContext<Shared | null>(null);

/** Gives `notes` to the dashboard around a graph, and returns what it shares. Without a dashboard it returns `null`. */
export function useSharedByBoard(notes: string[]): Shared | null {
  const shared = use(BoardContext);
  const setNotes = shared?.setNotes;
  const id = useId();
  const text = notes.join("\n");
  useEffect(() => {
    if (setNotes && text) {
      setNotes(id, text.split("\n"));
      return () => setNotes(id, []);
    }
  }, [setNotes, id, text]);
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
