/** Reads PromQL. The keys of results begin with `samples`, so that "Read again" finds them. */

import { queryOptions, skipToken } from "@tanstack/react-query";
import { findLastReading } from "../lib/fleet/lastReading";
import { DEFAULT_RANGE, type Range, resolve } from "../lib/graphs/range";
import { type Answer, type Result, resultOf } from "../lib/promql/answer";
import type { Outcome } from "../lib/promql/lines";
import { stepIn, withRange } from "../lib/promql/timing";
import { takingTurns } from "../lib/promql/turns";
import { ApiError, api } from "./client";
import { client } from "./queries";

export type { Result, Series } from "../lib/promql/answer";

/** The most series of one query that are read for a graph. */
export const SERIES_MAX = 200;
/** The most series of an instant query, and the most names in a list, unless the caller gives a limit. */
export const ITEMS_MAX = 20_000;

/** A peer evaluates two queries of one person at once. More would only wait there, and use up the browser's connections. */
const inTurn = takingTurns(2);

async function ask<T>(route: string, fields: Record<string, unknown>, signal: AbortSignal): Promise<T> {
  const form = new URLSearchParams();
  for (const [key, values] of Object.entries(fields)) {
    for (const value of [values ?? []].flat()) {
      form.append(key, String(value));
    }
  }
  // These routes take forms, which the API's description has no types for.
  const post = api.POST as (path: string, init: object) => Promise<{ data?: T; error?: unknown; response: Response }>;
  const headers = { "Content-Type": "application/x-www-form-urlencoded" };
  const { data, error, response } = await inTurn(
    () => post(`/prometheus/api/v1/${route}`, { body: form, bodySerializer: String, headers, signal }),
    signal,
  );
  if (data === undefined) {
    const { error: message = "", errorType: code = "" } = (error ?? {}) as Record<string, string>;
    // Only Prometheus's clients expect this prefix.
    const detail = message.replace(/^invalid parameter "query": /, "");
    throw new ApiError({ status: response.status, code, detail });
  }
  return data;
}

export interface Wanted {
  range?: Range | undefined;
  refresh?: number | false | undefined;
  /** In ms. By default it follows from the range. */
  step?: number | undefined;
  limit?: number | undefined;
  /** Whether a range has the extremes between its points. By default it has. */
  hasExtremes?: boolean | undefined;
}

/** A range, and the step between its points, in ms. */
interface Times {
  from: number;
  to: number;
  step: number;
}

/** How often the slowest series in the rates of an expression has samples, in ms. It is known once the expression was read. */
export function rateInterval(expr: string) {
  return queryOptions<number>({ queryKey: ["interval", expr], queryFn: skipToken });
}

/** Evaluates an expression from `start` to `end`. Only `$__range` follows the `times`. */
async function read(
  expr: string,
  times: Times,
  {
    start = times.from,
    end = times.to,
    ...fields
  }: { start?: number; end?: number; limit: number; extremes?: boolean },
  signal: AbortSignal,
): Promise<Result> {
  const query = withRange(expr, times.to - times.from);
  const span = { start: start / 1000, end: end / 1000, step: times.step / 1000 };
  const result = resultOf(await ask<Answer>("query_graph", { query, ...span, ...fields }, signal));
  client.setQueryData(rateInterval(expr).queryKey, result.interval);
  return result;
}

function reading<T extends { step?: number | undefined }>(
  kind: string,
  exprs: string[],
  { refresh = false, ...wanted }: Wanted,
  readAt: (times: Times, signal: AbortSignal) => Promise<T>,
) {
  const what = JSON.stringify([kind, exprs]);
  const { range, step, limit, hasExtremes } = wanted;
  return queryOptions({
    queryKey: ["samples", what, { range, step, limit, hasExtremes }],
    queryFn: async ({ signal }): Promise<T & Times> => {
      const { from, to } = resolve(range ?? DEFAULT_RANGE, Date.now());
      const times = { from, to, step: step || stepIn(to - from) };
      const found = await readAt(times, signal);
      return { ...found, from, to, step: found.step ?? times.step };
    },
    refetchInterval: refresh,
    // The old result is shown until that of a new range is read, but never that of other expressions.
    placeholderData: (previous, query) => (query?.queryKey[1] === what ? previous : undefined),
  });
}

/** The values at the end of the range. Their rates have short windows, however long the range is. */
export function instantQuery(expr: string, wanted: Wanted = {}) {
  const { limit = ITEMS_MAX } = wanted;
  return reading("instant", [expr], wanted, (times, signal) => read(expr, times, { start: times.to, limit }, signal));
}

/** The same values, with the windows that a graph of this step has. */
export function pointQuery(expr: string, wanted: Wanted) {
  const fields = { limit: wanted.limit ?? ITEMS_MAX, extremes: false };
  return reading("point", [expr], wanted, (times, signal) =>
    read(expr, times, { ...fields, start: times.to - 1 }, signal),
  );
}

export function rangeQuery(expr: string, wanted: Wanted = {}) {
  const { limit = SERIES_MAX, hasExtremes: extremes = true } = wanted;
  return reading("range", [expr], wanted, (times, signal) => read(expr, times, { limit, extremes }, signal));
}

/** For a host that is silent, so the answer seldom changes. */
export function lastReading(node: string) {
  return queryOptions({
    queryKey: ["samples", "last reading", node],
    queryFn: ({ signal }) =>
      findLastReading(node, Date.now(), async (expr, to) => {
        const times = { from: to - 1000, to, step: 1000 };
        return (await read(expr, times, { start: to, limit: SERIES_MAX }, signal)).series;
      }),
    staleTime: 60_000,
    refetchInterval: 300_000,
  });
}

const NOTHING: Outcome = { series: [], isCut: false, warnings: [] };

/** One wrong query leaves the others on the graph. */
async function outcomeOf(expr: string, times: Times, ago: number, signal: AbortSignal): Promise<Outcome> {
  try {
    const fields = { start: times.from - ago, end: times.to - ago, limit: SERIES_MAX };
    return expr.trim() ? await read(expr, times, fields, signal) : NOTHING;
  } catch (error) {
    if (error instanceof ApiError && [400, 422].includes(error.status)) {
      return { ...NOTHING, error: error.message };
    }
    throw error;
  }
}

/** The queries of a graph, all at the same times so that they can be stacked, and perhaps also `ago` ms earlier. */
export function graphQuery(exprs: string[], wanted: Wanted, ago = 0) {
  return reading(`graph ${ago}`, exprs, wanted, async (asked, signal) => {
    const first = await Promise.all(exprs.map((expr) => outcomeOf(expr, asked, 0, signal)));
    // The peer lengthens the step of a query with slow series, and the others must follow.
    const stepOf = (one: Outcome | undefined) => (one?.series.length ? one.step : undefined);
    const step = Math.max(asked.step, ...first.flatMap((one) => stepOf(one) ?? []));
    const times = { ...asked, step };
    const present = await Promise.all(
      first.map((one, at) => ((stepOf(one) ?? step) < step ? outcomeOf(exprs[at] ?? "", times, 0, signal) : one)),
    );
    const earlier = ago ? exprs.map((expr, at) => (present[at]?.error ? "" : expr)) : [];
    const past = await Promise.all(earlier.map((expr) => outcomeOf(expr, times, ago, signal)));
    return { present, past, ago, step, windows: present.flatMap((one) => one.window ?? []) };
  });
}

interface Among {
  /** Selectors of the series that count. By default all do. */
  match?: string | readonly string[] | null | undefined;
  range?: Range | undefined;
  limit?: number | undefined;
}

function list(route: string, { match, range, limit = ITEMS_MAX }: Among) {
  return queryOptions({
    queryKey: ["labels", route, { match, range, limit }],
    queryFn: async ({ signal }) => {
      const times = range && resolve(range, Date.now());
      const span = times && { start: times.from / 1000, end: times.to / 1000 };
      return (await ask<{ data: string[] }>(route, { "match[]": match || null, ...span, limit }, signal)).data;
    },
  });
}

export function labelNames(among: Among = {}) {
  return list("labels", among);
}

export function labelValues(label: string, among: Among = {}) {
  return list(`label/${encodeURIComponent(label)}/values`, among);
}

/** The type and the description of each metric. */
export const metricMetadata = queryOptions({
  queryKey: ["labels", "metadata"],
  queryFn: async ({ signal }) =>
    (await ask<{ data: Record<string, { type: string; help: string }[]> }>("metadata", { limit: ITEMS_MAX }, signal))
      .data,
  staleTime: 60_000,
});
