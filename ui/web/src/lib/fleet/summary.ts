/** The table in which the peer sums up each host. */

import type { Schemas } from "../../api/client";
import type { Key } from "../sort";
import { type CsvCell, tableCsv } from "../tableCsv";
import { inputText, type Zone } from "../time";
import type { Host } from "./nodes";

export type Summary = Schemas["NodeSummary"];
export type SummaryColumn = Schemas["SummaryColumn"];
export type SummaryRow = Schemas["SummaryRow"];

/** What a cell is sorted by. A word in a column of numbers, such as `unknown`, is no value. */
export function valueIn(row: SummaryRow | undefined, { name, unit }: SummaryColumn): Key {
  return unit ? row?.cells[name]?.number : row?.cells[name]?.text;
}

/** The hosts that exist only as rows. One that has moved to another cluster is among them if only its old cluster was asked for. */
export function removedHosts({ rows }: Summary): Host[] {
  return rows
    .filter(({ removed }) => removed)
    .map(({ node, cluster, labels }) => ({
      node: { name: node, cluster, labels, hostname: "" },
      stand: undefined,
      health: { states: ["former"], why: "removed, or moved to another cluster" },
    }));
}

/** The peer's order decides among hosts whose cells are equal, such as disks that are not filling. */
export function inOrderOf({ rows }: Summary, hosts: readonly Host[]): Host[] {
  const places = new Map(rows.map(({ node }, at) => [node, at]));
  const placeOf = ({ node }: Host) => places.get(node.name) ?? rows.length;
  return hosts.toSorted((one, other) => placeOf(one) - placeOf(other));
}

/** Such as `hosts-availability-2026-12-01-to-2026-12-31.csv`. Only availability has a period; other columns are of one day. */
export function summaryFile(sets: readonly string[], { from, to }: Pick<Summary, "from" | "to">, zone: Zone): string {
  const dayOf = (at: number) => inputText(at, zone).slice(0, 10);
  const last = dayOf(Date.parse(to) - 1);
  const days = sets.includes("availability") ? `${dayOf(Date.parse(from))}-to-${last}` : last;
  return `hosts-${sets.join("-")}-${days}.csv`;
}

/** These rows, with the columns of `rscaler top --columns … --csv`. */
export function summaryCsv(columns: readonly SummaryColumn[], rows: readonly SummaryRow[]): string {
  const titles = columns.map(({ name, unit }) =>
    ["percent", "seconds", "bytes"].includes(unit ?? "") ? `${name} (${unit})` : name,
  );
  const cellsOf = (row: SummaryRow): CsvCell[] => {
    const notes = [row.removed && `removed ${row.removed}`, ...Object.values(row.cells).map(({ note }) => note)];
    const own = columns.map((column) => valueIn(row, column) ?? row.cells[column.name]?.text);
    return [row.node, row.cluster, ...own, notes.filter(Boolean).join("; ")];
  };
  return tableCsv(["name", "cluster", ...titles, "notes"], rows.map(cellsOf));
}
