import type { Range } from "../graphs/range";

export interface Query {
  expr: string;
  legend?: string | null | undefined;
}

/** One for each letter. */
export const QUERIES_MAX = 26;

/** The queries of Explore's address. The n-th `legend` belongs to the n-th `q`. */
export function queriesIn(params: URLSearchParams): Query[] {
  const legends = params.getAll("legend");
  return params.getAll("q").map((expr, at) => (legends[at] ? { expr, legend: legends[at] } : { expr }));
}

export function withQueries(params: URLSearchParams, queries: readonly Query[]): URLSearchParams {
  const next = new URLSearchParams([...params].filter(([key]) => key !== "q" && key !== "legend"));
  for (const { expr, legend } of queries) {
    next.append("q", expr);
    if (queries.some((one) => one.legend)) {
      next.append("legend", legend ?? "");
    }
  }
  return next;
}

interface Explored {
  queries: readonly Query[];
  unit?: string | null | undefined;
  range?: Range | undefined;
  stack?: string | null | undefined;
  /** How long ago the time is that is drawn beside the range, such as `1d`. */
  compare?: string;
}

export function explorePath({ queries, range, ...more }: Explored): string {
  const params = withQueries(new URLSearchParams(), queries.length > 0 ? queries : [{ expr: "" }]);
  for (const [key, value] of Object.entries({ ...more, from: range?.from, to: range?.to !== "now" && range?.to })) {
    if (value) {
      params.set(key, value);
    }
  }
  return `/monitor?${params}`;
}
