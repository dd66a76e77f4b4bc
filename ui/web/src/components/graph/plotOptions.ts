import uPlot from "uplot";
import { type Axis, logRange, logSteps, valueRange } from "../../lib/graphs/axis";
import { lonePoints } from "../../lib/graphs/series";
import { isFlatLayer } from "../../lib/graphs/stack";
import type { Cursor } from "../../lib/graphs/tooltip";
import { axisSteps, axisTexts, valueText } from "../../lib/graphs/value";
import type { Zone } from "../../lib/time";
import { axisTime, css, drawBands, drawExtremes, drawThresholds } from "./drawing";
import type { Drawn, GraphProps } from "./props";

/** What a plot is made for: if any of this changes, a new plot is needed. */
export interface PlotLook {
  labels: string[];
  width: number;
  height: number;
  /** Plots of one group show their cursors at the same time. */
  group: string;
  hasMarks: boolean;
  isCount: boolean;
  zone: Zone;
}

/** What a plot reports while it is drawn and used. */
export interface PlotEvents {
  /** The mouse was pressed at `x` with Shift held: the graph is dragged. */
  onGrab: (x: number) => void;
  /** The cursor stands at another point of the time axis, or has left the plot. */
  onCursor: (cursor: Cursor | null) => void;
  onResize: (plot: uPlot) => void;
  onDrawn: (plot: uPlot) => void;
}

const FONT = `11px "Geist Variable", system-ui, sans-serif`;
/** The lines of further axes are drawn on their own scales, but their axes would leave no room for the plot. */
const AXES_MAX = 3;

/** The options of uPlot. `latest` gives the present properties: what changes often is read when it is needed. */
export function plotOptions(look: PlotLook, latest: () => Drawn, events: PlotEvents): uPlot.Options {
  const { placed, strokes, stack, axes, isLog } = latest();
  const shown = axes
    .slice(0, AXES_MAX)
    .map((axis) => (stack === "percent" && !axis.isRight ? { ...axis, unit: "%" } : axis));
  const shade = (self: uPlot) => drawExtremes(self, latest().placed.extremes, latest().strokes);
  return {
    width: look.width,
    height: look.height,
    ms: 1e-3,
    padding: [look.hasMarks ? 22 : 10, axes.length > 1 ? 0 : 14, 0, 0],
    legend: { show: false },
    focus: { alpha: 0.35 },
    cursor: cursorOptions(look, latest, events),
    scales: {
      x: { time: true, range: () => [latest().from / 1000, latest().to / 1000] },
      ...Object.fromEntries(axes.map(({ scale }, index) => [scale, valueScale(index, latest)])),
      ...(isLog ? { y: logScale(latest) } : {}),
    },
    axes: [timeAxis(look), ...shown.map((axis) => (isLog && !axis.isRight ? logAxis : valueAxis)(axis, look))],
    bands: placed.layers.map(([row, below]) => ({
      series: [row + 1, below + 1],
      dir: strokes[row]?.isNegative ? 1 : -1,
    })),
    series: [{}, ...look.labels.map((label, index) => line(label, index, look, latest))],
    hooks: {
      drawClear: [(self) => drawBands(self, latest().bands ?? [])],
      // The extremes lie below the lines, but the layers of a stack would cover them.
      drawAxes: stack ? [] : [shade],
      draw: [
        ...(stack ? [shade] : []),
        (self) => {
          drawThresholds(self, latest().thresholds ?? []);
          events.onDrawn(self);
        },
      ],
      setCursor: [(self) => events.onCursor(cursorOf(self, latest()))],
      setSize: [events.onResize],
      ready: [events.onResize],
      setSelect: [(self) => zoomToSelection(self, latest())],
    },
  };
}

/** The lowest and the highest value on a scale. uPlot knows only those of the points. */
function reach({ placed, axisOfRow }: Drawn, scale: string, ofPoints: (number | null)[], floor = -Infinity) {
  const lines = placed.extremes?.filter((_, row) => axisOfRow[row]?.scale === scale) ?? [];
  const ofExtremes = lines.flat().flatMap((one) => (one ? [one.min, one.max] : []));
  const all = [...ofPoints, ...ofExtremes].filter((value): value is number => value !== null && value > floor);
  return all.length > 0 ? [all.reduce((a, b) => Math.min(a, b)), all.reduce((a, b) => Math.max(a, b))] : [];
}

function valueScale(index: number, latest: () => Drawn): uPlot.Scale {
  return {
    range: (_self, lowest, highest, scale) => {
      const { axes, strokes, stack, thresholds = [] } = latest();
      const [low = null, high = null] = reach(latest(), scale, [lowest, highest]);
      if (index > 0) {
        // An axis whose lines are all hidden has no labels.
        return low === null ? [null, null] : valueRange(low, high, [], axes[index]);
      }
      const shares = { min: strokes.some((one) => one.isNegative) ? -100 : 0, max: 100 };
      const levels = thresholds.map((one) => one.value);
      return valueRange(low, high, levels, stack === "percent" ? shares : axes[0]);
    },
  };
}

function logScale(latest: () => Drawn): uPlot.Scale {
  return {
    distr: 3,
    // 0 has no logarithm, so it is drawn at the lower end.
    clamp: (_self, _value, bottom) => bottom,
    range: (_self, lowest, highest, scale) => {
      const [low = null, high = null] = reach(latest(), scale, [lowest, highest], 0);
      return logRange(low, high, latest().axes[0]);
    },
  };
}

/** Further than this from the nearest sample, the cursor has no values. */
const NEAR_PX = 60;

function cursorOf(plot: uPlot, { axisOfRow }: Drawn): Cursor | null {
  const { idx: index, left = 0, top = 0 } = plot.cursor;
  if (typeof index !== "number") {
    return null;
  }
  const away = Math.abs(plot.valToPos(plot.data[0][index] ?? 0, "x") - left);
  const onLeftAxis = (row: number, value: number) =>
    plot.posToVal(plot.valToPos(value, axisOfRow[row]?.scale ?? "y"), "y");
  return away > NEAR_PX ? null : { index, value: plot.posToVal(top, "y"), onLeftAxis };
}

function cursorOptions({ group, labels }: PlotLook, latest: () => GraphProps, { onGrab }: PlotEvents): uPlot.Cursor {
  return {
    // If clicks were shared too, each graph of the group would zoom the page once more.
    sync: { key: group, filters: { pub: (type) => type === "mousemove", sub: () => true } },
    drag: { x: true, y: false, setScale: false },
    focus: { prox: latest().stack ? -1 : 24 },
    points: labels.length <= 12 ? { size: 6 } : { show: false },
    bind: {
      mousedown: (_self, _target, handler) => (event) => {
        if (event.shiftKey) {
          onGrab(event.clientX);
          return null;
        }
        return handler(event);
      },
      dblclick: () => () => {
        latest().onReset?.();
        return null;
      },
    },
  };
}

function timeAxis({ zone }: PlotLook): uPlot.Axis {
  return {
    stroke: css("--quiet"),
    font: FONT,
    grid: { show: false },
    ticks: { stroke: css("--line"), size: 4 },
    // Whole minutes need less room, and a narrow graph of five minutes would have only one label.
    space: (_self, _axis, from, to, width) => (to - from >= 300 && width < 330 ? 46 : 64),
    size: 26,
    gap: 3,
    values: (self, splits) => {
      const scale = self.scales["x"];
      return axisTime(zone, (scale?.max ?? 0) - (scale?.min ?? 0))(self, splits);
    },
  };
}

/** Steps between the labels of an axis for counts. */
const COUNT_STEPS = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 2000, 5000];

function valueAxis({ scale, unit, isRight }: Axis, { isCount, zone }: PlotLook): uPlot.Axis {
  const steps = isCount ? COUNT_STEPS : axisSteps(unit);
  return {
    scale,
    side: isRight ? 1 : 3,
    stroke: css("--quiet"),
    font: FONT,
    grid: {
      show: !isRight,
      stroke: css("--line"),
      width: 1,
      filter: (self, splits) => (self.data[0].length > 0 ? splits : []),
    },
    ticks: { show: false },
    size: (_self, values) => Math.max(34, Math.max(0, ...(values ?? []).map((text) => text.length)) * 6.4 + 10),
    gap: 5,
    space: 28,
    ...(steps ? { incrs: steps } : {}),
    // Without samples the scale is arbitrary, so its numbers are left out.
    values: (self, splits) => (self.data[0].length > 0 ? axisTexts(splits, unit, zone) : splits.map(() => "")),
  };
}

function logAxis(axis: Axis, look: PlotLook): uPlot.Axis {
  return {
    ...valueAxis(axis, look),
    splits: (self, _axis, low, high) => logSteps(low, high, Math.floor(self.height / 28), axis.unit),
    filter: (_self, splits) => splits,
    values: (self, splits) => splits.map((one) => (self.data[0].length > 0 ? valueText(one, axis.unit) : "")),
  };
}

function line(label: string, index: number, { labels, isCount }: PlotLook, latest: () => Drawn): uPlot.Series {
  const { strokes, stack, axisOfRow } = latest();
  const { colour, dash, isPast, isUnstacked, isBold } = strokes[index] ?? { colour: css("--quiet") };
  const draw = strokes[index]?.draw ?? latest().draw;
  const isLayer = stack && !isUnstacked && !isPast;
  return {
    label,
    scale: axisOfRow[index]?.scale ?? "y",
    stroke: isLayer ? () => (isFlatLayer(latest().placed, index) ? `${colour}00` : colour) : colour,
    ...(dash ? { dash: dash.map((length) => length * devicePixelRatio) } : {}),
    ...(isLayer ? { fill: `${colour}59` } : {}),
    width: isBold ? 2.6 : isLayer || labels.length > 40 ? 1 : 1.4,
    spanGaps: false,
    ...(isCount ? { paths: uPlot.paths.stepped?.({ align: 1 }) } : {}),
    ...(isCount && index === 0 ? { fill: `${colour}2a` } : {}),
    points: {
      show: false,
      filter: () => lonePoints(latest().placed.values[index] ?? []),
      size: 4,
      fill: colour,
    },
    ...(draw === "bars" ? { paths: uPlot.paths.bars?.({ size: [0.85, 60] }), fill: `${colour}b3`, width: 0 } : {}),
    ...(draw === "points" ? { paths: () => null, points: { show: true, size: 4, fill: colour } } : {}),
  };
}

function zoomToSelection(plot: uPlot, { onZoom }: GraphProps): void {
  const { left, width } = plot.select;
  if (width > 4) {
    const from = plot.posToVal(left, "x") * 1000;
    const to = plot.posToVal(left + width, "x") * 1000;
    plot.setSelect({ left: 0, width: 0, top: 0, height: 0 }, false);
    onZoom?.(from, to);
  }
}
