import { useQuery } from "@tanstack/react-query";
import type { Schemas } from "../../api/client";
import { newest, summaries } from "../../api/queries";
import type { useGraph } from "../../components/graph/useGraph";
import type { Context } from "../../components/graph/view";
import { WhyNot } from "../../components/graph/WhyNot";
import { When } from "../../components/parts";
import { isRelative, type Range } from "../../lib/graphs/range";
import { lastSample } from "../../lib/graphs/samples";
import { type Reduction, reduced } from "../../lib/graphs/series";
import { type queryLines, resolutionText } from "../../lib/promql/lines";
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

/** The same figures for the lines of queries. `resolution` says how exact their extremes are. */
export function PointsSummary({
  lines,
  resolution,
  ...view
}: {
  lines: ReturnType<typeof queryLines>;
  resolution: number;
  unit: string;
  range: Range;
}) {
  const rows = lines.labels.map((label, row) => {
    const figure = (how: Reduction) =>
      reduced(lines.data.values[row] ?? [], how, lines.data.extremes?.[row]) ?? undefined;
    return {
      label,
      host: lines.hosts[row],
      last: figure("last"),
      avg: figure("mean"),
      min: figure("min"),
      max: figure("max"),
    };
  });
  return (
    rows.length > 0 && (
      <>
        <SeriesTable label="Summary of the points" rows={rows} {...view} />
        <p className="quiet small">
          Min and Max include the values between the drawn points, and the average does not.{" "}
          {resolution > 0 && resolutionText(resolution)}
        </p>
      </>
    )
  );
}
