import { useQuery } from "@tanstack/react-query";
import { marks } from "../../../api/marks";
import { QueryGraph } from "../../../components/graph/QueryGraph";
import { Section } from "../../../components/parts";
import { markFrom } from "../../../lib/graphs/marks";
import { absolute } from "../../../lib/graphs/range";
import { plural } from "../../../lib/graphs/value";
import { latest, NAMED } from "../../../lib/promql/measures";
import { quoted } from "../../../lib/promql/quote";
import { comparedIn, selectorsIn, within } from "../../../lib/triggers/form/expression";
import type { Run } from "../Runs";

/** So much time before and after the run shows what is usual. */
const MARGIN_MS = 120_000;

interface Props {
  run: Run;
  cluster: string;
  check: { expr: string; node: string } | undefined;
}

/** What a failed check has measured, or else the CPU, with the alerts of the cluster around the time of a run. */
export default function RunGraph({ run: { id, created, finished }, cluster, check }: Props) {
  const begin = Date.parse(created);
  const end = finished ? Date.parse(finished) : Number.POSITIVE_INFINITY;
  const isOver = end + MARGIN_MS < Date.now();
  const around = absolute(begin - MARGIN_MS, (isOver ? end : begin) + MARGIN_MS);
  const range = isOver ? around : { ...around, to: "now" };
  const refresh = isOver ? false : 10_000;
  const { data, error } = useQuery({ ...marks({ cluster, type: "firing" }, range), refetchInterval: refresh });
  const firings = data?.items.map(markFrom) ?? [];
  const graph = check ? ofCheck(check.expr, check.node) : ofCpu(cluster);
  const mark = (at: number, what: string) => ({ id: at, at, to: `/runs/${id}`, title: what, tone: "busy" as const });
  return (
    <Section title={graph.title}>
      <div className="card pad">
        <QueryGraph
          {...graph}
          range={range}
          refresh={refresh}
          marks={[mark(begin, "The run began"), ...(finished ? [mark(end, "The run ended")] : []), ...firings]}
          height={140}
        />
        {error && <p className="plot-note">The alerts could not be read: {error.message}</p>}
        {data && (
          <p className="quiet small">
            {firings.length > 0
              ? `Marked in red: ${data.next ? "the newest " : ""}${plural(firings.length, "firing")}.`
              : "No trigger fired in this time."}
          </p>
        )}
      </div>
    </Section>
  );
}

function ofCpu(cluster: string) {
  const busy = latest(NAMED.cpu, `cluster=${quoted(cluster)}`, "$__rate_interval");
  const queries = [
    { expr: `avg(${busy})`, legend: "average" },
    { expr: `max(${busy})`, legend: "highest host" },
  ];
  return { title: `CPU and alerts of ${cluster} around the run`, queries, unit: "%", min: 0 };
}

function ofCheck(expr: string, node: string) {
  const parts = comparedIn(expr);
  const measured = parts ? [parts.measured] : selectorsIn(expr);
  return {
    title: `${measured.join(", ")} on ${node} around the run`,
    queries: measured.map((one) => ({ expr: within(one, `node=${quoted(node)}`) })),
    thresholds: parts ? [{ value: parts.threshold, label: `passes ${parts.op} ${parts.threshold}` }] : [],
    showsThresholds: true,
  };
}
