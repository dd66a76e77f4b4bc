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

/** The title of a panel away from its dashboard, where no variable tells which host it shows: `CPU · web01`. */
export function titleAlone({ title = "", queries = [] }: Panel, { bindings }: Resolved): string {
  const used = new Set(queries.flatMap(({ expr }) => namesIn(expr)));
  const values = [...used]
    .filter((name) => !namesIn(title).includes(name))
    .flatMap((name) => {
      const binding = bindings.get(name);
      return binding?.values.length === 1 && !binding.isAll ? binding.values : [];
    });
  return [expandText(title, bindings), ...values].filter(Boolean).join(" · ");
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
        ...(style.name && { name: text(style.name) }),
      })),
      columns: panel.columns?.map((column) => ({ ...column, ...(column.name && { name: text(column.name) }) })),
    },
    isReady: open.length === 0,
    problem: isTooLong
      ? `${widest} has too many values for one query. Choose fewer, or edit the variable so that All means .*`
      : open.find((state) => state.problem)?.problem,
  };
}
