/** The queries of a panel while it is edited. */

import { builtFrom, likelyTitle, likelyUnit } from "../promql/builder";
import { patched } from "./edit";
import { namesIn } from "./interpolate";
import type { Panel } from "./types";

/** Whether the builder can show an expression. It would take a variable of the dashboard for the value of a label. */
export function fitsBuilder(expr: string): boolean {
  return builtFrom(expr) !== null && namesIn(expr).every((name) => name.startsWith("__"));
}

/** Styles and columns name queries by their numbers. Those of a removed query go with it, and later numbers move up. */
function renumbered<T extends { query?: number | null }>(items: T[], removed: number): T[] {
  const kept = items.filter(({ query }) => query !== removed);
  return kept.map((one) => (one.query && one.query > removed ? { ...one, query: one.query - 1 } : one));
}

/** The panel with other queries. Its title and its unit follow them, unless somebody has changed these. */
export function withQueries(panel: Panel, queries: Panel["queries"], counterUnits: Record<string, string>): Panel {
  const likely = (some: Panel["queries"] = []) => {
    const exprs = some.map(({ expr }) => expr);
    return { title: likelyTitle(exprs), unit: likelyUnit(exprs, counterUnits) };
  };
  const [before, after] = [likely(panel.queries), likely(queries)];
  const old = panel.queries ?? [];
  const removed = old.length > (queries?.length ?? 0) ? old.findIndex((one, at) => one !== queries?.[at]) + 1 : 0;
  return patched(panel, {
    queries,
    styles: renumbered(panel.styles ?? [], removed),
    columns: renumbered(panel.columns ?? [], removed),
    ...((panel.title ?? "") === before.title && { title: after.title }),
    ...((panel.unit ?? "") === before.unit && { unit: after.unit }),
  });
}
