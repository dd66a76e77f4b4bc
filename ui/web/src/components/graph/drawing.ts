import type uPlot from "uplot";
import type { Stroke } from "../../lib/graphs/colours";
import type { Aligned } from "../../lib/graphs/series";
import { clockText, momentText, type Zone } from "../../lib/time";
import type { Threshold } from "../../lib/triggers/triggers";

/** A time during which a trigger was in some state, in ms. */
export interface Band {
  from: number;
  to: number;
  state: "pending" | "firing";
  /** The trigger's name, written into the band if there is room. */
  label?: string;
}

/** A horizontal line. */
export type Level = Threshold & { colour?: string | undefined };

/** A colour of the present theme, by the name of its CSS variable. */
export function css(name: string): string {
  return getComputedStyle(document.documentElement).getPropertyValue(name).trim();
}

/** The labels of the time axis: clock times, and the day where a new one begins. */
export function axisTime(zone: Zone, span: number) {
  return (_plot: uPlot, splits: number[]) =>
    splits.map((at, index) => {
      const ms = at * 1000;
      const clock = clockText(ms, zone);
      const short = splits.every((one) => one % 60 === 0) ? clock.slice(0, 5) : clock;
      const before = splits[index - 1];
      const dayOf = (moment: number) => momentText(moment, zone).split(" ").slice(0, 2).join(" ");
      const isNewDay = before === undefined ? span > 4 * 86_400 : dayOf(before * 1000) !== dayOf(ms);
      return span > 20 * 3600 && (isNewDay || clock.startsWith("00:00")) ? dayOf(ms) : short;
    });
}

/** Colours the times in which triggers fired or were about to. */
export function drawBands(plot: uPlot, bands: Band[]): void {
  const { ctx, bbox } = plot;
  ctx.save();
  ctx.beginPath();
  ctx.rect(bbox.left, bbox.top, bbox.width, bbox.height);
  ctx.clip();
  for (const state of ["pending", "firing"]) {
    // All bands are filled as one path. One by one, those of many hosts would add up to a solid block.
    const [area, edge] = [new Path2D(), new Path2D()];
    for (const band of bands.filter((one) => one.state === state)) {
      const left = plot.valToPos(band.from / 1000, "x", true);
      const width = Math.max(plot.valToPos(band.to / 1000, "x", true) - left, devicePixelRatio);
      area.rect(left, bbox.top, width, bbox.height);
      edge.rect(left, bbox.top + bbox.height - 3 * devicePixelRatio, width, 3 * devicePixelRatio);
    }
    ctx.fillStyle = css(`--${state}`);
    ctx.globalAlpha = 0.13;
    ctx.fill(area);
    ctx.globalAlpha = 0.9;
    ctx.fill(edge);
  }
  drawLabels(plot, bands);
  ctx.restore();
}

/** A single step must not be too narrow to see. */
const EXTREMES_WIDTH_MIN_PX = 2;

/** Shades the values that each line has reached between its points. */
export function drawExtremes(plot: uPlot, extremes: Aligned["extremes"] = [], strokes: readonly Stroke[]): void {
  const { ctx, bbox } = plot;
  const places = Array.from(plot.data[0], (time) => plot.valToPos(time, "x", true));
  const widths = places.map((x, at) => {
    const room = Math.min(x - (places[at - 1] ?? -Infinity), (places[at + 1] ?? Infinity) - x);
    return Math.max(EXTREMES_WIDTH_MIN_PX * devicePixelRatio, Number.isFinite(room) ? room : 0);
  });
  ctx.save();
  ctx.beginPath();
  ctx.rect(bbox.left, bbox.top, bbox.width, bbox.height);
  ctx.clip();
  ctx.globalAlpha = 0.5;
  for (const [row, line] of extremes.entries()) {
    const scale = plot.series[row + 1]?.scale ?? "y";
    // A logarithmic axis has no place for 0.
    const heightOf = (value: number) => plot.valToPos(Math.max(value, plot.scales[scale]?.min ?? value), scale, true);
    const area = new Path2D();
    for (const [at, one] of line.entries()) {
      const width = widths[at] ?? 0;
      if (one) {
        const top = heightOf(one.max);
        area.rect((places[at] ?? 0) - width / 2, top, width, Math.max(heightOf(one.min) - top, devicePixelRatio));
      }
    }
    ctx.fillStyle = strokes[row]?.colour ?? css("--quiet");
    ctx.fill(area);
  }
  ctx.restore();
}

/** Writes the names of firing triggers, each in a line of its own, so that they can be read where firings overlap. */
function drawLabels(plot: uPlot, bands: Band[]): void {
  const { ctx, bbox } = plot;
  const rows = [...new Set(bands.map((band) => band.label))];
  const height = 14 * devicePixelRatio;
  ctx.globalAlpha = 1;
  ctx.fillStyle = css("--firing");
  ctx.font = `${11 * devicePixelRatio}px "Geist Variable", system-ui`;
  ctx.textAlign = "left";
  ctx.textBaseline = "bottom";
  for (const band of bands) {
    // The name of a firing that began before the graph stands at the graph's edge.
    const left = Math.max(plot.valToPos(band.from / 1000, "x", true), bbox.left) + 4 * devicePixelRatio;
    const right = plot.valToPos(band.to / 1000, "x", true);
    if (band.label && band.state === "firing" && ctx.measureText(band.label).width < right - left) {
      const below = (rows.indexOf(band.label) + 0.4) * height;
      ctx.fillText(band.label, left, bbox.top + bbox.height - below);
    }
  }
}

/** A threshold beyond the axis is named at its edge. Otherwise the line that is left would be taken for the limit. */
export function drawThresholds(plot: uPlot, thresholds: Level[]): void {
  const { ctx, bbox } = plot;
  const px = devicePixelRatio;
  const bottom = bbox.top + bbox.height;
  ctx.save();
  ctx.lineWidth = px;
  ctx.font = `${11 * px}px "Geist Variable", system-ui`;
  ctx.textAlign = "left";
  ctx.textBaseline = "bottom";
  ctx.setLineDash([5 * px, 4 * px]);
  let before = { base: Number.NEGATIVE_INFINITY, right: 0 };
  for (const { value, label, soft, colour } of [...thresholds].sort((a, b) => b.value - a.value)) {
    const y = Math.round(plot.valToPos(value, "y", true));
    const arrow = y < bbox.top - 1 ? "↑ " : y > bottom + 1 ? "↓ " : "";
    ctx.fillStyle = colour ?? css(soft ? "--recovering" : "--firing");
    ctx.strokeStyle = ctx.fillStyle;
    if (!arrow) {
      ctx.beginPath();
      ctx.moveTo(bbox.left, y + 0.5);
      ctx.lineTo(bbox.left + bbox.width, y + 0.5);
      ctx.stroke();
    }
    if (label) {
      // On the left, where it covers only the oldest samples, or else beside the label that it would cover.
      const base = Math.max(bbox.top + 3 * px, Math.min(y, bottom) - 3 * px);
      const left = base - before.base < 12 * px ? before.right + 12 * px : bbox.left + 4 * px;
      ctx.fillText(arrow + label, left, base);
      before = { base, right: left + ctx.measureText(arrow + label).width };
    }
  }
  ctx.restore();
}
