import { Link } from "react-router";
import { type Column, Table } from "../../components/Table";
import { type Range, searchOf } from "../../lib/graphs/range";
import { countText, valueText } from "../../lib/graphs/value";

const ROWS_MAX = 200;
const TITLES = { last: "Last", avg: "Average", min: "Min", max: "Max" };

type Figure = keyof typeof TITLES;
type Row = { label: string; host?: string | undefined } & Partial<Record<Figure, number | undefined>>;

interface Props<T> {
  label: string;
  rows: T[];
  unit: string | undefined;
  range: Range;
  figures?: Figure[];
  more?: Column<T>[];
}

/** Series with their figures. That of a host leads to its page, in the same range. */
export function SeriesTable<T extends Row>({
  label,
  rows,
  unit,
  range,
  figures = ["last", "avg", "min", "max"],
  more = [],
}: Props<T>) {
  const name = ({ host, label: text }: T) =>
    host ? <Link to={`/hosts/${encodeURIComponent(host)}?${searchOf(range)}`}>{text}</Link> : text;
  const numbers = figures.map<Column<T>>((figure) => ({
    title: TITLES[figure],
    number: true,
    downFirst: true,
    minor: figure === "min",
    sort: (row) => row[figure],
    cell: (row) => valueText(row[figure], unit),
  }));
  return (
    <>
      <Table
        label={label}
        items={rows}
        limit={ROWS_MAX}
        id={(row) => row.label}
        columns={[{ title: "Series", sort: (row) => row.label, cell: name }, ...numbers, ...more]}
      />
      {rows.length > ROWS_MAX && (
        <p className="quiet small">
          The first {ROWS_MAX} of {countText(rows.length)} series. A click on a title sorts all of them.
        </p>
      )}
    </>
  );
}
