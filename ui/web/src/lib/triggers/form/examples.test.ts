import { expect, it } from "vitest";
import { EXAMPLES } from "./examples";
import { comesAndGoes, isComplete } from "./expression";

it.each(EXAMPLES.filter(({ unit }) => unit))("$title is an expression from which a trigger recovers", ({ expr }) => {
  expect([isComplete(expr), comesAndGoes(expr)]).toEqual([true, false]);
});

it("measures idle time against all time, so that a new host does not look busy", () => {
  expect(EXAMPLES[0]?.expr).toMatch(/idle.* \/ sum by \(node\) \(rate\(node_cpu_seconds_total\[/);
});
