import { Button } from "@mantine/core";
import { lazy, Suspense, useState } from "react";
import type { Schemas } from "../../api/client";
import { useMay } from "../../api/rights";
import { sayProblem } from "../../app/toast";
import { useFilter } from "../../components/hooks/useQueryString";
import { useWindows } from "../../components/mutes/useWindows";
import { download, Empty } from "../../components/parts";
import { type Column, Table } from "../../components/Table";
import { byCluster } from "../../lib/fleet/groups";
import type { Host } from "../../lib/fleet/nodes";
import { countText } from "../../lib/graphs/value";
import { sorted } from "../../lib/sort";
import { ClusterHead } from "./ClusterHead";
import { CLUSTER_COLUMN, hostColumns } from "./columns";
import { useDetailColumns, useUsageColumns } from "./usage";

const Ticked = lazy(async () => ({ default: (await import("./Ticked")).Ticked }));

const ROWS = 60;

export interface HostTableProps {
  all: Host[];
  /** Those that fit the filters. */
  shown: Host[];
  clusters: Schemas["Cluster"][];
  /** Columns in place of the usage. The first one sorts the hosts, unless the address names another. */
  further?: { columns: Column<Host>[]; file: string; csv: (hosts: readonly Host[]) => string };
}

/**
 * The hosts by cluster, or in one list if a column sorts them. Ticks outlast a change of the filters, so that hosts can be gathered by
 * several searches.
 */
export function HostTable({ all, shown, clusters, further }: HostTableProps) {
  const { filter, set } = useFilter(["cluster", "sort"], true);
  const { cluster, sort } = filter;
  const usage = useUsageColumns(cluster, shown, !further);
  const windows = useWindows();
  const mayAct = useMay("operator", "somewhere");
  const [limit, setLimit] = useState(ROWS);
  const [selected, onSelect] = useState(new Set<string>());
  const tickedOf = (hosts: Host[]) => hosts.map(({ node }) => node).filter(({ name }) => selected.has(name));
  const ticked = tickedOf(all);
  const { first, last } = hostColumns((label) => set("filter", label), windows);
  const sortable = [...first, ...(further?.columns ?? [...usage.columns, ...last]), CLUSTER_COLUMN];
  const named = sortable.find(({ title }) => title === sort?.replace(/^-/, ""));
  const sorting = named ?? further?.columns[0];
  const order = sorting
    ? { title: sorting.title, isDown: Boolean(named ? sort?.startsWith("-") : sorting.downFirst) }
    : null;
  const by = sorting?.sort;
  const items = by ? sorted(shown, by, order?.isDown ?? false) : shown;
  const groups = by ? [] : byCluster(clusters, shown, limit);
  const drawn = by ? items.slice(0, limit) : groups.flatMap(({ hosts }) => hosts);
  // These two ask only about the hosts that are drawn, so they can't sort.
  const { trend, busiest } = useDetailColumns(further ? [] : drawn);
  const columns = [
    ...first,
    ...(further?.columns ?? [...usage.columns.toSpliced(1, 0, trend), busiest, ...last]),
    ...(by ? [CLUSTER_COLUMN] : []),
  ];
  const save = async () => download(further?.file ?? "hosts.csv", await (further ?? usage).csv(items), "text/csv");
  const sections = groups.map(({ cluster, hosts, more }) => {
    const size = all.filter(({ node }) => node.cluster === cluster.name).length;
    return { key: cluster.name, head: <ClusterHead cluster={cluster} size={size} more={more} />, items: hosts };
  });
  return (
    <>
      {!further && usage.error && <p className="quiet">CPU, memory or disk cannot be shown: {usage.error.message}</p>}
      {clusters.length === 0 && shown.length === 0 ? (
        <Empty title="No host matches." />
      ) : (
        <Table
          label="Hosts"
          items={items}
          id={({ node }) => node.name}
          columns={columns}
          limit={limit}
          order={order}
          onOrder={({ title, isDown }) => set("sort", isDown ? `-${title}` : title)}
          {...(by ? {} : { sections })}
          {...(mayAct ? { selected, onSelect } : {})}
        />
      )}
      {shown.length > 0 && (
        <p className="row">
          {by && !further && <Button onClick={() => set("sort", null)}>Group by cluster</Button>}
          {shown.length > drawn.length && (
            <>
              <Button onClick={() => setLimit(limit + 3 * ROWS)}>Show more</Button>
              <span className="quiet small">
                {countText(drawn.length)} of {countText(shown.length)}
              </span>
            </>
          )}
          <Button className="push" onClick={() => void save().catch(sayProblem)}>
            Download CSV
          </Button>
        </p>
      )}
      {ticked.length > 0 && (
        <Suspense>
          <Ticked nodes={ticked} hidden={ticked.length - tickedOf(shown).length} onClear={() => onSelect(new Set())} />
        </Suspense>
      )}
    </>
  );
}
