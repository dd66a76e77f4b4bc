import { useQueries } from "@tanstack/react-query";
import { instantQuery } from "../../api/promql";
import { Meter } from "../../components/parts";
import type { Column } from "../../components/Table";
import type { Host } from "../../lib/fleet/nodes";
import { USAGES } from "../../lib/fleet/usage";
import { matcher } from "../../lib/promql/quote";
import "./usage.css";

/** The columns CPU, Memory and Disk (the fullest one), with one query for each however many hosts there are. */
export function useUsageColumns(cluster: string | undefined) {
  const hosts = cluster ? matcher("cluster", [cluster]) : 'node!=""';
  const results = useQueries({
    queries: USAGES.map(({ expression }) => instantQuery(expression(hosts), { refresh: 30_000 })),
  });
  const columns = USAGES.map(({ title }, at): Column<Host> => {
    const { data, isError, isPending } = results[at] ?? {};
    const values = new Map(data?.series.map(({ labels, points }) => [labels["node"], points.at(-1)?.[1]]));
    const percentOf = ({ node, stand }: Host) => {
      // An old value would pass for a present one.
      const value = isError || stand?.state === "unreachable" ? undefined : values.get(node.name);
      return Number.isFinite(value) ? (value ?? undefined) : undefined;
    };
    const cell = (host: Host) => {
      const percent = percentOf(host);
      return percent === undefined ? (
        <span className="quiet">{isPending ? "…" : "–"}</span>
      ) : (
        <span className="usage">
          <span>{Math.round(percent)} %</span>
          <Meter
            label={title}
            part={percent / 100}
            tone={percent >= 90 ? "firing" : percent >= 80 ? "pending" : "idle"}
          />
        </span>
      );
    };
    return { title, number: true, tight: true, downFirst: true, sort: percentOf, cell };
  });
  return { columns, error: results.find(({ error }) => error)?.error };
}
