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

type Measured = { [Field in keyof Schemas["TriggerMeasures"]]?: Schemas["TriggerMeasures"][Field] | undefined };

/** The selectors of `expr` that find nothing. A misspelt one would otherwise look like good news. */
export function useUnknown(expr: string, { measures = [], selectors: all = [] }: Measured = {}): string[] {
  const selectors = all.filter(({ text }) => !isException(text, expr));
  const found = useQueries({
    queries: selectors.map((selector) => labelValues("__name__", { match: selector.expr, range: LAST_DAY, limit: 1 })),
  });
  const unknown = selectors.filter((_, at) => found[at]?.data?.length === 0).map(({ text }) => text);
  // A named formula has no typo, but it has parts that only some hosts have, such as the cache of ZFS.
  const isExpected = measures.every(({ named }) => named) && unknown.length < selectors.length;
  return isExpected ? [] : unknown;
}
