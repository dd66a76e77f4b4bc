import { useQuery } from "@tanstack/react-query";
import type { Schemas } from "../../api/client";
import { samples } from "../../api/queries";
import { When } from "../../components/parts";
import { sparkline } from "../../lib/graphs/series";
import { valueText } from "../../lib/graphs/value";
import { parseSpan } from "../../lib/time";

export function Load({ cluster, counter }: { cluster: string; counter: Schemas["Counter"] | undefined }) {
  const query = useQuery({
    ...samples(
      {
        cluster,
        counter: counter?.name ?? "",
        range: { from: "-1h", to: "now" },
        interval: parseSpan(counter?.interval ?? "10s") ?? 10_000,
        agg: "avg",
        across: "avg",
        points: 240,
      },
      15_000,
    ),
    enabled: counter !== undefined,
  });
  const points = (query.data?.series[0]?.points ?? []) as [number, number][];
  const { from = 0, to = 1, step } = query.data ?? {};
  const [at, last] = points.at(-1) ?? [];
  const isOld = at !== undefined && to - at > 3 * (step ?? parseSpan(counter?.interval ?? "10s") ?? 0);
  if (!counter) {
    return <span className="quiet">No graph yet</span>;
  }
  return (
    <div className="row nowrap" style={{ gap: 14 }}>
      <div>
        <div className="value">{valueText(last, counter.unit)}</div>
        <div className="quiet small cut">
          {counter.name}, {isOld ? <When at={at} /> : "average"}
        </div>
      </div>
      <svg className="spark" viewBox="0 0 200 34" preserveAspectRatio="none" aria-hidden="true">
        <path
          d={sparkline(points, [from, to], 200, 34)}
          fill="none"
          stroke="var(--accent)"
          strokeWidth="1.5"
          vectorEffect="non-scaling-stroke"
        />
      </svg>
    </div>
  );
}
