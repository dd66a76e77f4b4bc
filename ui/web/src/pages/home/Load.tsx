import { useQuery } from "@tanstack/react-query";
import type { Schemas } from "../../api/client";
import { rangeQuery } from "../../api/promql";
import { samples } from "../../api/queries";
import { When } from "../../components/parts";
import { cpuNow } from "../../lib/fleet/usage";
import { type Point, sparkline } from "../../lib/graphs/series";
import { valueText } from "../../lib/graphs/value";
import { matcher } from "../../lib/promql/quote";
import { parseSpan } from "../../lib/time";

const RANGE = { from: "-1h", to: "now" };
/** The line of a young cluster covers only its own time, but at least this many ms. */
const SPAN_MIN_MS = 120_000;

/** The average of a counter over a cluster. */
export function Load({ cluster, counter }: { cluster: string; counter: Schemas["Counter"] }) {
  const interval = parseSpan(counter.interval ?? "10s") ?? 10_000;
  const query = useQuery(
    samples({ cluster, counter: counter.name, range: RANGE, interval, agg: "avg", across: "avg", points: 240 }, 15_000),
  );
  return <Spark title={counter.name} unit={counter.unit} data={query.data} isError={query.isError} />;
}

/** The average use of CPU over a cluster. */
export function Cpu({ cluster }: { cluster: string }) {
  const expression = `avg(${cpuNow(matcher("cluster", [cluster]))})`;
  const query = useQuery(rangeQuery(expression, { range: RANGE, step: 30_000, refresh: 30_000 }));
  return <Spark title="CPU" unit="%" data={query.data} isError={query.isError} />;
}

interface Props {
  title: string;
  unit: string | undefined;
  data: { series: { points: unknown[] }[]; to: number } | undefined;
  isError: boolean;
}

function Spark({ title, unit, data, isError }: Props) {
  const points = ((data?.series[0]?.points ?? []) as Point[]).filter(([, value]) => Number.isFinite(value));
  const to = data?.to ?? 0;
  const from = Math.min(points[0]?.[0] ?? to, to - SPAN_MIN_MS);
  const [at, last] = points.at(-1) ?? [];
  const rounded = last && Math.abs(last) < 100 ? Number(last.toPrecision(Math.abs(last) < 1 ? 2 : 3)) : last;
  return (
    <div className="load">
      <div>
        <div className="quiet small cut">Average {title}</div>
        <span className="value">{valueText(rounded, unit)}</span>{" "}
        {/* It is that of the last whole step, so it can be older than the values of triggers above. */}
        <span className="quiet small">
          {at ? (
            <>
              · <When at={at} />
            </>
          ) : isError ? (
            "cannot be read"
          ) : (
            data && "no data"
          )}
        </span>
      </div>
      <svg className="spark" viewBox="0 0 200 40" preserveAspectRatio="none" role="img">
        <title>{`${title} in the last ${Math.round((to - from) / 60_000)} min`}</title>
        <path d="M0,40H200" stroke="var(--line)" />
        <path
          d={sparkline(points, [from, to], 200, 40)}
          fill="none"
          stroke="var(--accent)"
          strokeWidth="1.5"
          strokeLinejoin="round"
          vectorEffect="non-scaling-stroke"
        />
      </svg>
    </div>
  );
}
