import { formatWith, mappedText, readingColor, readingText } from "../../../lib/dashboards/readings";
import { columnsOf, groupedRows, type TableRow, tableOf } from "../../../lib/dashboards/table";
import type { Panel, TableColumn } from "../../../lib/dashboards/types";
import { countText } from "../../../lib/graphs/value";
import { sorted } from "../../../lib/sort";
import type { Zone } from "../../../lib/time";
import { Meter } from "../../parts";
import { type Column, Table } from "../../Table";
import { HostLink, tint } from "./figures";
import type { ReadingsProps } from "./props";

const ROWS_MAX = 200;
/** A coloured column in one of these units has a bar, which is full at this value. */
const WHOLES: Partial<Record<string, number>> = { "%": 100, ratio: 1 };

/** A column for each label, and one for the values of each query. */
export function ValueTable({ panel, readings, zone }: ReadingsProps) {
  const { labels, rows: joined } = tableOf(readings, panel.join);
  const rows = groupedRows(joined, panel);
  const shown = columnsOf(labels, panel);
  const columns = shown.map((one) => ({ title: one.name, ...(one.query ? ofValues(one, panel, zone) : ofLabel(one)) }));
  const sorting = shown.findIndex(({ sort }) => sort);
  const keyOf = columns[sorting]?.sort;
  const items = keyOf ? sorted(rows, keyOf, shown[sorting]?.sort === "descending") : rows;
  return (
    <>
      {rows.length > ROWS_MAX && (
        <p className="board-note">
          {ROWS_MAX} of {countText(rows.length)} rows. A click on a column sorts all of them.
        </p>
      )}
      <Table label={panel.title || "Values"} items={items} id={({ key }) => key} columns={columns} limit={ROWS_MAX} />
    </>
  );
}

function ofLabel({ label = "", mappings }: TableColumn): Omit<Column<TableRow>, "title"> {
  return {
    sort: (row) => row.labels[label],
    cell: ({ labels: { [label]: value = "" } }) => {
      if (label === "node" && value) {
        return <HostLink name={value} />;
      }
      const { text, color } = mappedText(value, { mappings });
      return color ? (
        <span className="board-value" style={tint(color)}>
          {text}
        </span>
      ) : (
        text
      );
    },
  };
}

function ofValues(column: TableColumn, panel: Panel, zone: Zone): Omit<Column<TableRow>, "title"> {
  const query = (column.query ?? 1) - 1;
  const hasColors = Boolean(column.thresholds || column.mappings);
  return {
    number: true,
    sort: ({ cells }) => cells[query]?.value,
    cell: ({ cells }) => {
      const { value = null, color, format: ofSeries = panel } = cells[query] ?? {};
      const format = formatWith(ofSeries, column);
      const whole = column.thresholds && WHOLES[format.unit ?? ""];
      return (
        <span className="board-value" style={tint(hasColors ? readingColor(value, format) : color)}>
          {readingText(value, format, zone)}
          {whole && value !== null && <Meter label={column.name ?? ""} part={value / whole} />}
        </span>
      );
    },
  };
}
