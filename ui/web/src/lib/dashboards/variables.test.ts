import { expect, it } from "vitest";
import { expandPanel } from "./expand";
import type { Panel, Variable } from "./types";
import { ALL, dependentsOf, optionsIn, resolveVariables, withoutOverlap } from "./variables";

const CHAIN: Variable[] = [
  { name: "node", label: "node", of: 'up{cluster="$cluster"}' },
  { name: "cluster", label: "cluster" },
];
const NODE = { name: "node", label: "node" };
const PANEL: Panel = { type: "graph", queries: [{ expr: 'up{node=~"$node"}' }] };

function resolved(variables: Variable[], answers: Record<string, string[] | Error>, address = "") {
  return resolveVariables(
    variables,
    (name) => new URLSearchParams(address).getAll(name),
    ({ label }) => answers[label],
  );
}

it("reads the options of a variable after those that it depends on, in whatever order they are written", () => {
  expect(resolved(CHAIN, {}).lookups).toEqual([{ label: "cluster", selector: "" }]);
  const half = resolved(CHAIN, { cluster: ["web"] });
  expect(half.lookups[1]).toEqual({ label: "node", selector: 'up{cluster="web"}' });
  expect(expandPanel(PANEL, half).isReady).toBe(false);
  expect(resolved(CHAIN, { cluster: ["web"], node: ["w10", "w9"] }).bindings.get("node")?.values).toEqual(["w9"]);
});

it("keeps a value of the address that is no option, but not such a default", () => {
  const variables = [{ ...NODE, default: ["gone"] }];
  expect(resolved(variables, { node: ["a"] }, "node=gone").states[0]?.chosen).toEqual(["gone"]);
  expect(resolved(variables, { node: ["a"] }).states[0]?.chosen).toEqual(["a"]);
});

it("lets a text box be emptied although it has a default", () => {
  expect(resolved([{ name: "text", default: ["a"] }], {}, "text=").states[0]?.chosen).toEqual([""]);
});

it("filters options by a pattern, and takes its group", () => {
  const { states } = resolved([{ ...NODE, pattern: "(?i)^(W.*):" }], { node: ["w1:80", "w1:81", "db:80"] });
  expect(states[0]?.options).toEqual(["w1"]);
});

it("tells a panel why its variable has no value", () => {
  expect(expandPanel(PANEL, resolved(CHAIN, { cluster: new Error("too slow") })).problem).toBe("too slow");
  const circle = [
    { ...NODE, of: "$other" },
    { name: "other", label: "other", of: "$node" },
  ];
  expect(expandPanel(PANEL, resolved(circle, {})).problem).toBe("node depends on itself.");
});

it("offers all values of a variable that names itself in its selector", () => {
  const { lookups, bindings } = resolved([{ ...NODE, of: 'up{node=~"$node"}' }], { node: ["a"] });
  expect(lookups).toEqual([{ label: "node", selector: 'up{node=~".*"}' }]);
  expect(bindings.get("node")?.values).toEqual(["a"]);
});

it("says what to do if All is too long for a query", () => {
  const node = Array.from({ length: 10_000 }, (_, index) => `web-${index}.example.com`);
  expect(expandPanel(PANEL, resolved([{ ...NODE, all: true }], { node })).problem).toContain("too many values");
  const { panel } = expandPanel(PANEL, resolved([{ ...NODE, all: true, all_value: ".*" }], { node }));
  expect(panel.queries).toEqual([{ expr: 'up{node=~".*"}' }]);
});

it("finds dependents through other variables", () => {
  expect(dependentsOf("cluster", [{ name: "disk", of: "$node" }, ...CHAIN])).toEqual(["node", "disk"]);
});

it("chooses either All or single values", () => {
  expect([withoutOverlap(["a", ALL]), withoutOverlap([ALL, "a"])]).toEqual([[ALL], ["a"]]);
});

it("offers a label of the results of a query, or what a pattern finds in their lines", () => {
  const series = [{ labels: { __name__: "up", job: "db", instance: "a:1" }, points: [[1000, 7] as [number, number]] }];
  expect([optionsIn(series, "job"), optionsIn(series, "zone")]).toEqual([["db"], []]);
  const variables = [
    { name: "where", query: 'up{job="$job"}', pattern: 'instance="([^"]+)",.*} 7 1000$' },
    { name: "job", default: ["db"] },
  ];
  const { states, lookups } = resolved(variables, { "": optionsIn(series, "") });
  expect([lookups[0]?.query, states[0]?.chosen]).toEqual(['up{job="db"}', ["a:1"]]);
});
