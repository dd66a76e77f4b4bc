import { expect, it } from "vitest";
import { MEASURES, offeredWith } from "./builder";
import { measured } from "./measures";

// The values are tested against a peer, in e2e/known-fleet.spec.ts.
it.each(MEASURES)("$title reads only the chosen hosts", (measure) => {
  const expr = measured(measure, 'node="a"');
  expect(expr.match(/\{(?!node="a")|\$(?!__rate_interval)/g)).toBeNull();
  expect(expr).toContain('{node="a"');
});

it("offers the measures of a pack only with its counter, and each under a title of its own", () => {
  const titles = (labels: Record<string, string>) => offeredWith([{ labels }]).map(({ title }) => title);
  expect(titles({})).toEqual(["CPU", "Memory", "Disk", "Load", "Heap"]);
  expect(titles({ pack: "redis" })).toContain("Redis: Hits and misses (misses)");
  expect(new Set(MEASURES.map(({ title }) => title)).size).toBe(MEASURES.length);
});
