/** The numbers of a graph as CSV, and a sentence that says what they are. */

import { looksLikeValue } from "../tableCsv";
import { spanText } from "../time";
import { type Aligned, csv } from "./series";
import { countText } from "./value";

export interface Points {
  labels: string[];
  aligned: Aligned;
}

/** How the points of a graph relate to the stored samples. */
export interface Coverage {
  /** The time that a point stands for, in ms. Without it, the points are single samples. */
  step?: number | null | undefined;
  /** Whether old samples are gone, so that even without a step some points are averages. */
  isRolledUp?: boolean;
  /** Whether a query has more series than were read. */
  isCut?: boolean;
}

/** A row for each time. If the graph has extremes, each line gets two further columns. */
export function graphCsv({ labels, aligned: { times, values, extremes } }: Points): string {
  const rows = times.map((time, at) => [
    new Date(time * 1000).toISOString(),
    ...values.map((line) => line[at]),
    ...(extremes ?? []).flatMap((line, row) => [
      line[at]?.min ?? values[row]?.[at],
      line[at]?.max ?? values[row]?.[at],
    ]),
  ]);
  const ofExtremes = extremes ? labels.flatMap((label) => [`${label} (min)`, `${label} (max)`]) : [];
  const names = labels.map((label) => (looksLikeValue(label) ? `'${label}` : label));
  return csv(["time", ...names, ...ofExtremes], rows);
}

export function csvText({ times, extremes }: Aligned, { step, isRolledUp, isCut }: Coverage): string {
  if (!step && !isRolledUp) {
    return "The CSV has every sample of this range.";
  }
  const spacing = step ? `one for each ${spanText(step)}` : "of which the old ones are averages";
  const parts = [
    `The CSV has the graph's ${countText(times.length)} points`,
    spacing,
    extremes && "with their minimum and maximum",
    isCut && "but only of the series that are drawn",
  ];
  return `${parts.filter(Boolean).join(", ")}.`;
}
