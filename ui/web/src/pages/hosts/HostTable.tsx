import { Button } from "@mantine/core";
import { useState } from "react";
import { useMay } from "../../api/rights";
import { useFilter } from "../../components/hooks/useQueryString";
import { useWindows } from "../../components/mutes/useWindows";
import { Empty } from "../../components/parts";
import { Table } from "../../components/Table";
import type { Host } from "../../lib/fleet/nodes";
import { countText } from "../../lib/graphs/value";
import { hostColumns } from "./columns";
import { Ticked } from "./Ticked";
import { useUsageColumns } from "./usage";

const ROWS = 100;

/** The hosts that fit the filters. Ticks outlast a change of the filters, so that hosts can be gathered by several searches. */
export function HostTable({ all, shown }: { all: Host[]; shown: Host[] }) {
  const { filter, set } = useFilter(["cluster", "sort"], true);
  const { cluster, sort } = filter;
  const usage = useUsageColumns(cluster);
  const windows = useWindows();
  const mayAct = useMay("operator", "somewhere");
  const [limit, setLimit] = useState(ROWS);
  const [selected, onSelect] = useState(new Set<string>());
  const tickedOf = (hosts: Host[]) => hosts.map(({ node }) => node.name).filter((name) => selected.has(name));
  const ticked = tickedOf(all);
  return (
    <>
      {usage.error && <p className="quiet">CPU, memory or disk cannot be shown: {usage.error.message}</p>}
      {shown.length === 0 ? (
        <Empty title="No host matches." />
      ) : (
        <Table
          label="Hosts"
          items={shown}
          id={({ node }) => node.name}
          columns={hostColumns((label) => set("filter", label), windows, usage.columns)}
          limit={limit}
          order={sort ? { title: sort.replace(/^-/, ""), isDown: sort.startsWith("-") } : null}
          onOrder={({ title, isDown }) => set("sort", isDown ? `-${title}` : title)}
          {...(mayAct ? { selected, onSelect } : {})}
        />
      )}
      {shown.length > limit && (
        <p className="row">
          <Button onClick={() => setLimit(limit + 2 * ROWS)}>Show more</Button>
          <span className="quiet small">
            The first {countText(limit)} of {countText(shown.length)}
          </span>
        </p>
      )}
      {ticked.length > 0 && (
        <Ticked hosts={ticked} hidden={ticked.length - tickedOf(shown).length} onClear={() => onSelect(new Set())} />
      )}
    </>
  );
}
