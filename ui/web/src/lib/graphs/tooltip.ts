import { type Aligned, valueBefore } from "./series";

const ROWS_MAX = 10;

/** The cursor: a point of the time axis, and its height as a value. */
export interface Cursor {
  index: number;
  value: number;
}

/** The highest values at the cursor. The line that is drawn nearest to it is always among them. */
export function tooltipRows(
  values: Aligned["values"],
  drawn: Aligned["values"],
  cursor: Cursor,
  isHidden: (row: number) => boolean,
) {
  const all = values
    .flatMap((line, row) => {
      const value = valueBefore(line, cursor.index);
      const away = Math.abs((valueBefore(drawn[row] ?? [], cursor.index) ?? 0) - cursor.value);
      return value === null || isHidden(row) ? [] : [{ row, value, away }];
    })
    .sort((a, b) => b.value - a.value);
  const [nearest] = [...all].sort((a, b) => a.away - b.away);
  const rows = all.slice(0, ROWS_MAX);
  if (nearest && !rows.includes(nearest)) {
    rows[ROWS_MAX - 1] = nearest;
  }
  return { rows, nearest: nearest?.row, more: all.length - rows.length };
}
