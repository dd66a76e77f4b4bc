import { expect, it } from "vitest";
import { comesAndGoes, comparedIn, isComplete, isCondition, withinCluster } from "./expression";

it.each([
  ["up == 0", true, true],
  ["(a > 1 and on (node) b) # why", true, true],
  ["absent_over_time(up[5m])", true, true],
  ["count by (node) (up == 0)", false, true],
  ["a / (b > 0)", false, true],
  ["topk(3, a)", false, true],
  ["a > bool 1", false, false],
  ['a{mode!="x > 1"}', false, false],
])("knows whether %s is a condition, and whether its results come and go", (expr, condition, goes) => {
  expect([isCondition(expr), comesAndGoes(expr)]).toEqual([condition, goes]);
});

it("limits each selector to the cluster", () => {
  expect(withinCluster('sum by (x) (rate(a[1m])) / b{t="{c}"}', "web")).toBe(
    'sum by (x) (rate(a{cluster="web"}[1m])) / b{cluster="web",t="{c}"}',
  );
});

it("notices an expression that is not complete", () => {
  expect(["rate(a[1m]", "a) or (b", "", "a"].map(isComplete)).toEqual([false, false, false, true]);
});

it("takes a comparison with a number apart", () => {
  expect(comparedIn("a / b >= -0.5")).toEqual({ left: "a / b", op: ">=", value: -0.5 });
  expect(["a > b", "a * 2", "a > 1 and b"].map(comparedIn)).toEqual([null, null, null]);
});
