/** Draws a row or a panel once for each value of a variable. */

import { countText } from "../graphs/value";
import { namesIn } from "./interpolate";
import { boxesOf, COLUMNS } from "./layout";
import type { Box, Panel, Row } from "./types";
import type { Resolved } from "./variables";

/** The most copies of a row, and of a panel in all copies of its row together. */
export const COPIES_MAX = 100;
const PER_ROW = 4;

/** A panel as it is drawn. */
export interface ShownPanel {
  panel: Panel;
  /** The index of its original in the row. */
  index: number;
  /** Which copy it is, counted from 0. */
  copy: number;
  variables: Resolved;
}

export interface ShownRow {
  row: Row;
  /** The index of its original in the dashboard. */
  index: number;
  /** Which copy it is, counted from 0. */
  copy: number;
  variables: Resolved;
  panels: ShownPanel[];
  /** What is left out. */
  notes: string[];
}

/** The variables for each copy: in it, the variable `name` has a single value. There is always a copy. */
export function copiesOf(name: string | undefined, variables: Resolved, max = COPIES_MAX): Resolved[] {
  const binding = variables.bindings.get(name ?? "");
  if (!name || !binding?.values.length) {
    return [variables];
  }
  return binding.values.slice(0, max).map((value) => ({
    ...variables,
    bindings: new Map(variables.bindings).set(name, { values: [value], isPattern: binding.isPattern }),
  }));
}

/** A title that tells the copies apart. */
function titleOf({ title = "", repeat = "" }: Row | Panel, count: number): string {
  return count === 1 || namesIn(title).includes(repeat) ? title : [title, `\${${repeat}}`].filter(Boolean).join(" · ");
}

/** The place of a copy. A fraction of a line puts it after the panels beside its original, and before those below. */
function placeOf(box: Box, copy: number, count: number, perRow: number): Box {
  const columns = Math.min(count, perRow);
  if (columns === 1) {
    return { ...box, y: box.y + copy / 1000 };
  }
  const edge = (column: number) => Math.round((column * COLUMNS) / columns);
  const x = edge(copy % columns);
  return { x, y: box.y + (1 + Math.floor(copy / columns)) / 1000, w: edge((copy % columns) + 1) - x, h: box.h };
}

function leftOut(name: string | undefined, variables: Resolved, max: number): string[] {
  const count = variables.bindings.get(name ?? "")?.values.length ?? 0;
  return count > max ? [`Only the first ${max} of ${countText(count)} values of ${name} are shown. Choose fewer.`] : [];
}

function shownPanels(panels: Panel[], variables: Resolved, max: number): ShownPanel[] {
  const boxes = boxesOf(panels);
  return panels.flatMap(({ repeat, per_row, ...panel }, index) => {
    const copies = copiesOf(repeat, variables, max);
    const title = titleOf({ ...panel, repeat }, copies.length);
    const box = boxes[index];
    return copies.map((own, copy) => ({
      panel: { ...panel, title, at: box && placeOf(box, copy, copies.length, per_row ?? PER_ROW) },
      index,
      copy,
      variables: own,
    }));
  });
}

/** The rows with all their copies, and those of their panels. */
export function shownRows(rows: Row[], variables: Resolved): ShownRow[] {
  return rows.flatMap((row, index) => {
    const copies = copiesOf(row.repeat, variables);
    const max = Math.max(PER_ROW, Math.floor(COPIES_MAX / copies.length));
    return copies.map((own, copy) => ({
      row: { ...row, title: titleOf(row, copies.length) },
      index,
      copy,
      variables: own,
      panels: shownPanels(row.panels, own, max),
      notes: [
        ...(copy === 0 ? leftOut(row.repeat, variables, COPIES_MAX) : []),
        ...new Set(row.panels.flatMap(({ repeat }) => leftOut(repeat, own, max))),
      ],
    }));
  });
}
