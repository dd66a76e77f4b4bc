/** Changes to a dashboard. Each returns a new document. */

import { boxesOf, freePlace } from "./layout";
import type { Box, Dashboard, Panel, Row, Spot } from "./types";

export function titleOf({ title, name }: Dashboard): string {
  return title || name;
}

export function panelCount({ rows }: Dashboard): number {
  return (rows ?? []).reduce((count, row) => count + (row.panels?.length ?? 0), 0);
}

export function panelAt({ rows }: Dashboard, spot: Spot): Panel | undefined {
  return rows?.[spot.row]?.panels?.[spot.panel];
}

/** The first panel into which one of these JSON pointers leads. */
export function spotIn(pointers: string[]): Spot | null {
  const found = pointers.map((one) => /^\/rows\/(\d+)\/panels\/(\d+)/.exec(one)).find(Boolean);
  return found ? { row: Number(found[1]), panel: Number(found[2]) } : null;
}

/** A valid name for a title, with a number if it is taken. */
export function nameFor(title: string, taken: readonly string[]): string {
  const letters = title.normalize("NFKD").replace(/\p{M}/gu, "").toLowerCase();
  const stem =
    letters
      .slice(0, 56)
      .match(/[a-z0-9]+/g)
      ?.join("-") ?? "dashboard";
  let name = stem;
  for (let number = 2; taken.includes(name); number += 1) {
    name = `${stem}-${number}`;
  }
  return name;
}

/** An object with some fields changed. Empty ones are left out, as the API does. */
export function patched<T extends object>(object: T, changes: Partial<T>): T {
  const isEmpty = (value: unknown) =>
    value === undefined || value === null || value === "" || value === false || (Array.isArray(value) && !value.length);
  const entries = Object.entries({ ...object, ...changes });
  return Object.fromEntries(entries.filter(([key, value]) => !(key in changes && isEmpty(value)))) as T;
}

/** The list with an item moved up (-1) or down (1). */
export function shifted<T>(list: T[], index: number, by: number): T[] {
  const [item, other] = [list[index], list[index + by]];
  return item === undefined || other === undefined ? list : list.with(index, other).with(index + by, item);
}

function withPanels(dashboard: Dashboard, index: number, change: (panels: Panel[]) => Panel[]): Dashboard {
  const rows = dashboard.rows ?? [];
  const row: Row = { ...rows[index], panels: change(rows[index]?.panels ?? []) };
  return { ...dashboard, rows: rows.toSpliced(index, 1, row) };
}

function placed(panels: Panel[], boxes: Box[]): Panel[] {
  return panels.map((panel, index) => ({ ...panel, at: boxes[index] }));
}

export function withBoxes(dashboard: Dashboard, row: number, boxes: Box[]): Dashboard {
  return withPanels(dashboard, row, (panels) => placed(panels, boxes));
}

/** Where a panel goes if nobody chose a row: into the last open one, or else into a new one. */
export function openRow({ rows = [] }: Dashboard): number {
  const index = rows.findLastIndex((row) => !row.collapsed);
  return index < 0 ? rows.length : index;
}

/** Adds a panel at the first free place of a row. It keeps its size, and the others keep their places. */
export function withNewPanel(dashboard: Dashboard, panel: Panel, row = openRow(dashboard)): Dashboard {
  return withPanels(dashboard, row, (panels) => {
    const boxes = boxesOf(panels);
    return panel.at
      ? placed([...panels, panel], [...boxes, freePlace(boxes, panel.at.w, panel.at.h)])
      : [...panels, panel];
  });
}

export function withPanel(dashboard: Dashboard, spot: Spot, panel: Panel): Dashboard {
  return withPanels(dashboard, spot.row, (panels) => panels.toSpliced(spot.panel, 1, panel));
}

export function withoutPanel(dashboard: Dashboard, spot: Spot): Dashboard {
  return withPanels(dashboard, spot.row, (panels) => panels.toSpliced(spot.panel, 1));
}

/** A copy gets its name when it is saved. */
export function copyOf(dashboard: Dashboard): Dashboard {
  return { ...dashboard, name: "", title: `${titleOf(dashboard)} (copy)` };
}
