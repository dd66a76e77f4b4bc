import { QueryGraph } from "../../../components/graph/QueryGraph";
import { Section } from "../../../components/parts";
import { cpuOfMany } from "../../../lib/dashboards/builtIn/linux";
import { absolute } from "../../../lib/graphs/range";
import { quoted } from "../../../lib/promql/quote";
import type { Run } from "../Runs";

/** So much time before and after the run shows what is usual. */
const MARGIN_MS = 120_000;

/** The CPU of a cluster around the time of a run. */
export default function Cpu({ run: { id, created, finished }, cluster }: { run: Run; cluster: string }) {
  const begin = Date.parse(created);
  const end = finished ? Date.parse(finished) : Number.POSITIVE_INFINITY;
  const isOver = end + MARGIN_MS < Date.now();
  const range = absolute(begin - MARGIN_MS, (isOver ? end : begin) + MARGIN_MS);
  const busy = cpuOfMany(`cluster=${quoted(cluster)}`, "$__rate_interval", "cluster, node");
  const title = `CPU of ${cluster} during the run`;
  const mark = (at: number, what: string) => ({ id: at, at, to: `/runs/${id}`, title: what, tone: "busy" as const });
  return (
    <Section title={title}>
      <div className="card pad">
        <QueryGraph
          title={title}
          queries={[
            { expr: `avg(${busy})`, legend: "average" },
            { expr: `max(${busy})`, legend: "highest host" },
          ]}
          range={isOver ? range : { ...range, to: "now" }}
          refresh={isOver ? false : 10_000}
          marks={[mark(begin, "The run began"), ...(finished ? [mark(end, "The run ended")] : [])]}
          unit="%"
          min={0}
          height={140}
        />
      </div>
    </Section>
  );
}
