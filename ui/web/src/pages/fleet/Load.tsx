import { useQuery } from "@tanstack/react-query";
import type { Schemas } from "../../api/client";
import { samples } from "../../api/queries";
import { When } from "../../components/parts";
import type { Point } from "../../lib/graphs/series";
import { valueText } from "../../lib/graphs/value";
import { parseSpan } from "../../lib/time";
import { LAST_HOUR, Trend } from "./Trend";

/** The average of a counter over a cluster. */
export function Load({ cluster, counter }: { cluster: string; counter: Schemas["Counter"] }) {
  const interval = parseSpan(counter.interval ?? "10s") ?? 10_000;
  const wanted = { cluster, counter: counter.name, range: LAST_HOUR, interval, points: 120 };
  const { data, isError } = useQuery(samples({ ...wanted, agg: "avg", across: "avg" }, 15_000));
  const points = ((data?.series[0]?.points ?? []) as Point[]).filter(([, value]) => Number.isFinite(value));
  const [at, last] = points.at(-1) ?? [];
  return (
    <span className="load row quiet">
      Average {counter.name}: {isError ? "cannot be read" : valueText(last, counter.unit)}
      {at && <When at={at} />}
      <Trend title={counter.name} points={points} to={data?.to ?? 0} />
    </span>
  );
}
