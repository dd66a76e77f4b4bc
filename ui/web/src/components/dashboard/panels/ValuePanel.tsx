import { useQueries } from "@tanstack/react-query";
import { instantQuery, rangeQuery } from "../../../api/promql";
import { usePrefs } from "../../../app/prefs";
import { styled } from "../../../lib/dashboards/readings";
import { stepOf } from "../../../lib/dashboards/step";
import { refreshOf } from "../../../lib/graphs/range";
import { type Point, reduced, sparkline } from "../../../lib/graphs/series";
import { countText } from "../../../lib/graphs/value";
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
  const results = useQueries({
    queries: queries.map(({ expr, instant }) => ({
      ...(isPresent || instant ? instantQuery : rangeQuery)(expr, wanted),
      enabled,
    })),
  });
  const hasTrend = panel.type === "number" && panel.draw === "lines";
  const trends = useQueries({
    queries: hasTrend ? queries.map(({ expr }) => ({ ...rangeQuery(expr, wanted), enabled })) : [],
  });
  const trendOf = (query: number, labels: Record<string, string>) => {
    const { series = [], from = 0, to = 0 } = trends[query]?.data ?? {};
    const points = series.find((one) => fullName(one.labels) === fullName(labels))?.points as Point[] | undefined;
    const finite = points?.filter(([, value]) => Number.isFinite(value));
    return finite && sparkline(finite, [from, to], 100, 20);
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
    series.map(({ query, labels, points }, index) => ({
      query,
      labels,
      name: names[index] ?? "",
      trend: trendOf(query, labels),
      value: reduced(
        points.map(([, value]) => value),
        panel.reduce,
      ),
    })),
    panel,
  );
  if (readings.length === 0) {
    return <p className="board-nothing">{panel.no_data || "No data"}</p>;
  }
  const Figures =
    panel.type === "table" ? ValueTable : panel.type === "bars" ? Bars : panel.type === "gauge" ? Gauges : Numbers;
  const windows = results.flatMap(({ data }) => data?.windows.filter((one) => isFlattening(one, data.step)) ?? []);
  const note = results.some((one) => one.data?.isCut)
    ? `Only the first ${countText(limit)} series of a query are read.`
    : (results.flatMap((one) => one.data?.warnings ?? [])[0] ?? windowsText(windows));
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
