import { expect, it } from "vitest";
import { ALL_HOSTS, measured, NAMED } from "../../promql/measures";
import { EXAMPLES, ruleText } from "./examples";
import { isComplete, isCondition } from "./expression";

it.each(EXAMPLES.slice(0, -1))("$title measures, and leaves the comparison to the form", ({ expr }) => {
  expect([isComplete(expr), isCondition(expr)]).toEqual([true, false]);
});

it("names a measure with its hosts and window, unless its formula was changed", () => {
  const text = (expr: string) => ruleText({ name: "a", expr: `${expr} > 90` }, {});
  const cpu = (hosts: string) => measured(NAMED.cpu, hosts).replaceAll("$__rate_interval", "5m");
  expect(text(cpu(ALL_HOSTS))).toBe("CPU over 5m > 90 %");
  expect(text(cpu('node="a"'))).toBe('CPU {node="a"} over 5m > 90 %');
  expect(text(cpu("").replace("5m", "1m"))).toMatch(/^max by/);
});
