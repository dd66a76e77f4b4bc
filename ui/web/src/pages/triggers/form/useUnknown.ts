import { useQueries } from "@tanstack/react-query";
import type { Schemas } from "../../../api/client";
import { labelValues } from "../../../api/promql";

const LAST_DAY = { from: "-1d", to: "now" };
const UNLESS = /\bunless\s+(?:(?:on|ignoring)\s*\([^)]*\)\s*)?/;

/** Whether a selector follows `unless`. Such an exception usually finds nothing. */
export function isException(selector: string, expr: string): boolean {
  const [before = "", ...after] = expr.split(UNLESS);
  return !before.includes(selector) && after.some((rest) => rest.startsWith(selector));
}

/** The selectors of `expr` that find nothing. A misspelt one would otherwise look like good news. */
export function useUnknown(expr: string, all: readonly Schemas["TriggerSelector"][] = []): string[] {
  const selectors = all.filter(({ text }) => !isException(text, expr));
  const found = useQueries({
    queries: selectors.map((it) => labelValues("__name__", { match: it.expr, range: LAST_DAY, limit: 1 })),
  });
  return selectors.filter((_, at) => found[at]?.data?.length === 0).map(({ text }) => text);
}
