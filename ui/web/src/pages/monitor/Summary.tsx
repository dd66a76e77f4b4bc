import { useQueries, useQuery } from "@tanstack/react-query";
import type { Schemas } from "../../api/client";
import { instantQuery } from "../../api/promql";
import { newest, summaries } from "../../api/queries";
import type { useGraph } from "../../components/graph/useGraph";
import type { Context } from "../../components/graph/view";
import { WhyNot } from "../../components/graph/WhyNot";
import { When } from "../../components/parts";
import { isRelative, type Range } from "../../lib/graphs/range";
import { lastSample, summaryOf } from "../../lib/graphs/samples";
import type { Query } from "../../lib/promql/address";
import { extremeQueries, extremesIn } from "../../lib/promql/extremes";
import type { queryLines } from "../../lib/promql/lines";
import { SeriesTable } from "./SeriesTable";

/** Minimum, maximum, average and last value of each series. They come from all samples, while the graph may show averages. */
export function CounterSummary({
  counter,
  context,
  graph: { shown, data, wanted },
}: {
  counter: Schemas["Counter"];
  context: Context;
  graph: ReturnType<typeof useGraph>;
}) {
  const sums = useQuery(summaries(wanted, context.refresh)).data;
  const newestOf = useQuery(newest(wanted, context.refresh)).data;
  if (shown.lines.length === 0) {
    return data && <WhyNot counter={counter} context={context} />;
  }
  if (context.agg === "rate") {
    return <p className="quiet">Rates have no summary. For a summary of the values, set Show to Value.</p>;
  }
  const to = isRelative(context.range) ? Number.POSITIVE_INFINITY : (data?.to ?? 0);
  const rows = shown.lines.map(({ key, label, points, host, isFormer }) => {
    const sum = sums?.get(key);
    const last = lastSample({ points, step: data?.step ?? null }, newestOf?.get(key), to);
    return { label, host: isFormer ? undefined : host, ...sum, last: last?.[1] ?? sum?.last, at: last?.[0] };
  });
  return (
    <SeriesTable
      label={`Series of ${counter.name}`}
      rows={rows}
      unit={counter.unit}
      range={context.range}
      more={[
        { title: "Samples", minor: true, number: true, cell: (row) => row.count },
        { title: "Newest", minor: true, tight: true, cell: (row) => <When at={row.at} /> },
      ]}
    />
  );
}

/** A long range has many samples, and the drawn points bring the newest ones anyway. */
const EXTREMES_REFRESH_MS = 60_000;

/** The same figures for the lines of queries. They come from the drawn points, except the extremes of plain selectors. */
export function PointsSummary({
  queries,
  lines,
  refresh,
  ...view
}: {
  queries: Query[];
  lines: ReturnType<typeof queryLines>;
  unit: string;
  range: Range;
  refresh: number | false;
}) {
  const asked = queries.map(({ expr }) => extremeQueries(expr));
  const exprs = [...new Set(asked.flat())];
  const wanted = { range: view.range, refresh: refresh && Math.max(refresh, EXTREMES_REFRESH_MS) };
  const answers = useQueries({ queries: exprs.map((expr) => instantQuery(expr, wanted)) });
  const resultOf = (expr: string) => {
    const answer = answers[exprs.indexOf(expr)];
    return answer?.data && !answer.isPlaceholderData ? [answer.data] : [];
  };
  const extremesOf = asked.map((some) => extremesIn(some.flatMap(resultOf)));
  const rows = lines.labels.map((label, row) => {
    const values = lines.data.values[row]?.filter((value) => typeof value === "number") ?? [];
    const source = lines.strokes[row]?.isPast ? undefined : lines.sources[row];
    const extremes = (source && extremesOf[source.index]?.(source.labels)) ?? [];
    const all = [...values, ...extremes];
    const figures = values.length > 0 ? summaryOf([values, values, values, [values.length], values]) : {};
    const isExact = extremes.length === 2;
    const exact = isExact && { min: Math.min(...all), max: Math.max(...all) };
    return { label, host: lines.hosts[row], ...figures, ...exact, isExact };
  });
  const note = rows.every((row) => row.isExact)
    ? "Min and Max come from all samples, and the average from the drawn points."
    : rows.some((row) => row.isExact)
      ? "Min and Max of a plain metric come from all samples. The other figures come from the drawn points, and miss peaks between them."
      : "These figures come from the drawn points, and miss peaks between them. A shorter range shows more.";
  return (
    rows.length > 0 && (
      <>
        <SeriesTable label="Summary of the points" rows={rows} {...view} />
        <p className="quiet small">{note}</p>
      </>
    )
  );
}
