/** Makes some lines of a graph stand out from the others. */

import type { Stroke } from "./colours";
import type { Aligned } from "./series";

interface Lines {
  labels: string[];
  strokes: Stroke[];
  data: Aligned;
}

const BOLD = "#3f83f0";
/** It is half transparent, so that it is pale on a light and on a dark background. */
const FAINT = "#7d879480";

/** The own lines become bold, and come last so that they are drawn on top. The others become grey. */
export function emphasised({ labels, strokes, data }: Lines, isOwn: readonly boolean[]): Lines {
  const rows = labels.map((_, row) => row);
  const own = rows.filter((row) => isOwn[row]);
  if (own.length === 0) {
    return { labels, strokes, data };
  }
  const order = [...rows.filter((row) => !isOwn[row]), ...own];
  const strokeOf = (row: number): Stroke => {
    const usual = strokes[row];
    // Several own lines keep what tells them apart.
    const colour = own.length > 1 && usual ? usual.colour : BOLD;
    return isOwn[row] ? { ...usual, colour, isBold: true } : { ...usual, colour: FAINT, dash: undefined };
  };
  return {
    labels: order.map((row) => labels[row] ?? ""),
    strokes: order.map(strokeOf),
    data: {
      ...data,
      values: order.map((row) => data.values[row] ?? []),
      extremes: data.extremes && order.map((row) => data.extremes?.[row] ?? []),
    },
  };
}
