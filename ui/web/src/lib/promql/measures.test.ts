import { expect, it } from "vitest";
import { cluster } from "../dashboards/builtIn/cluster";
import { CPU } from "./measures";

const panels = (cluster.rows ?? []).flatMap((row) => row.panels ?? []);
const exprs = panels.flatMap(({ queries }) => queries ?? []).map(({ expr }) => expr);
const busy = [CPU.expression('cluster="web"'), ...exprs.filter((expr) => expr.includes("irate"))];

it("counts the CPU only of hosts that are still read", () => {
  expect(busy).toHaveLength(5);
  // A range still holds the samples of a removed host. A selector without a range does not.
  expect(busy.filter((expr) => !/and on \([^)]*node\) node_\w+\{[^}]*\}, 0\)/.test(expr))).toEqual([]);
});

// The values are tested against a peer, in e2e/known-fleet.spec.ts.
it("divides idle time by the time that the host has counted, and reads all modes of one processor only", () => {
  const divisor = /\/ \(sum .*irate\(node_cpu_seconds_total\{cluster="[^"]*", cpu="0"\}/;
  expect(busy.filter((expr) => !divisor.test(expr))).toEqual([]);
});
