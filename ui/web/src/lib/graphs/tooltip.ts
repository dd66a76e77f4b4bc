import { type Aligned, valueBefore } from "./series";
import type { Placed } from "./stack";

const ROWS_MAX = 10;

/** The cursor: a point of the time axis, and its height as a value. */
export interface Cursor {
  index: number;
  value: number;
  /** Converts the value of a line to one of the left axis at the same height. */
  onLeftAxis?: (row: number, value: number) => number;
}

/** The highest values at the cursor. The nearest line, or the layer of a stack that it is in, is always among them. */
export function tooltipRows(
  values: Aligned["values"],
  { values: drawn, extremes, layers }: Placed,
  cursor: Cursor,
  isHidden: (row: number) => boolean,
) {
  const below = new Map([...layers.map(([, row]): [number, number] => [row, -1]), ...layers]);
  const fromCursor = (row: number, value: number) => (cursor.onLeftAxis?.(row, value) ?? value) - cursor.value;
  const above = (row: number) => fromCursor(row, valueBefore(drawn[row] ?? [], cursor.index) ?? 0);
  const all = values
    .flatMap((line, row) => {
      const reached = extremes?.[row]?.[cursor.index];
      const value = valueBefore(line, cursor.index);
      const isShaded =
        reached !== undefined && !below.has(row) && fromCursor(row, reached.min) * fromCursor(row, reached.max) < 0;
      const isWithin = isShaded || above(row) * above(below.get(row) ?? row) < 0;
      const away = isWithin ? 0 : Math.abs(above(row));
      return (value === null && !reached) || isHidden(row) ? [] : [{ row, value, away }];
    })
    .sort((a, b) => (b.value ?? 0) - (a.value ?? 0));
  const [nearest] = [...all].sort((a, b) => a.away - b.away);
  const rows = all.slice(0, ROWS_MAX);
  if (nearest && !rows.includes(nearest)) {
    rows[ROWS_MAX - 1] = nearest;
  }
  return { rows, nearest: nearest?.row, more: all.length - rows.length };
}
