import { expect, it } from "vitest";
import { extremeQueries, extremesIn } from "./extremes";

it("reads the samples only of a plain selector", () => {
  expect(extremeQueries(' node_load1{node=~"a}|b.*"} ')).toEqual([
    'min_over_time(node_load1{node=~"a}|b.*"}[$__range])',
    'max_over_time(node_load1{node=~"a}|b.*"}[$__range])',
  ]);
  expect(["rate(a[5m])", "a{} / b{}", "a offset 1h", "5", ""].flatMap(extremeQueries)).toEqual([]);
});

it("finds a series although the results lack its metric", () => {
  const result = (value: number) => ({ series: [{ labels: { node: "a" }, points: [[0, value]] }] });
  const of = extremesIn([result(0.1), result(3.42)] as never);
  expect([of({ __name__: "node_load1", node: "a" }), of({ node: "b" })]).toEqual([[0.1, 3.42], []]);
});
