import { useQueries } from "@tanstack/react-query";
import { labelValues } from "../../../api/promql";
import { useSettled } from "../../../components/hooks/useSettled";
import { isComplete, selectorsIn, withinClusters } from "../../../lib/triggers/form/expression";

const CHECKED_MAX = 8;
const LAST_DAY = { from: "-1d", to: "now" };

/** The selectors of an expression that find nothing. A misspelt one would otherwise look like good news. */
export function useUnknown(expr: string, clusters: readonly string[]): string[] {
  const isReady = useSettled(expr) === expr && isComplete(expr) && clusters.length > 0;
  const selectors = isReady ? selectorsIn(expr).slice(0, CHECKED_MAX) : [];
  const found = useQueries({
    queries: selectors.map((one) =>
      labelValues("__name__", { match: withinClusters(one, clusters), range: LAST_DAY, limit: 1 }),
    ),
  });
  return selectors.filter((_, at) => found[at]?.data?.length === 0);
}
