import { expect, test } from "vitest";
import { sorted } from "../sort";
import { removedHosts, type SummaryRow, summaryCsv, summaryFile, valueIn } from "./summary";

const KERNEL = { name: "kernel", title: "Kernel", descending: false };
const DOWN = { name: "down", title: "Down", unit: "seconds", descending: true };

function row(node: string, cells: SummaryRow["cells"]): SummaryRow {
  return { node, cluster: "web", labels: {}, cells };
}

test("kernels are sorted as versions, and unknown ones come last", () => {
  const kernels = ["4.18.0-553.el8", "5.4.0-9-generic", "5.4.0-100-generic", "5.15.0", "6.1.0-9-amd64", "6.12.1", ""];
  const rows = kernels.toReversed().map((text) => row(text, { kernel: { text } }));
  expect(sorted(rows, (one) => valueIn(one, KERNEL), false).map(({ node }) => node)).toEqual(kernels);
});

test("a host that may have moved is not called removed", () => {
  const rows = [row("here", {}), { ...row("gone", {}), removed: "2026-01-01T00:00:00Z" }];
  expect(removedHosts({ rows } as never)).toMatchObject([{ node: { name: "gone" }, health: { states: ["former"] } }]);
});

test("a file has numbers in their units, and says why a value is missing", () => {
  const rows = [
    row("007", { kernel: { text: "6.10" }, down: { number: 90, text: "1m 30s" } }),
    row("web01", { down: { text: "unknown", note: "not measured" } }),
  ];
  expect(summaryCsv([KERNEL, DOWN], rows).trim().split("\r\n")).toEqual([
    "name,cluster,kernel,down (seconds),notes",
    "'007,web,'6.10,90,",
    "web01,web,,unknown,not measured",
  ]);
});

test("a file is named after its columns and days", () => {
  const month = { from: "2026-12-01T00:00:00Z", to: "2027-01-01T00:00:00Z" };
  expect(summaryFile(["availability"], month, "utc")).toBe("hosts-availability-2026-12-01-to-2026-12-31.csv");
  expect(summaryFile(["disks", "system"], month, "utc")).toBe("hosts-disks-system-2026-12-31.csv");
});
