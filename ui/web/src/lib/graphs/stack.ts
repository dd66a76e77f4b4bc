import type { Stroke } from "./colours";
import type { Aligned, MinMax } from "./series";

export type Stack = "normal" | "percent";

/** Where lines are drawn. That differs from their values if they are stacked or mirrored. */
export interface Placed {
  values: Aligned["values"];
  extremes?: Aligned["extremes"];
  /** Pairs of rows: a stacked line, and the one that it lies on. */
  layers: [number, number][];
}

/** Mirrored lines and those of the past have stacks of their own. Hidden lines take no room. */
export function placed(
  { times, values: given, extremes: own }: Aligned,
  strokes: readonly Stroke[],
  stack: Stack | null | undefined,
  isHidden: (row: number) => boolean,
): Placed {
  const values = given.map((line, row) => (strokes[row]?.isNegative ? line.map((value) => value && -value) : line));
  const extremes = own?.map((line, row) => (isHidden(row) ? [] : line));
  const piles = new Map<string, number[]>();
  for (const [row, { isUnstacked, isNegative, isPast }] of strokes.entries()) {
    if (stack && !isUnstacked && !isHidden(row)) {
      const key = `${!isNegative} ${!isPast}`;
      piles.set(key, [...(piles.get(key) ?? []), row]);
    }
  }
  const layers: Placed["layers"] = [];
  for (const rows of piles.values()) {
    if (extremes) {
      const stacked = stack === "percent" ? [] : stackedExtremes(rows, given, extremes);
      for (const [level, row] of rows.entries()) {
        extremes[row] = stacked[level] ?? [];
      }
    }
    const totals = times.map((_, at) => {
      const known = rows.flatMap((row) => given[row]?.[at] ?? []);
      return known.length > 0 ? known.reduce((sum, value) => sum + Math.abs(value), 0) : null;
    });
    for (const [level, row] of rows.entries()) {
      const below = rows[level - 1];
      // A gap in one line is a layer without height. Otherwise it would tear a hole into the layer above.
      values[row] = totals.map((total, at) => {
        const own = (values[row]?.[at] ?? 0) * (stack === "percent" ? 100 / (total || 1) : 1);
        return total === null ? null : own + (values[below ?? -1]?.[at] ?? 0);
      });
      if (below !== undefined && !strokes[row]?.isPast) {
        layers.push([row, below]);
      }
    }
  }
  const mirrored = (line: (MinMax | undefined)[]) => line.map((one) => one && { min: -one.max, max: -one.min });
  return { values, extremes: extremes?.map((line, row) => (strokes[row]?.isNegative ? mirrored(line) : line)), layers };
}

/**
 * How far the top of each layer is sure to have gone. The peaks of two layers need not have been at the same time, so the peak of one
 * stands on the minimum of those below it.
 */
function stackedExtremes(rows: number[], values: Aligned["values"], extremes: (MinMax | undefined)[][]) {
  const below: (MinMax & { value: number })[] = [];
  return rows.map((row) =>
    Array.from(values[row] ?? [], (point, at) => {
      const value = point ?? 0;
      const own = extremes[row]?.[at];
      const base = below[at] ?? { value: 0, min: 0, max: 0 };
      const top = base.value + value;
      below[at] = { value: top, min: base.min + (own?.min ?? value), max: base.max + (own?.max ?? value) };
      return own && { min: Math.min(top, base.max + own.min), max: Math.max(top, base.min + own.max) };
    }),
  );
}

/** Whether a stacked line is too thin to see. Its outline would give its colour to the layer below. */
export function isFlatLayer({ values, layers }: Placed, row: number): boolean {
  const below = values[layers.find(([upper]) => upper === row)?.[1] ?? -1];
  const isThin = (top: number | null | undefined, at: number) =>
    Math.abs((top ?? 0) - (below?.[at] ?? 0)) <= Math.abs(top ?? 0) / 100;
  return below !== undefined && (values[row] ?? []).every(isThin);
}
