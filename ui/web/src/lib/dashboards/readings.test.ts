import { expect, it } from "vitest";
import { type Reading, readingText, reduced, scaleOf, styled, tableOf } from "./readings";

function reading(node: string, value: number | null, query = 0, metric = `m${query}`): Reading {
  return { query, labels: { __name__: metric, node }, name: node, value };
}

it("reduces points without their gaps", () => {
  const all = (["first", "last", "min", "max", "mean", "sum"] as const).map((how) =>
    reduced([null, 2, 1, 9, 4, Number.NaN], how),
  );
  expect(all).toEqual([2, 4, 1, 9, 4, 16]);
  expect(reduced([null], "sum")).toBeNull();
});

it("colours a value from a threshold on, and never one that is missing", () => {
  const thresholds = [{ from: 80, color: "red" }, { color: "green" }];
  const readings = [reading("a", 79), reading("b", 80), reading("c", null), reading("hidden", 1)];
  const shown = styled(readings, { type: "bars", thresholds, styles: [{ pattern: "^hid", hidden: true }] });
  expect(shown.map(({ color }) => color)).toEqual(["green", "red", undefined]);
});

it("shows words for values", () => {
  expect([0, 2, null].map((value) => readingText(value, { type: "number", texts: { "0.0": "down" } }))).toEqual([
    "down",
    "2",
    "–",
  ]);
});

it("scales to the whole of a share, or else to the highest value", () => {
  const readings = [reading("a", 50)];
  expect(["%", "", "ratio"].map((unit) => scaleOf(readings, { type: "bars", unit })(25))).toEqual([0.25, 0.5, 1]);
});

it("joins queries by their labels, but keeps the metrics of one query apart", () => {
  const { rows } = tableOf([reading("a", 1), reading("a", 2, 1), reading("b", 3, 1)]);
  expect(rows.map(({ cells }) => [cells[0]?.value, cells[1]?.value])).toEqual([
    [1, 2],
    [undefined, 3],
  ]);
  expect(tableOf([reading("a", 1), reading("a", 2, 0, "other")]).rows).toHaveLength(2);
});
