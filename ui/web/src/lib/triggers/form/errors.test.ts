import { expect, it } from "vitest";
import { conditionErrors } from "./errors";

const COUNTERS = [{ name: "load", type: "push" as const, clusters: ["web"] }];
const LOAD = { counter: "load", op: ">", threshold: 4 };

it("finds all mistakes at once, and never takes 1,000 for a number", () => {
  const when = [
    { ...LOAD, recover: 5 },
    { ...LOAD, counter: "new", threshold: "1,000" },
  ];
  const queries = new Map([["new", { expr: "rate(a", unit: "", isAny: false }]]);
  expect([...conditionErrors({ cluster: "db", when, for: "soon" }, queries, COUNTERS).keys()]).toEqual([
    "/when/0/counter",
    "/when/0/recover",
    "/when/1/counter",
    "/when/1/threshold",
    "/for",
  ]);
});

it("accepts a sound trigger, and copes with any YAML", () => {
  expect(conditionErrors({ cluster: "web", when: [LOAD] }, new Map(), COUNTERS).size).toBe(0);
  expect(conditionErrors({ cluster: "web", when: "load" }, new Map(), COUNTERS).has("/when")).toBe(true);
  expect(conditionErrors({ cluster: "web", when: [null] }, new Map(), COUNTERS).size).toBe(3);
});
