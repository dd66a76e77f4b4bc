import { expect, it } from "vitest";
import { conditionErrors, expressionErrors } from "./errors";

const COUNTERS = [{ name: "load", type: "push" as const, clusters: ["web"] }];
const LOAD = { counter: "load", op: ">", threshold: 4 };

it("finds all mistakes at once, and never takes 1,000 for a number", () => {
  const when = [
    { ...LOAD, recover: 5 },
    { ...LOAD, counter: "new", threshold: "1,000" },
  ];
  expect([...conditionErrors({ cluster: "db", when, for: "soon" }, COUNTERS).keys()]).toEqual([
    "/when/0/counter",
    "/when/0/recover",
    "/when/1/counter",
    "/when/1/threshold",
    "/for",
  ]);
});

it("accepts a sound trigger, and copes with any YAML", () => {
  expect(conditionErrors({ cluster: "web", when: [LOAD] }, COUNTERS).size).toBe(0);
  expect(conditionErrors({ cluster: "web", when: "load" }, COUNTERS).has("/when")).toBe(true);
  expect(conditionErrors({ cluster: "web", when: [null] }, COUNTERS).size).toBe(3);
});

it("asks for a threshold, unless each result is an alert", () => {
  const wrong = (measured: string, op: string, clusters = ["web"]) => [
    ...expressionErrors({ clusters }, { measured, op }).keys(),
  ];
  expect(wrong("rate(a", ">", [])).toEqual(["/clusters", "/expr", "/expr/threshold"]);
  expect(wrong("up == 0", "any")).toEqual([]);
});
