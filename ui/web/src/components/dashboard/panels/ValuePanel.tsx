import { useQueries } from "@tanstack/react-query";
import { instantQuery, rangeQuery } from "../../../api/promql";
import { usePrefs } from "../../../app/prefs";
import { styled } from "../../../lib/dashboards/readings";
import { stepOf } from "../../../lib/dashboards/step";
import { refreshOf } from "../../../lib/graphs/range";
import { reduced, sparkline } from "../../../lib/graphs/series";
import { countText } from "../../../lib/graphs/value";
import { NOTED_RESOLUTION_MIN_MS, resolutionOf, resolutionText } from "../../../lib/promql/lines";
import { fullName, plainNames } from "../../../lib/promql/names";
import { isFlattening, windowsText } from "../../../lib/promql/timing";
import { Trouble, Wait } from "../../parts";
import { Bars, Gauges, Numbers } from "./figures";
import type { PanelProps } from "./props";
import { ValueTable } from "./ValueTable";

const FIGURES_MAX = 100;
const TABLE_SERIES_MAX = 20_000;
/** A value over the whole range takes all points of its series. */
const REDUCED_SERIES_MAX = 500;

/** A panel that shows one value for each series. */
export function ValuePanel({ panel, view, enabled }: PanelProps) {
  const queries = panel.queries ?? [];
  const { zone } = usePrefs();
  // The last point of a range may be old: a host that died an hour ago would still show its load.
  const isPresent = (panel.reduce ?? "last") === "last";
  const limit = panel.type !== "table" ? FIGURES_MAX : isPresent ? TABLE_SERIES_MAX : REDUCED_SERIES_MAX;
  const wanted = { range: view.range, refresh: refreshOf(view), step: stepOf(panel, view.range), limit };
  const hasTrend = panel.type === "number" && panel.draw === "lines";
  const hasExtremes = hasTrend || panel.reduce === "min" || panel.reduce === "max";
  const results = useQueries({
    queries: queries.map(({ expr, instant }) => ({
      ...(isPresent || instant ? instantQuery(expr, wanted) : rangeQuery(expr, { ...wanted, hasExtremes })),
      enabled,
    })),
  });
  const trends = useQueries({
    queries: hasTrend ? queries.map(({ expr }) => ({ ...rangeQuery(expr, { ...wanted, hasExtremes }), enabled })) : [],
  });
  const trendOf = (query: number, labels: Record<string, string>) => {
    const { series = [], from = 0, to = 0 } = trends[query]?.data ?? {};
    const line = series.find((one) => fullName(one.labels) === fullName(labels));
    const points = line?.points.filter(([, value]) => Number.isFinite(value));
    return points && sparkline({ ...line, points }, [from, to], 100, 20);
  };
  const failed = results.find((one) => one.error);
  if (failed) {
    return <Trouble error={failed.error} again={() => void failed.refetch()} />;
  }
  if (results.some((one) => !one.data)) {
    return <Wait lines={1} />;
  }
  const series = queries.flatMap((one, query) =>
    (results[query]?.data?.series ?? []).map((found) => ({ ...one, ...found, query })),
  );
  const names = plainNames(series);
  const readings = styled(
    series.map(({ query, labels, points, extremes }, index) => ({
      query,
      labels,
      name: names[index] ?? "",
      trend: trendOf(query, labels),
      value: reduced(
        points.map(([, value]) => value),
        panel.reduce,
        extremes?.map(([, min, max]) => ({ min, max })),
      ),
    })),
    panel,
  );
  if (readings.length === 0) {
    return <p className="board-nothing">{panel.no_data || "No data"}</p>;
  }
  const Figures =
    panel.type === "table" ? ValueTable : panel.type === "bars" ? Bars : panel.type === "gauge" ? Gauges : Numbers;
  const windows = results.flatMap(({ data }) =>
    data?.window && isFlattening(data.window, data.step) ? [data.window] : [],
  );
  const resolution =
    panel.reduce === "min" || panel.reduce === "max" ? resolutionOf(results.map((one) => one.data)) : 0;
  const remark = resolution >= NOTED_RESOLUTION_MIN_MS ? resolutionText(resolution) : windowsText(windows);
  const note = results.some((one) => one.data?.isCut)
    ? `Only the first ${countText(limit)} series of a query are read.`
    : (results.flatMap((one) => one.data?.warnings ?? [])[0] ?? remark);
  return (
    <>
      <div className="board-scroll" tabIndex={readings.length > 1 ? 0 : undefined}>
        <Figures panel={panel} readings={readings} zone={zone} />
      </div>
      {note && (
        <p className="board-note cut" title={note}>
          {note}
        </p>
      )}
    </>
  );
}
