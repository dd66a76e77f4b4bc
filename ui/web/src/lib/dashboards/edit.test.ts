import { expect, it } from "vitest";
import * as yaml from "yaml";
import { BUILT_IN } from "./builtIn";
import { nameFor, patched, spotIn, withNewPanel } from "./edit";
import { shapeErrors } from "./shape";
import { yamlOf } from "./yaml";

it("makes a free name of any title", () => {
  expect(["Café (Web)", "Shop", "監視"].map((title) => nameFor(title, ["shop"]))).toEqual([
    "cafe-web",
    "shop-2",
    "dashboard",
  ]);
});

it("drops emptied fields, but keeps a zero and the fields that were not changed", () => {
  expect(patched({ title: "a", min: 1, panels: [] }, { title: "", min: 0 })).toEqual({ min: 0, panels: [] });
});

it("does not hide a new panel in a folded row, and keeps its size", () => {
  const { rows } = withNewPanel(
    { name: "a", rows: [{ collapsed: true, panels: [] }] },
    { type: "graph", at: { x: 9, y: 9, w: 5, h: 6 } },
  );
  expect(rows?.map(({ panels }) => panels[0]?.at)).toEqual([undefined, { x: 0, y: 0, w: 5, h: 6 }]);
});

it("names each part of a typed document that cannot be drawn", () => {
  const errors = shapeErrors({ variables: 1, rows: [null, { panels: [{ type: "pie", min: "1,000" }] }] });
  expect([...errors.keys()]).toEqual(["/variables", "/rows/0", "/rows/1/panels/0/type", "/rows/1/panels/0/min"]);
});

it("finds the panel of an error", () => {
  expect([spotIn(["/title", "/rows/1/panels/12/max"]), spotIn(["/rows"])]).toEqual([{ row: 1, panel: 12 }, null]);
});

it("writes first what tells a row or a panel from the others", () => {
  const text = yamlOf(yaml, {
    name: "a",
    rows: [{ panels: [{ at: { h: 4, w: 3, x: 1, y: 2 }, type: "text" }], title: "b" }],
  });
  expect(text.replace(/\s+/g, " ")).toContain("- title: b panels: - type: text at: { x: 1, y: 2, w: 3, h: 4 }");
});

it.each(Object.values(BUILT_IN))("writes $name as YAML that can be read and drawn again", (dashboard) => {
  const read = yaml.parse(yamlOf(yaml, dashboard));
  expect(read).toEqual({ kind: "dashboard", ...dashboard });
  expect([...shapeErrors(read)]).toEqual([]);
});
