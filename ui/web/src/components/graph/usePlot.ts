import { type RefObject, useEffect, useRef, useState } from "react";
import uPlot from "uplot";
import { usePrefs } from "../../app/prefs";
import type { Cursor } from "../../lib/graphs/tooltip";
import { useScheme } from "../hooks/useScheme";
import { plotOptions } from "./plotOptions";
import { type Drawn, type GraphProps, HEIGHT } from "./props";

/** Where the plot lies within its element, in px. */
export interface Box {
  left: number;
  width: number;
}

/**
 * Draws a graph with uPlot into the element of `place`, without the series that are hidden. `cursor` is the point of the time
 * axis that the mouse is over.
 */
export function usePlot(props: Drawn) {
  const { hidden, placed, strokes, stack, min, max, fill } = props;
  const { data, labels, unit, from, to, height = HEIGHT, group = "all", isCount = false } = props;
  const { zone } = usePrefs();
  const scheme = useScheme();
  const place = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | null>(null);
  const latest = useRef(props);
  latest.current = props;
  const drawing = useRef<number | null>(null);
  const [cursor, setCursor] = useState<Cursor | null>(null);
  const [box, setBox] = useState<Box | null>(null);
  const grabbed = useDrag(plot, latest);
  const hasMarks = (props.marks?.length ?? 0) > 0;
  // The axis depends on them.
  const levels = props.thresholds?.map((one) => one.value).join();
  // A plot is kept while only its values change. If any of this changes, a new one is made.
  const look = JSON.stringify([
    labels,
    unit,
    height,
    zone,
    scheme,
    group,
    hasMarks,
    isCount,
    strokes,
    stack,
    placed.layers,
    props.draw,
    props.isLog,
    fill,
  ]);

  // biome-ignore lint/correctness/useExhaustiveDependencies: all that it depends on is in `look`
  useEffect(() => {
    const target = place.current;
    if (!target) {
      return;
    }
    const size = () => ({ width: target.clientWidth, height: fill ? target.clientHeight : height });
    const options = plotOptions({ labels, ...size(), group, hasMarks, isCount, zone }, () => latest.current, {
      onGrab: (x) => {
        grabbed.current = x;
      },
      onCursor: setCursor,
      onResize: ({ over }) => setBox({ left: over.offsetLeft, width: over.clientWidth }),
      onDrawn: (drawn) => {
        measure(drawn, drawing.current);
        drawing.current = null;
      },
    });
    const made = new uPlot(options, [[], ...labels.map(() => [])] as uPlot.AlignedData, target);
    plot.current = made;
    const resized = new ResizeObserver(() => {
      if (target.clientWidth > 0 && (size().width !== made.width || size().height !== made.height)) {
        made.setSize(size());
      }
    });
    resized.observe(target);
    return () => {
      resized.disconnect();
      made.destroy();
      plot.current = null;
    };
  }, [look]);

  // biome-ignore lint/correctness/useExhaustiveDependencies: a new plot needs its data, too
  useEffect(() => {
    drawing.current = performance.now();
    plot.current?.setData([data.times, ...placed.values] as uPlot.AlignedData);
  }, [placed, from, to, min, max, levels, look]);

  useRedraw(plot, props);
  useHidden(plot, labels, hidden, look);

  /** Dims all series but one; `null` shows all as before. */
  const focus = (row: number | null) =>
    plot.current?.setSeries(row === null ? (null as unknown as number) : row + 1, { focus: true });
  return { place, box, cursor, focus };
}

function useRedraw(plot: RefObject<uPlot | null>, { thresholds = [], bands = [] }: GraphProps): void {
  const over = JSON.stringify([thresholds, bands]);
  // biome-ignore lint/correctness/useExhaustiveDependencies: thresholds and bands are drawn over the lines
  useEffect(() => {
    plot.current?.redraw(false, true);
  }, [over]);
}

function useHidden(
  plot: RefObject<uPlot | null>,
  labels: GraphProps["labels"],
  hidden: ReadonlySet<string>,
  look: string,
): void {
  // biome-ignore lint/correctness/useExhaustiveDependencies: a new plot shows all series
  useEffect(() => {
    const now = plot.current;
    now?.batch(() => {
      for (const [index, label] of labels.entries()) {
        const show = !hidden.has(label);
        if (now.series[index + 1]?.show !== show) {
          now.setSeries(index + 1, { show });
        }
      }
    });
  }, [hidden, look]);
}

/** Records how long a graph took to draw, for the browser's own tools and for tests. */
function measure(plot: uPlot, start: number | null): void {
  const points = plot.data[0].length;
  if (start !== null && points > 0) {
    performance.measure("graph", { start, end: performance.now(), detail: { series: plot.series.length - 1, points } });
  }
}

/** Pans by dragging. Where the drag began is kept here, because a new plot may be made before it ends. */
function useDrag(plot: RefObject<uPlot | null>, latest: RefObject<GraphProps>): RefObject<number | null> {
  const grabbed = useRef<number | null>(null);
  useEffect(() => {
    const released = (event: MouseEvent) => {
      const width = plot.current?.over.clientWidth ?? 0;
      if (grabbed.current !== null && width > 0) {
        const part = (grabbed.current - event.clientX) / width;
        if (Math.abs(part) > 0.01) {
          latest.current.onPan?.(part);
        }
      }
      grabbed.current = null;
    };
    addEventListener("mouseup", released);
    return () => removeEventListener("mouseup", released);
  }, [plot, latest]);
  return grabbed;
}
