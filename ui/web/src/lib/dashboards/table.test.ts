import { expect, it } from "vitest";
import type { Reading } from "./readings";
import { columnsOf, groupedRows, tableOf } from "./table";

function reading(query: number, value: number, labels: Record<string, string>): Reading {
  return { query, labels: { __name__: `m${query}`, ...labels }, name: "", value };
}

function values(readings: Reading[], join?: string[]) {
  return tableOf(readings, join).rows.map(({ cells }) => [cells[0]?.value, cells[1]?.value]);
}

it("joins queries by their labels, but keeps the metrics of one query apart", () => {
  const [a, b] = [{ node: "a" }, { node: "b" }];
  expect(values([reading(0, 1, a), reading(1, 2, a), reading(1, 3, b)])).toEqual([
    [1, 2],
    [undefined, 3],
  ]);
  expect(values([reading(0, 1, a), reading(0, 2, { ...a, __name__: "other" })])).toHaveLength(2);
});

it("repeats the value of a host in the row of each of its disks", () => {
  const disks = ["x", "y"].map((disk, at) => reading(1, at, { node: "a", disk }));
  expect(values([reading(0, 9, { node: "a" }), ...disks])).toEqual([
    [9, 0],
    [9, 1],
  ]);
});

it("joins series that differ in other labels only if the panel names the labels to join by", () => {
  const modes = [reading(0, 1, { node: "a", mode: "user" }), reading(1, 2, { node: "a", mode: "idle" })];
  expect(values(modes)).toHaveLength(2);
  expect(values(modes, ["node"])).toEqual([[1, 2]]);
});

it("names, orders and hides columns", () => {
  const queries = [{ expr: "a" }, { expr: "b" }, { expr: "c", legend: "Third" }];
  const names = (columns: object[]) =>
    columnsOf(["disk", "job", "zone"], { type: "table", queries, columns }).map(({ name }) => name);
  expect(names([])).toEqual(["disk", "job", "zone", "Value", "Value 2", "Third"]);
  const given = [
    { query: 2, name: "Free" },
    { pattern: "o", hidden: true },
    { label: "zone", name: "Zone" },
  ];
  expect(names(given)).toEqual(["disk", "Free", "Zone", "Value", "Third"]);
});

it("combines the rows of a group as their column says", () => {
  const sizes = ["a", "a", "b"].map((node, at) => reading(0, at + 1, { node, disk: `d${at}` }));
  const columns = [{ query: 1, reduce: "sum" as const }];
  const rows = groupedRows(tableOf(sizes).rows, {
    type: "table",
    queries: [{ expr: "a" }],
    columns,
    group_by: ["node"],
  });
  expect(rows.map(({ labels, cells }) => `${labels["node"]} ${cells[0]?.value}`)).toEqual(["a 3", "b 3"]);
});
