import { expect, it } from "vitest";
import type { Series } from "../promql/answer";
import type { Outcome } from "../promql/lines";
import { measureLines, ownSeries } from "./measureLines";

function outcome(...hosts: string[]): Outcome {
  const series = hosts.map<Series>((node) => ({ labels: { ...(node && { node }) }, points: [[0, 1]] }));
  return { series, isCut: false, warnings: [] };
}

function drawn(limit: { op: string; value?: number }, present: Outcome[], host?: string) {
  const outcomes = { present, past: [], ago: 0, step: 1000 };
  const measure = { title: "Queue", named: true, unit: "", expr: "sum(queue)", limits: [limit] };
  const { labels, strokes } = measureLines(measure, outcomes, ownSeries(outcomes, host));
  return labels.map((label, row) => label + (strokes[row]?.isBold ? " bold" : strokes[row]?.dash ? " dashed" : ""));
}

it("draws the series of an incident once and bold, and a limit that is a series dashed", () => {
  const present = [outcome("a"), outcome("a", "b"), outcome("a")];
  expect(drawn({ op: ">" }, present)).toEqual(["b", "limit a dashed", "a bold"]);
});

it("lets the host stand in if the labels of the incident fit no series", () => {
  expect(drawn({ op: ">", value: 1 }, [outcome(), outcome("a", "b")], "a")).toEqual(["b", "a bold"]);
});

it("draws a state alone, and names no line by its PromQL", () => {
  expect(drawn({ op: "==", value: 0 }, [outcome("a"), outcome("a", "b")])).toEqual(["a bold"]);
  expect(drawn({ op: ">" }, [outcome(), outcome(""), outcome("")])).toEqual(["Queue", "limit dashed"]);
});
