import { expandMarkdown, expandPattern, expandQuery, expandText, namesIn } from "./interpolate";
import type { Panel } from "./types";
import type { Resolved } from "./variables";

/** The longest query that the API takes. */
const QUERY_BYTES_MAX = 128 * 1024;

export interface Expanded {
  panel: Panel;
  /** Whether the values of all variables in its queries are known. */
  isReady: boolean;
  problem: string | undefined;
}

/** A panel with the values of the variables in it, and without empty queries. */
export function expandPanel(panel: Panel, { states, bindings }: Resolved): Expanded {
  const written = (panel.queries ?? []).filter(({ expr }) => expr.trim() !== "");
  const used = written.flatMap(({ expr }) => namesIn(expr));
  const open = states.filter(({ variable: { name } }) => used.includes(name) && !bindings.has(name));
  const text = (template?: string) => template && expandText(template, bindings);
  const queries = written.map((one) => ({ ...one, expr: expandQuery(one.expr, bindings), legend: text(one.legend) }));
  const widest = used.find((name) => bindings.get(name)?.isAll && !bindings.get(name)?.verbatim);
  const isTooLong = widest && queries.some(({ expr }) => expr.length > QUERY_BYTES_MAX);
  return {
    panel: {
      ...panel,
      title: text(panel.title),
      description: text(panel.description),
      text: panel.text && expandMarkdown(panel.text, bindings),
      queries,
      styles: panel.styles?.map((style) => ({
        ...style,
        ...(style.series && { series: text(style.series) }),
        ...(style.pattern && { pattern: expandPattern(style.pattern, bindings) }),
      })),
    },
    isReady: open.length === 0,
    problem: isTooLong
      ? `${widest} has too many values for one query. Choose fewer, or edit the variable so that All means .*`
      : open.find((state) => state.problem)?.problem,
  };
}
