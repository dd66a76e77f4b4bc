import { expect, it } from "vitest";
import { cluster } from "../dashboards/builtIn/cluster";
import { cpuNow } from "./usage";

it("counts the CPU only of hosts that are still read", () => {
  const panels = (cluster.rows ?? []).flatMap((row) => row.panels ?? []);
  const exprs = panels.flatMap(({ queries }) => queries ?? []).map(({ expr }) => expr);
  const busy = [cpuNow('cluster="web"'), ...exprs.filter((expr) => expr.includes("irate"))];
  expect(busy).toHaveLength(5);
  // A range still holds the samples of a removed host. A selector without a range does not.
  expect(busy.filter((expr) => !/and on \([^)]*node\) node_\w+\{[^}]*\}(?!\[)/.test(expr))).toEqual([]);
});
