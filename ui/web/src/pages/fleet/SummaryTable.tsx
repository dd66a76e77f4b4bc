import { useQuery } from "@tanstack/react-query";
import { api, must } from "../../api/client";
import { usePrefs } from "../../app/prefs";
import { usePeriod } from "../../components/hooks/usePeriod";
import { Loaded, When, Words } from "../../components/parts";
import { RangePicker } from "../../components/RangePicker";
import type { Column } from "../../components/Table";
import type { Host } from "../../lib/fleet/nodes";
import {
  inOrderOf,
  removedHosts,
  type Summary,
  type SummaryColumn,
  type SummaryRow,
  summaryCsv,
  summaryFile,
  valueIn,
} from "../../lib/fleet/summary";
import { HostTable, type HostTableProps } from "./HostTable";

const REFRESH_MS = 60_000;

interface Props extends HostTableProps {
  sets: string[];
  cluster: string | undefined;
  /** Whether a host fits the filters. */
  isShown: (host: Host) => boolean;
}

/** The hosts with the columns that the peer computes. */
export function SummaryTable({ sets, cluster, isShown, shown, ...table }: Props) {
  const { zone } = usePrefs();
  const period = usePeriod("-30d");
  const hasPeriod = sets.includes("availability");
  const asked = { columns: sets.join(), cluster, ...(hasPeriod && period.asked) };
  const query = useQuery({
    queryKey: ["node-summary", asked],
    queryFn: ({ signal }) => must(api.GET("/api/v1/node-summary", { params: { query: asked as never }, signal })),
    refetchInterval: REFRESH_MS,
  });
  return (
    <>
      {hasPeriod && (
        <div className="row">
          <RangePicker {...period.picker} />
          {query.data && (
            <span className="quiet small">
              <When at={query.data.from} as="moment" /> – <When at={query.data.to} as="moment" />
            </span>
          )}
        </div>
      )}
      {query.data?.notes.map((note) => (
        <p key={note} className="quiet small">
          <Words text={note} />
        </p>
      ))}
      <Loaded query={query} lines={6}>
        {(summary) => (
          <HostTable
            {...table}
            shown={inOrderOf(summary, [...shown, ...removedHosts(summary).filter(isShown)])}
            further={{ ...furtherOf(summary), file: summaryFile(sets, summary, zone) }}
          />
        )}
      </Loaded>
    </>
  );
}

function furtherOf({ columns, rows }: Summary) {
  const byName = new Map(rows.map((row) => [row.node, row]));
  const rowOf = ({ node }: Host) => byName.get(node.name);
  return {
    columns: columns.map(
      (column, at): Column<Host> => ({
        title: column.title,
        number: Boolean(column.unit),
        minor: at > 1,
        downFirst: column.descending,
        sort: (host) => valueIn(rowOf(host), column),
        cell: (host) => <Cell row={rowOf(host)} column={column} />,
      }),
    ),
    csv: (hosts: readonly Host[]) =>
      summaryCsv(
        columns,
        hosts.flatMap((host) => rowOf(host) ?? []),
      ),
  };
}

function Cell({ row, column }: { row: SummaryRow | undefined; column: SummaryColumn }) {
  const cell = row?.cells[column.name];
  const hasValue = Boolean(cell?.text) && valueIn(row, column) !== undefined;
  return (
    <>
      <span className={hasValue ? "summary-value" : "summary-value quiet"}>{cell?.text || "–"}</span>
      {cell?.note && (
        <div className="desc summary-note">
          <Words text={cell.note} />
        </div>
      )}
    </>
  );
}
