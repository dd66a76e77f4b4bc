import { expect, it } from "vitest";
import type { Variable } from "../dashboards/types";
import { ALL, resolveVariables } from "../dashboards/variables";
import { markScope } from "./markScope";

function scopeOf(variables: Variable[], chosen: Record<string, string[]>, cluster?: string) {
  const resolved = resolveVariables(
    variables,
    (name) => chosen[name] ?? [],
    () => ["a", "b"],
  );
  return markScope(resolved, cluster, []);
}

it("limits marks to the hosts and clusters that the variables name", () => {
  const variables = [
    { name: "c", label: "cluster" },
    { name: "h", label: "node", multi: true, all: true },
  ];
  expect(scopeOf(variables, { c: ["web"], h: ["web01", "web02"] })).toEqual({ cluster: "web", node: "web01,web02" });
  expect(scopeOf(variables, { c: ["web"], h: [ALL] })).toEqual({ cluster: "web" });
  expect(scopeOf([{ name: "node", label: "instance" }], { node: ["10.0.0.1:9100"] })).toEqual({ node: "10.0.0.1" });
  expect(scopeOf([{ name: "disk", label: "device" }], {}, "db")).toEqual({ cluster: "db" });
});

it("otherwise limits them to the clusters or hosts of the series that are drawn", () => {
  const none = { states: [], bindings: new Map(), lookups: [] };
  const drawn = [[], [{}], [{ cluster: "db" }], [{}, { cluster: "db", node: "a" }], [{ node: "b" }, { node: "a" }]];
  const scopes = drawn.map((places) => markScope(none, undefined, places as Record<string, string>[]));
  expect(scopes).toEqual([null, null, { cluster: "db" }, { node: "a", host: "a" }, { node: "a,b" }]);
  expect(markScope(none, "db", [{ node: "b" }, { node: "a" }])).toEqual({ cluster: "db", node: "a,b" });
});

it("asks for no marks while the host is not known", () => {
  const loading = resolveVariables(
    [{ name: "node", label: "node" }],
    () => [],
    () => undefined,
  );
  expect(markScope(loading, undefined, [{}])).toBeNull();
});
