import { useQuery } from "@tanstack/react-query";
import { marks } from "../../../api/marks";
import { QueryGraph } from "../../../components/graph/QueryGraph";
import { Section } from "../../../components/parts";
import { markFrom } from "../../../lib/graphs/marks";
import { absolute } from "../../../lib/graphs/range";
import { plural } from "../../../lib/graphs/value";
import { latest, NAMED } from "../../../lib/promql/measures";
import { quoted } from "../../../lib/promql/quote";
import type { Run } from "../Runs";

/** So much time before and after the run shows what is usual. */
const MARGIN_MS = 120_000;

/** The CPU and the alerts of a cluster around the time of a run. */
export default function Cpu({ run: { id, created, finished }, cluster }: { run: Run; cluster: string }) {
  const begin = Date.parse(created);
  const end = finished ? Date.parse(finished) : Number.POSITIVE_INFINITY;
  const isOver = end + MARGIN_MS < Date.now();
  const around = absolute(begin - MARGIN_MS, (isOver ? end : begin) + MARGIN_MS);
  const range = isOver ? around : { ...around, to: "now" };
  const refresh = isOver ? false : 10_000;
  const { data, error } = useQuery({ ...marks({ cluster, type: "firing" }, range), refetchInterval: refresh });
  const firings = data?.items.map(markFrom) ?? [];
  const busy = latest(NAMED.cpu, `cluster=${quoted(cluster)}`, "$__rate_interval");
  const title = `CPU and alerts of ${cluster} around the run`;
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
          range={range}
          refresh={refresh}
          marks={[mark(begin, "The run began"), ...(finished ? [mark(end, "The run ended")] : []), ...firings]}
          unit="%"
          min={0}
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
