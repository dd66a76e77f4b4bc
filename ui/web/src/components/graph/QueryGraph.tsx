import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useMemo } from "react";
import { graphQuery } from "../../api/promql";
import { fitting, type Range } from "../../lib/graphs/range";
import type { Query } from "../../lib/promql/address";
import { queryLines, remarksOf, type SeriesStyle } from "../../lib/promql/lines";
import { isFlattening, windowsText } from "../../lib/promql/timing";
import { NotLoaded, Words } from "../parts";
import { useSharedByBoard } from "./boardContext";
import { Graph } from "./Graph";
import { type GraphProps, HEIGHT } from "./props";

interface Source {
  queries: readonly Query[];
  range: Range;
  refresh?: number | false | undefined;
  /** Also draws the time so many ms earlier. */
  ago?: number;
  /** In ms. By default it follows from the range. */
  step?: number | undefined;
  styles?: readonly SeriesStyle[] | undefined;
  /** If not, it keeps what it has and reads nothing. */
  enabled?: boolean;
}

type Look = Omit<GraphProps, "data" | "labels" | "strokes" | "from" | "to" | "unit"> & {
  unit?: string | null | undefined;
  /** Draws the series in place of the usual graph. */
  render?: ((graph: GraphProps) => ReactNode) | undefined;
};

/** The graph of PromQL queries, without a card or a heading. */
export function QueryGraph(props: Source & Look) {
  return <QueryPlot {...props} read={useQueryLines(props)} />;
}

/** Reads queries and makes them ready to draw. */
export function useQueryLines({ queries, range, refresh, ago, step, styles, enabled = true }: Source) {
  const exprs = queries.map((one) => one.expr);
  const query = useQuery({ ...graphQuery(exprs, { range, refresh, step }, ago), enabled, structuralSharing: false });
  const { data } = query;
  // biome-ignore lint/correctness/useExhaustiveDependencies: callers make equal lists anew at each render
  const lines = useMemo(
    () => queryLines(queries, data ?? { present: [], past: [], ago: 0, step: 0 }, styles),
    [data, JSON.stringify([queries, styles])],
  );
  return { exprs, query, lines, ...(data ? remarksOf(data, styles) : { errors: [], notes: [], retention: [] }) };
}

/** For a page that needs the lines for more than the graph. */
export function QueryPlot({
  read: { exprs, query, lines, errors, notes, retention },
  unit,
  render = (graph) => <Graph {...graph} />,
  ...look
}: Look & { read: ReturnType<typeof useQueryLines> }) {
  const { data, error } = query;
  const first = 1000 * (lines.data.times[0] ?? 0);
  const board = useSharedByBoard({
    notes: retention,
    places: lines.sources.map(({ labels: { cluster, node } }) => ({
      ...(cluster && { cluster }),
      ...(node && { node }),
    })),
    summed: lines.sources.some(({ labels }) => !labels["node"]) ? exprs : [],
    first: data && first ? (fitting(first, data.from, data.to) ? first : 0) : data || error ? null : undefined,
  });
  if (!data) {
    return (
      <div className="plot-wait" style={{ height: look.fill ? "100%" : (look.height ?? HEIGHT) + 28 }}>
        <NotLoaded query={query} lines={1} chart />
      </div>
    );
  }
  const remarks = [...(error ? [`Not up to date: ${error.message}`] : []), ...notes, ...(board ? [] : retention)];
  // In a panel, only a window that flattens the graph is worth a line.
  const windows = data.windows.filter((one) => !look.fill || isFlattening(one, data.step));
  return (
    <div className={look.fill ? "plot-fill" : undefined}>
      {errors.length > 0 && (
        <div className="problem small plot-errors" role="alert">
          {errors.map((text) => (
            <p key={text}>
              <Words text={text} />
            </p>
          ))}
        </div>
      )}
      {remarks.map((text) => (
        <p key={text} className={look.fill ? "plot-note cut" : "plot-note"} title={text}>
          <Words text={text} />
        </p>
      ))}
      {render({
        marks: board?.marksOn(look.title),
        ...look,
        ...lines,
        ...(errors.length > 0 ? { nothing: "" } : {}),
        unit: unit ?? "",
        hasEnded: (lines.data.times.at(-1) ?? 0) * 1000 + 2 * data.step < data.to,
        from: data.from,
        to: data.to,
      })}
      {windows.length > 0 && <p className="plot-note plot-window">{windowsText(windows)}</p>}
    </div>
  );
}
