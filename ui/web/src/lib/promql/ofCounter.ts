import type { Schemas } from "../../api/client";
import { apiSpan, parseSpan } from "../time";
import { matcher, selector } from "./quote";

/** PromQL forgets a sample after this time. */
const LOOKBACK_MS = 300_000;

/** The PromQL for what the graph of a counter shows. */
export function counterQuery(
  { name, interval }: Pick<Schemas["Counter"], "name" | "interval">,
  { cluster, node, jvm, agg }: { cluster: string; node: string | null; jvm: string | null; agg: string },
): string {
  const place = Object.entries({ ...(node ? { node } : { cluster }), jvm });
  const series = selector(
    name,
    place.flatMap(([label, value]) => (value ? [matcher(label, [value])] : [])),
  );
  if (agg === "rate" || agg === "min" || agg === "max") {
    return `${agg === "rate" ? agg : `${agg}_over_time`}(${series}[$__rate_interval])`;
  }
  const every = parseSpan(interval ?? "") ?? 0;
  return every >= LOOKBACK_MS ? `last_over_time(${series}[${apiSpan(2 * every)}])` : series;
}
