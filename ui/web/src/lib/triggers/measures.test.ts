import { expect, it } from "vitest";
import type { Point } from "../graphs/series";
import { boundsOf, changeOf, levelsOf, limitText, questionOf } from "./measures";

it("asks about all clusters by naming none", () => {
  expect(questionOf({ expr: "a > 1", clusters: ["*"] })).toEqual({ expr: "a > 1", clusters: [] });
  expect(questionOf({ cluster: "web", when: [] })).toEqual({ when: [], aggregate: "each", clusters: ["web"] });
});

it("draws a level for each number, and none for a limit that is a series", () => {
  const limits = [
    { op: ">", value: 90, recover: 80 },
    { op: "<", expr: "b" },
  ];
  const labels = levelsOf({ title: "a", named: false, unit: "%", expr: "a", limits }, "fires").map((one) => one.label);
  expect(labels).toEqual(["fires > 90 %", "resolves at 80 %"]);
});

it.each([
  [[1, 0, 1, 0, 0, 0, 1], 30],
  [[1, 1, 1, 1, 1, 0], 50],
  [[0, 0, 0, 0, 0, 0], undefined],
  [[1, 1], undefined],
])("finds when %j last changed to 0 before the time 45", (values, time) => {
  const points = values.map<Point>((value, at) => [10 * at, value]);
  expect(changeOf(points, [{ op: "==", value: 0 }], 45)?.[0]).toBe(time);
});

it.each([
  ["<", [90], [90], {}],
  ["<", [9000], [9000], { max: 60 }],
  [">", [9000], [9000], {}],
  [">", [10], [10, 90], {}],
  [">", [10], [10, -9000], { min: 0, max: 11 }],
])("cuts the axis for the limit %s 6 and the own values %j only if %j dwarf them", (op, own, all, bounds) => {
  expect(boundsOf([{ op, value: 6 }], own, all)).toEqual(bounds);
});

it("puts the limit of a yes-or-no condition into words", () => {
  expect(limitText({ op: "==", value: 0 }, "yes/no")).toBe("when this is “no”");
});
