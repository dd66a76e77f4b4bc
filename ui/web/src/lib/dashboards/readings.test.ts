import { expect, it } from "vitest";
import { reduced } from "../graphs/series";
import { type Reading, readingText, scaleOf, styled } from "./readings";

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

it("takes words and colours from ranges, and the unit of a series from its style", () => {
  const mappings = [{ from: 500, text: "error", color: "red" }];
  const styles = [{ query: 2, unit: "s", decimals: 0 }];
  const shown = styled([reading("a", 503), reading("b", 200), reading("c", 90.4, 1)], {
    type: "number",
    mappings,
    styles,
  });
  expect(shown.map(({ value, format }) => readingText(value, format ?? {}))).toEqual(["error", "200", "90 s"]);
  expect(shown.map(({ color }) => color)).toEqual(["red", undefined, undefined]);
});

it("tells series with the same legend apart by their labels", () => {
  const used = [reading("a", 1), reading("b", 1), reading("b", 1)].map((one) => ({ ...one, name: "used" }));
  expect(styled(used, { type: "bars" }).map(({ name }) => name)).toEqual(["used · a", "used · b", "used · b (2)"]);
});

it("replaces a part of a name, and gives a shown name its word", () => {
  const styles = [{ pattern: "^state_(.*)", replace: "$1" }];
  const mappings = [{ equals: "ok", text: "Fine", color: "green" }];
  const shown = styled([reading("state_ok", 1), reading("other", 1)], {
    type: "number",
    shows: "name",
    styles,
    mappings,
  });
  expect(shown.map(({ name, color }) => [name, color])).toEqual([
    ["Fine", "green"],
    ["other", undefined],
  ]);
});
