import { useQueries } from "@tanstack/react-query";
import type { Schemas } from "../../../api/client";
import { labelValues } from "../../../api/promql";

const LAST_DAY = { from: "-1d", to: "now" };

/** The selectors that find nothing. A misspelt one would otherwise look like good news. */
export function useUnknown(selectors: readonly Schemas["TriggerSelector"][] = []): string[] {
  const found = useQueries({
    queries: selectors.map(({ expr }) => labelValues("__name__", { match: expr, range: LAST_DAY, limit: 1 })),
  });
  return selectors.filter((_, at) => found[at]?.data?.length === 0).map(({ text }) => text);
}
