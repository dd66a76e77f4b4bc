/** The lowest and highest samples of series. The points of a graph skip the samples between two steps. */

import type { Result } from "./answer";
import { fullName } from "./names";
import type { Labels } from "./quote";

const SELECTOR = /^\s*[a-z_:][\w:]*\s*(\{(?:"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|[^{}"'])*\})?\s*$/i;

/** The queries for the minimum and the maximum over the range. Only a plain selector has samples of its own. */
export function extremeQueries(expr: string): string[] {
  return SELECTOR.test(expr) ? ["min", "max"].map((which) => `${which}_over_time(${expr.trim()}[$__range])`) : [];
}

/** Finds the values of a series in the results of these queries, which lack the name of the metric. */
export function extremesIn(results: readonly Result[]): (labels: Labels) => number[] {
  const keyOf = (labels: Labels) => fullName({ ...labels, __name__: "" });
  const maps = results.map(
    ({ series }) => new Map(series.map(({ labels, points }) => [keyOf(labels), points[0]?.[1]])),
  );
  return (labels) => maps.map((map) => map.get(keyOf(labels)) ?? Number.NaN).filter(Number.isFinite);
}
