import { type UseQueryResult, useQueries, useQuery } from "@tanstack/react-query";
import { useDeferredValue, useMemo } from "react";
import { ApiError, type Schemas } from "../../api/client";
import { rangeQuery, SERIES_MAX } from "../../api/promql";
import { overCluster, type Samples, type SamplesWanted, samples } from "../../api/queries";
import { strokesOf } from "../../lib/graphs/colours";
import { atBeginnings } from "../../lib/graphs/samples";
import { align, highest, type Line, linesOf, seriesKey } from "../../lib/graphs/series";
import { counterQuery } from "../../lib/promql/ofCounter";
import { parseSpan } from "../../lib/time";
import { acrossOf } from "../../lib/triggers/triggers";
import { type Context, watchersOf } from "./view";

/** Longer steps of PromQL lie on round times, as those of counters do. */
const SHORT_STEP_MS = 15_000;

/** The values over the whole cluster that triggers compare: each is a line of its own beside those of the hosts. */
function acrossIn(counter: string, context: Context): string[] {
  return context.node || context.jvm || context.agg === "rate"
    ? []
    : [...new Set(watchersOf(counter, context).map(acrossOf))].filter((one) => one !== null);
}

/** Whether the API refused to answer with so many samples. */
export function isTooMuch(error: unknown): boolean {
  return error instanceof ApiError && error.status === 422;
}

function dataOf(results: UseQueryResult<Samples>[]) {
  return results.map((one) => one.data);
}

/** Reads the samples of a counter and makes them ready to draw. */
export function useGraph(counter: Schemas["Counter"], context: Context, enabled: boolean) {
  const interval = parseSpan(counter.interval ?? "10s") ?? 10_000;
  const wanted: SamplesWanted = {
    counter: counter.name,
    cluster: context.cluster,
    node: context.node ?? undefined,
    jvm: context.jvm ?? undefined,
    range: context.range,
    interval,
    agg: context.agg,
    hasExtremes: context.agg === "avg",
  };
  const query = useQuery({
    ...samples(wanted, context.refresh),
    enabled,
    // Asking again would only be refused again.
    refetchInterval: ({ state }) => !isTooMuch(state.error) && context.refresh,
  });
  const across = acrossIn(counter.name, context);
  const totals = useQueries({
    queries: across.map((one) => ({
      ...samples(
        { counter: counter.name, cluster: context.cluster, range: context.range, ...overCluster(one, interval) },
        context.refresh,
      ),
      enabled,
    })),
    combine: dataOf,
  });
  const totalNames = across.join();
  const data = useDeferredValue(query.data);
  const step = data?.step ?? 0;
  // The routes of counters know only the mean rate of a step.
  const hasRatePeaks = context.agg === "rate" && step > Math.max(4 * interval, SHORT_STEP_MS);
  const rates = useQuery({
    ...rangeQuery(counterQuery(counter, context), { range: context.range, refresh: context.refresh, step }),
    enabled: enabled && hasRatePeaks,
  }).data;
  const ratePeaks = hasRatePeaks && rates?.step === step ? rates.series : undefined;
  const shown = useMemo(() => {
    const peaks = new Map(ratePeaks?.map(({ labels, extremes }) => [seriesKey(labels), atBeginnings(extremes, step)]));
    // Several nodes may have a JVM of the same profile. The API selects a JVM only together with its node.
    const series = (data?.series ?? []).filter((one) => !context.jvm || one.jvm === context.jvm);
    const lines = linesOf(series, context.cluster).map((one) => ({
      ...one,
      extremes: peaks.get(one.key) ?? one.extremes,
    }));
    const over = totals.flatMap((one, index) =>
      linesOf(one?.series ?? []).map<Line>((line) => ({
        ...line,
        key: `across ${index}`,
        label: `${totalNames.split(",")[index]} of ${context.cluster}`,
        step: one?.step ?? undefined,
      })),
    );
    const tableOf = (all: Line[]) => ({
      labels: all.map((one) => one.label),
      aligned: align(all, { interval, step: data?.step ?? null, rolledUp: data?.rolledUp ?? [] }),
    });
    const drawn = [...highest(lines, SERIES_MAX), ...over];
    return { lines, ...tableOf(drawn), strokes: strokesOf(drawn), whole: () => tableOf([...lines, ...over]) };
  }, [data, ratePeaks, step, totals, totalNames, interval, context.jvm, context.cluster]);
  const unit = `${counter.unit ?? ""}${context.agg === "rate" ? "/s" : ""}`;
  return { query, data, shown, wanted, unit };
}
