import { expect, it } from "vitest";
import { expandPanel } from "./expand";
import { expandText } from "./interpolate";
import { boxesOf } from "./layout";
import { shownRows } from "./repeat";
import type { Panel, Row } from "./types";
import { resolveVariables } from "./variables";

const POOL: Panel = { type: "graph", title: "Used", repeat: "pool", queries: [{ expr: 'used{id=~"$pool"}' }] };

function shown(rows: Row[], values: string[]) {
  const pool = { name: "pool", label: "id", all: true, all_value: ".*" };
  return shownRows(
    rows,
    resolveVariables(
      [pool],
      () => [],
      () => values,
    ),
  );
}

it("gives each copy of a panel one value, and names it in the title", () => {
  const [row] = shown([{ panels: [POOL] }], ["a.1", "b"]);
  const copies = row?.panels.map(({ panel, variables }) => expandPanel(panel, variables).panel);
  expect(copies).toMatchObject([
    { title: "Used · a.1", queries: [{ expr: 'used{id=~"a\\\\.1"}' }] },
    { title: "Used · b", queries: [{ expr: 'used{id=~"b"}' }] },
  ]);
});

it("spreads copies over the row, or stacks them, and moves later panels down", () => {
  const boxes = (per_row: number) => {
    const panels: Panel[] = [
      { ...POOL, per_row, at: { x: 4, y: 0, w: 6, h: 5 } },
      { type: "text", at: { x: 0, y: 5, w: 24, h: 2 } },
    ];
    const all = shown([{ panels }], ["a", "b", "c"])[0]?.panels ?? [];
    return boxesOf(all.map(({ panel }) => panel)).map(({ x, y, w }) => `${x} ${y} ${w}`);
  };
  expect(boxes(2)).toEqual(["0 0 12", "12 0 12", "0 5 12", "0 10 24"]);
  expect(boxes(1)).toEqual(["4 0 6", "4 5 6", "4 10 6", "0 15 24"]);
});

it("repeats a row, and draws it once while its variable has no value", () => {
  const rows = [{ title: "Pool $pool", repeat: "pool", panels: [POOL] }];
  const copies = shown(rows, ["a", "b"]);
  expect(copies.map(({ row, variables }) => expandText(row.title ?? "", variables.bindings))).toEqual([
    "Pool a",
    "Pool b",
  ]);
  expect(copies.map(({ panels }) => panels.length)).toEqual([1, 1]);
  expect(shown(rows, [])).toHaveLength(1);
});

it("says so if it leaves copies out", () => {
  const [row] = shown(
    [{ panels: [POOL] }],
    Array.from({ length: 250 }, (_, at) => `p${at}`),
  );
  expect([row?.panels.length, row?.notes[0]]).toEqual([100, expect.stringContaining("first 100 of 250")]);
});
