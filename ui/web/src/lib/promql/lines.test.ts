import { expect, it } from "vitest";
import { namedColour } from "../graphs/colours";
import { type Extremes, type Point, reduced } from "../graphs/series";
import { resultOf } from "./answer";
import { BLANK, MEASURES, queryOf } from "./builder";
import { queryLines, remarksOf } from "./lines";
import type { Labels } from "./quote";

function result(series: Labels[], texts = ["1"], first = 100, warnings: string[] = []) {
  const values = texts.map<[number, string]>((text, at) => [first + at, text]);
  return resultOf({ data: { resultType: "matrix", result: series.map((metric) => ({ metric, values })) }, warnings });
}
const host = (node: string) => ({ __name__: "up", node, instance: node, job: "linux" });
const now = { past: [], ago: 0, step: 1000 };

it("names lines by what tells them apart, or by their legend", () => {
  const both = result([host("web10"), host("web2")]);
  const { labels } = queryLines([{ expr: "a + 1" }, { expr: "b", legend: "{{ job }}{{constructor}}" }], {
    ...now,
    present: [both, both],
  });
  expect(labels).toEqual(["A: web2", "A: web10", "linux · web2", "linux · web10"]);
});

it("tells queries apart by their metrics if it can, because a dashboard shows no letters", () => {
  const labelsOf = (...exprs: string[]) =>
    queryLines(
      exprs.map((expr) => ({ expr })),
      { ...now, present: exprs.map((expr) => result([expr.startsWith("sum") ? {} : host("web1")])) },
    ).labels;
  expect(labelsOf("load1", "rate(forks[1m])", "sum(load5)")).toEqual(["load1: web1", "forks: web1", "sum(load5)"]);
  expect(labelsOf(queryOf({ ...BLANK, measure: MEASURES[0], combine: "sum" }))).toEqual(["sum(CPU)"]);
  expect(labelsOf("load1", "rate(load1[1m])")).toEqual(["A: web1", "B: web1"]);
});

it("draws the past at today's times and in today's colour", () => {
  const outcomes = {
    ...now,
    ago: 60_000,
    present: [result([host("a")])],
    past: [result([host("a"), host("gone")], ["7"], 40)],
  };
  const { labels, strokes, data } = queryLines([{ expr: "up" }], outcomes);
  expect(labels).toEqual(["a", "a, 1 min ago", "gone, 1 min ago"]);
  expect(data).toEqual({ times: [100], values: [[1], [7], [7]] });
  expect(strokes[1]).toMatchObject({ colour: strokes[0]?.colour, isPast: true });
});

it("leaves a gap for what is no finite number", () => {
  const { data } = queryLines([{ expr: "a" }], { ...now, present: [result([{}], ["1", "NaN", "+Inf", "2"])] });
  expect(data.values).toEqual([[1, null, 2]]);
});

it("applies all styles that match", () => {
  const styles = [
    { pattern: "(?i)^A", negative: true },
    { series: "a", name: "sent", color: "#112233" },
    { series: "b", hidden: true },
  ];
  const lines = queryLines([{ expr: "up" }], { ...now, present: [result([host("a"), host("b")])] }, styles);
  expect(lines).toMatchObject({ labels: ["sent"], strokes: [{ colour: "#112233", isNegative: true }] });
});

it("says which query was cut or refused", () => {
  const cut = result([host("a")], ["1"], 0, ["results truncated due to limit"]);
  expect(remarksOf({ ...now, present: [cut, { ...result([]), error: "wrong" }] })).toEqual({
    retention: [],
    errors: ["B: wrong"],
    notes: [expect.stringContaining("A: Only the first 1 series")],
  });
});

it("says once that old samples are gone, however many queries have met that", () => {
  const gone = (second: number) => `samples before 2026-12-15T10:00:0${second}.5Z are gone: see \`keep_raw\``;
  const present = [1, 1, 2, 2].map((second) => result([host("a")], ["1"], 0, [gone(second)]));
  expect(remarksOf({ ...now, present })).toEqual({ errors: [], notes: [], retention: [gone(2)] });
});

it("keeps the extremes of each line, also where it has no point, and says if they are not exact", () => {
  const series = [{ labels: {}, points: [[100_000, 1]] as Point[], extremes: [[101_000, 0, 40]] as Extremes[] }];
  const outcomes = { ...now, present: [{ ...result([]), series, resolution: 300_000 }] };
  const { values, extremes } = queryLines([{ expr: "a" }], outcomes).data;
  const figures = (["min", "max", "mean"] as const).map((how) => reduced(values[0] ?? [], how, extremes?.[0]));
  expect(figures).toEqual([0, 40, 1]);
  expect(remarksOf(outcomes).retention).toEqual(["Peaks and dips shorter than 5 min may go further than shown."]);
});

it("styles the lines of one query, and tells lines with the same legend apart", () => {
  const of = (...ids: string[]) => ({
    series: ids.map((id) => ({ labels: { id }, points: [[0, 1] as [number, number]] })),
    isCut: false,
    warnings: [],
  });
  const queries = [
    { expr: "used", legend: "used" },
    { expr: "pause", legend: "pause" },
  ];
  const outcomes = { present: [of("Eden", "Old"), of("Old")], past: [], ago: 0, step: 1000 };
  const { labels, strokes } = queryLines(queries, outcomes, [{ query: 2, unit: "s", min: 0 }]);
  expect(labels).toEqual(["used · Eden", "used · Old", "pause"]);
  expect(strokes.map(({ axis }) => [axis?.unit, axis?.min])).toEqual([
    [undefined, undefined],
    [undefined, undefined],
    ["s", 0],
  ]);
});

it("leaves a missing label out of a legend, and names the line as usual if nothing is left", () => {
  const name = (legend: string, labels: Labels) =>
    queryLines([{ expr: "sum(a)", legend }], { ...now, present: [result([labels])] }).labels[0];
  expect(name("read {{ missing }}", {})).toBe("read");
  expect(name("{{ missing }}", host("web01"))).toBe("web01");
  expect(name("{{ missing }}", {})).toBe("missing");
});

it("gives shades to lines of one named colour, unless they differ otherwise or the colour is exact", () => {
  const colours = (color: string, more = {}) =>
    queryLines([{ expr: "up" }], { ...now, present: [result([host("a"), host("b")])] }, [
      { series: "a", color },
      { series: "b", color, ...more },
    ]).strokes.map(({ colour }) => colour);
  const blue = namedColour("blue");
  expect(colours("blue")[0]).toBe(blue);
  expect(colours("blue")[1]).not.toBe(blue);
  expect(colours("blue", { negative: true })).toEqual([blue, blue]);
  expect(colours("blue", { dashed: true })).toEqual([blue, blue]);
  expect(colours("#112233")).toEqual(["#112233", "#112233"]);
});
