import { expect, it } from "vitest";
import { explorePath, queriesIn } from "./address";

it("keeps each legend with its query", () => {
  const queries = [{ expr: 'a{b="&q=#"} + 1' }, { expr: "c", legend: "{{node}}" }];
  const { searchParams } = new URL(
    explorePath({ queries, unit: "%", range: { from: "-5m", to: "now" } }),
    "http://here",
  );
  expect(queriesIn(searchParams)).toEqual(queries);
  expect(["unit", "from", "to"].map((key) => searchParams.get(key))).toEqual(["%", "-5m", null]);
});
