import { expect, it } from "vitest";
import { EXAMPLES } from "./examples";
import { isComplete, isCondition } from "./expression";

it.each(EXAMPLES.filter(({ unit }) => unit))("$title measures, and leaves the comparison to the form", ({ expr }) => {
  expect([isComplete(expr), isCondition(expr)]).toEqual([true, false]);
});

it("measures idle time against all time, so that a new host does not look busy", () => {
  expect(EXAMPLES[0]?.expr).toMatch(/idle.* \/ sum by \(node, cluster\) \(rate\(node_cpu_seconds_total\[/);
});
