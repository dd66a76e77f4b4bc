import { expect, it } from "vitest";
import type { Measuring } from "../fleet/scaling";
import { recordedLines } from "./sizes";

const one = (instance: string, ...points: [number, number][]) => ({ counter: "scaling", unit: "", instance, points });

it("finds the sizes of a cluster in whole hosts, and what the rule measured", () => {
  const series = [
    one("desired", [0, 3]),
    one("actual", [0, 2.4]),
    one("avg(load1)", [0, 2]),
    one("max(queue{mail})", [0, 7]),
    one("avg(cpu)", [0, 89]),
    one("avg(requests_total)", [0, 40]),
  ];
  const pointsOf = (rule?: Measuring) => {
    const { hosts, values } = recordedLines(series, rule);
    return [...hosts, ...values].map(({ points }) => points.map(([, value]) => value));
  };
  const rule = { type: "target" as const, counter: "load1", value: 1 };
  expect(pointsOf(rule)).toEqual([[2], [3], [2]]);
  expect(pointsOf({ ...rule, counter: "queue", aggregate: "max", instance: "mail" })).toEqual([[2], [3], [7]]);
  expect(pointsOf({ type: "target", measure: "cpu", value: 60 })[2]).toEqual([89]);
  expect(pointsOf({ type: "target", expr: "avg_over_time(requests_total[1m])", value: 9 })[2]).toEqual([40]);
  expect(pointsOf()).toEqual([[2], [3], []]);
});

it("shows the share of each host if a sum has a target", () => {
  const series = [one("actual", [0, 4], [10, 0]), one("sum(requests)", [0, 100], [10, 5])];
  const rule = { counter: "requests", aggregate: "sum" as const };
  const values = (more: Measuring) => recordedLines(series, more).values[0]?.points;
  expect(values({ ...rule, type: "target", value: 20 })).toEqual([
    [0, 25],
    [10, 5],
  ]);
  expect(values({ ...rule, type: "step", op: ">", threshold: 9, add: 1 })?.[0]).toEqual([0, 100]);
});
