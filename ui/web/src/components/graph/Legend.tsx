import { type CSSProperties, useEffect, useMemo, useRef, useState } from "react";
import { usePrefs } from "../../app/prefs";
import type { Stroke } from "../../lib/graphs/colours";
import { hiddenAfter, nearestFirst, roomFor, withoutZeros, zerosLast } from "../../lib/graphs/legend";
import { entryWidth, legendLayout, type Room } from "../../lib/graphs/legendLayout";
import { namedRows, REDUCTIONS, reduced, valueBefore } from "../../lib/graphs/series";
import { valueText } from "../../lib/graphs/value";
import { momentText, type Zone } from "../../lib/time";
import type { Drawn } from "./props";

/** The legend names at most this many series; the graph draws all. */
const SERIES_MAX = 210;
/** About how many digits wide a statistic is. */
const STATISTIC_DIGITS = 6;

/** The series of a graph with their values at one point of the time axis. A click shows a series alone. */
export function Legend({
  graph,
  room,
  index,
  isOld,
  onFocus,
}: {
  graph: Drawn;
  /** The size of the panel, if the plot and the legend have to share one. */
  room: Room | undefined;
  index: number;
  /** Whether the values are earlier ones, because the time that was asked for has none. */
  isOld: boolean;
  onFocus: (row: number | null) => void;
}) {
  const { data, labels, strokes, axisOfRow, decimals, legend, fill, hidden, onHide, statistics: wanted = [] } = graph;
  const { zone } = usePrefs();
  const at = data.times[index];
  const hasStatistics = wanted.length > 0;
  // Neither the entries nor their widths depend on the cursor, so nothing moves under the mouse.
  const rows = useMemo(() => {
    const bold = strokes.flatMap(({ isBold }, row) => (isBold ? [row] : []));
    const some = namedRows(data.values, labels.length, data.times.length - 1, SERIES_MAX);
    const lasts = data.values.map((line) => valueBefore(line, data.times.length - 1));
    const named = [...new Set([...bold, ...(graph.fires ? nearestFirst(some, lasts, graph.fires) : some)])];
    const reached = data.values.map((line, row) => [
      reduced(line, "min", data.extremes?.[row]),
      reduced(line, "max", data.extremes?.[row]),
    ]);
    if (legend === "non-zero") {
      return withoutZeros(named, reached);
    }
    return hasStatistics ? zerosLast(named, reached) : named;
  }, [labels, data, strokes, hasStatistics, legend, graph.fires]);
  const widths = useMemo(
    () => data.values.map((line, row) => roomFor(line, axisOfRow[row]?.unit ?? "", strokes[row]?.decimals ?? decimals)),
    [data, axisOfRow, strokes, decimals],
  );
  // biome-ignore lint/correctness/useExhaustiveDependencies: callers make equal lists anew at each render
  const figures = useMemo(
    () => data.values.map((line, row) => wanted.map((how) => reduced(line, how, data.extremes?.[row]))),
    [data, wanted.join()],
  );
  const layoutWith = (columns: readonly unknown[]) => {
    const digits = (row: number) => [...columns.map(() => STATISTIC_DIGITS), widths[row] ?? 0];
    const entries = rows.map((row) => entryWidth(labels[row] ?? "", digits(row)));
    return room && legendLayout(room, entries, columns.length > 0);
  };
  // If a table has no room, the names may still have some.
  const statistics = hasStatistics && layoutWith(wanted)?.place !== "nowhere" ? wanted : [];
  const layout = layoutWith(statistics);
  const isTable = statistics.length > 0;
  const needed = (row: number) => entryWidth(labels[row] ?? "", Array(statistics.length + 1).fill(widths[row]));
  const isWide = layout?.place === "below" && rows.some((row) => needed(row) > (room?.width ?? 0));
  const { list, below, count, turn } = usePages(labels);
  return (
    <div
      className={isTable ? `legend-box legend-table${isWide ? " legend-wide" : ""}` : "legend-box"}
      data-old={isOld || undefined}
      data-place={layout?.place}
      style={{ "--figures": statistics.length + 1 } as CSSProperties}
    >
      <div
        className={legend === "tall" ? "legend tall" : "legend"}
        style={{ maxHeight: layout?.height }}
        ref={list}
        onScroll={count}
      >
        {isTable && (
          <div className="legend-head">
            {statistics.map((how) => (
              <span key={how}>{REDUCTIONS[how]}</span>
            ))}
            <span>{isOld || index < 0 || index === data.times.length - 1 ? "Last" : "Value"}</span>
          </div>
        )}
        {at !== undefined && !fill && (
          <time className="num quiet" title="The values are of this time">
            {momentText(at * 1000, zone)}
          </time>
        )}
        {rows.map((row) => {
          const label = labels[row] ?? "";
          return (
            <button
              key={label}
              type="button"
              aria-pressed={!hidden.has(label)}
              title={`${label}: click shows it alone, Ctrl and click hides it`}
              onClick={(event) => onHide(hiddenAfter(hidden, labels, label, event.ctrlKey || event.metaKey))}
              onMouseEnter={() => onFocus(row)}
              onMouseLeave={() => onFocus(null)}
            >
              <span className="legend-name">
                <Swatch stroke={strokes[row]} />
                <span className="cut">{label}</span>
                {axisOfRow[row]?.isRight && <span className="legend-side">right axis</span>}
              </span>
              {statistics.map((how, column) => (
                <span key={how} className="v" title={REDUCTIONS[how]}>
                  {lineText(graph, row, figures[row]?.[column], zone)}
                </span>
              ))}
              <span className="v cut" style={{ width: `${(widths[row] ?? 0) * (isTable ? 0.9 : 1)}ch` }}>
                {lineText(graph, row, valueBefore(data.values[row] ?? [], index), zone)}
              </span>
            </button>
          );
        })}
        {labels.length > SERIES_MAX && <span className="quiet">and {labels.length - SERIES_MAX} more</span>}
      </div>
      {below !== null && (
        <button
          type="button"
          className="tag num"
          title={below > 0 ? `${below} more series` : "Back to the first series"}
          onClick={turn}
        >
          {below > 0 ? `+${below}` : "Top"}
        </button>
      )}
    </div>
  );
}

/** A value of a line, in the unit of its axis. */
export function lineText(
  { axisOfRow, strokes, decimals }: Drawn,
  row: number,
  value: number | null | undefined,
  zone: Zone,
) {
  return valueText(value, axisOfRow[row]?.unit, strokes[row]?.decimals ?? decimals, zone);
}

export function Swatch({ stroke }: { stroke: Stroke | undefined }) {
  return (
    <i
      className="swatch"
      style={{
        borderTopColor: stroke?.colour,
        borderTopStyle: stroke?.isPast ? "dotted" : stroke?.dash ? "dashed" : "solid",
      }}
    />
  );
}

/** Counts the entries below the visible part of the list; `null` if all fit. Many browsers show no scroll bar. */
function usePages(labels: readonly string[]) {
  const list = useRef<HTMLDivElement>(null);
  const [below, setBelow] = useState<number | null>(null);
  const count = () => {
    const box = list.current;
    if (box) {
      const end = box.scrollTop + box.clientHeight;
      const later = [...box.querySelectorAll("button")].filter((one) => one.offsetTop + one.offsetHeight / 2 > end);
      setBelow(box.scrollHeight > box.clientHeight + 2 ? later.length : null);
    }
  };
  // biome-ignore lint/correctness/useExhaustiveDependencies: other labels take other room
  useEffect(() => {
    const resized = new ResizeObserver(count);
    if (list.current) {
      resized.observe(list.current);
    }
    return () => resized.disconnect();
  }, [labels]);
  const turn = () => list.current?.scrollTo({ top: below ? list.current.scrollTop + list.current.clientHeight : 0 });
  return { list, below, count, turn };
}
