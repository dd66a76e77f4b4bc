import { useQueries, useQuery } from "@tanstack/react-query";
import { instantQuery, lastReading, rangeQuery } from "../../api/promql";
import { Meter, When } from "../../components/parts";
import type { Column } from "../../components/Table";
import { USAGES } from "../../lib/fleet/lastReading";
import type { Host } from "../../lib/fleet/nodes";
import { ALL_HOSTS, latest, NAMED } from "../../lib/promql/measures";
import { matcher } from "../../lib/promql/quote";
import { LAST_HOUR, Trend } from "./Trend";
import "./usage.css";

const REFRESH_MS = 15_000;
/** Only the first hosts of a longer list get their details. */
const DETAILED_MAX = 200;
/** Each silent host has queries of its own for its last reading, so only the first ones get it. */
const SILENT_MAX = 20;

/** The columns CPU, Memory and Disk (the fullest one), with one query for each however many hosts there are. */
export function useUsageColumns(cluster: string | undefined, shown: readonly Host[], enabled: boolean) {
  const hosts = cluster ? matcher("cluster", [cluster]) : ALL_HOSTS;
  const results = useQueries({
    queries: USAGES.map((one) => ({ ...instantQuery(latest(one, hosts), { refresh: REFRESH_MS }), enabled })),
  });
  const read = new Set(results.flatMap(({ data }) => data?.series.map(({ labels }) => labels["node"]) ?? []));
  const isKnown = results.every(({ isSuccess }) => isSuccess);
  const silent = shown
    .filter(({ node, stand }) => stand?.state === "unreachable" || (isKnown && !read.has(node.name)))
    .slice(0, SILENT_MAX);
  const columns = USAGES.map(({ title }, at): Column<Host> => {
    const { data, isError, isPending } = results[at] ?? {};
    const values = new Map(data?.series.map(({ labels, points }) => [labels["node"], points.at(-1)?.[1]]));
    const percentOf = ({ node, stand }: Host) => {
      // An old value would pass for a present one.
      const value = isError || stand?.state === "unreachable" ? undefined : values.get(node.name);
      return Number.isFinite(value) ? (value ?? undefined) : undefined;
    };
    const cell = (host: Host) => {
      if (silent.includes(host)) {
        return <LastUsage node={host.node.name} usage={at} />;
      }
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
  const csv = async (some: readonly Host[]) =>
    (await import("../../lib/tableCsv")).tableCsv(
      ["name", "cluster", "state", ...columns.map(({ title }) => `${title.toLowerCase()} (percent)`)],
      some.map((host) => [
        host.node.name,
        host.node.cluster,
        host.health.states[0],
        ...columns.map(({ sort }) => sort?.(host)),
      ]),
    );
  return { columns, csv, error: results.find(({ error }) => error)?.error };
}

/** One of `USAGES` at the last reading of a host, with its age. */
function LastUsage({ node, usage }: { node: string; usage: number }) {
  const { data, isPending } = useQuery(lastReading(node));
  const percent = data?.percents[usage];
  if (!data || percent === undefined) {
    return <span className="quiet">{isPending ? "…" : "–"}</span>;
  }
  return (
    <span className="quiet usage-last">
      {Math.round(percent)} % <When at={data.at} />
    </span>
  );
}

/** The columns with the CPU of the last hour and the busiest program. They cost more, so only the hosts that are `drawn` are asked about. */
export function useDetailColumns(drawn: readonly Host[]) {
  const names = drawn.slice(0, DETAILED_MAX).map(({ node }) => node.name);
  const hosts = matcher("node", names.toSorted());
  const enabled = names.length > 0;
  const hour = useQuery({
    ...rangeQuery(latest(NAMED.cpu, hosts), { range: LAST_HOUR, step: 60_000, refresh: 60_000 }),
    enabled,
  });
  const largest = `topk by (node) (1, node_program_cpu_cores{${hosts}})`;
  const programs = useQuery({ ...instantQuery(largest, { refresh: REFRESH_MS }), enabled });
  const seriesOf = ({ data, isError }: typeof hour, { node }: Host) =>
    isError ? undefined : data?.series.find(({ labels }) => labels["node"] === node.name);
  const trend: Column<Host> = {
    title: "Trend",
    minor: true,
    tight: true,
    cell: (host) => {
      const line = seriesOf(hour, host);
      return (
        line && <Trend title="CPU" points={line.points} extremes={line.extremes} to={hour.data?.to ?? 0} max={100} />
      );
    },
  };
  const busiest: Column<Host> = {
    title: "Busiest program",
    minor: true,
    tight: true,
    cell: (host) => host.stand?.state !== "unreachable" && seriesOf(programs, host)?.labels["program"],
  };
  return { trend, busiest };
}
