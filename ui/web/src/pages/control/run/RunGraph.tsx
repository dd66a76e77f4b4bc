import { useQuery } from "@tanstack/react-query";
import type { ComponentProps } from "react";
import { marks } from "../../../api/marks";
import { measures } from "../../../api/measures";
import { QueryGraph } from "../../../components/graph/QueryGraph";
import { Section, Trouble } from "../../../components/parts";
import { markFrom } from "../../../lib/graphs/marks";
import { absolute } from "../../../lib/graphs/range";
import { plural } from "../../../lib/graphs/value";
import { latest, NAMED } from "../../../lib/promql/measures";
import { quoted } from "../../../lib/promql/quote";
import { MeasureGraphs } from "../../triggers/MeasureGraphs";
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
  const checked = useQuery({ ...measures({ expr: check?.expr, node: check?.node }), enabled: check !== undefined });
  const mark = (at: number, what: string) => ({ id: at, at, to: `/runs/${id}`, title: what, tone: "busy" as const });
  const look = {
    range,
    refresh,
    marks: [mark(begin, "The run began"), ...(finished ? [mark(end, "The run ended")] : []), ...firings],
    height: 140,
  } satisfies Partial<ComponentProps<typeof MeasureGraphs>>;
  const cpu = ofCpu(cluster);
  return (
    <Section title={check ? `The failed check on ${check.node} around the run` : cpu.title}>
      <div className="card pad">
        {!check && <QueryGraph {...cpu} {...look} />}
        {checked.data && <MeasureGraphs {...look} measures={checked.data.measures} verb="passes" />}
        <Trouble error={checked.error} />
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
