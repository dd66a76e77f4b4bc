import { readingText, type TableRow, tableOf } from "../../../lib/dashboards/readings";
import { countText } from "../../../lib/graphs/value";
import { type Column, Table } from "../../Table";
import { HostLink, tint } from "./figures";
import type { ReadingsProps } from "./props";

const ROWS_MAX = 200;

/** A column for each label, and one for the values of each query. */
export function ValueTable({ panel, readings }: ReadingsProps) {
  const { labels, rows } = tableOf(readings);
  const columns = labels.map<Column<TableRow>>((label) => ({
    title: label,
    sort: (row) => row.labels[label],
    cell: ({ labels: { [label]: value } }) => (label === "node" && value ? <HostLink name={value} /> : value),
  }));
  for (const [query, { legend }] of (panel.queries ?? []).entries()) {
    const title = legend && !legend.includes("{{") ? legend : "Value";
    columns.push({
      title: columns.some((one) => one.title === title) ? `${title} ${query + 1}` : title,
      number: true,
      downFirst: true,
      sort: ({ cells }) => cells[query]?.value,
      cell: ({ cells }) => (
        <span className="board-value" style={tint(cells[query]?.color)}>
          {readingText(cells[query]?.value ?? null, panel)}
        </span>
      ),
    });
  }
  return (
    <>
      {rows.length > ROWS_MAX && (
        <p className="board-note">
          {ROWS_MAX} of {countText(rows.length)} rows. A click on a column sorts all of them.
        </p>
      )}
      <Table label={panel.title || "Values"} items={rows} id={({ key }) => key} columns={columns} limit={ROWS_MAX} />
    </>
  );
}
