import type { Stroke } from "./colours";
import { isBytes } from "./value";

/** Thresholds further away than this many times the range of the samples are left out of the axis. */
const REACH = 3;

export interface Bounds {
  /** Fixed ends of the axis. */
  min?: number | null | undefined;
  max?: number | null | undefined;
  /** Whether the axis reaches to all thresholds, however flat that makes the lines. */
  showsThresholds?: boolean | undefined;
}

/**
 * From which value to which a graph goes. It shows all samples, and those thresholds that are near enough to leave the
 * lines readable.
 */
export function valueRange(
  low: number | null,
  high: number | null,
  thresholds: readonly number[],
  { min, max, showsThresholds }: Bounds = {},
): [number, number] {
  if (low === null || high === null || !Number.isFinite(low) || !Number.isFinite(high)) {
    return [0, 1];
  }
  const reach = REACH * (high - Math.min(low, 0) || Math.abs(high) || 1);
  const within = thresholds.filter((one) => one <= high + reach && one >= low - reach);
  // A line at which a trigger recovers brings along the one at which it fires.
  const above = REACH * Math.max(0, ...within);
  const near = thresholds.filter((one) => showsThresholds || within.includes(one) || (one > high && one < above));
  const bottom = min ?? Math.min(0, low, ...near);
  const highest = Math.max(high, ...near);
  // An author may have typed the size of their own disk. An upper end below all samples would leave the graph blank.
  const top = typeof max === "number" && max >= low ? max : highest + (highest - bottom) * 0.08;
  if (top > bottom) {
    return [bottom, top];
  }
  return top === max ? [top - 1, top] : [bottom, bottom + 1];
}

/** Powers of 32 are round numbers of bytes. */
function baseOf(unit: string): number {
  return isBytes(unit.replace(/\/s$/, "")) ? 32 : 10;
}

/** The power to which the base must be raised, without the noise of floating point. */
function logOf(value: number, base: number): number {
  return Number((Math.log(value) / Math.log(base)).toFixed(9));
}

/** The ends of a logarithmic axis are whole powers. `low` is the lowest value above 0. */
export function logRange(
  low: number | null,
  high: number | null,
  { min, max, unit = "" }: Partial<Axis> = {},
): [number, number] {
  const base = baseOf(unit);
  const positive = (...values: (number | null | undefined)[]) =>
    values.find((one) => Number.isFinite(one) && Number(one) > 0) ?? 1;
  const bottom = Math.floor(logOf(positive(min, low), base));
  const top = Math.max(bottom + 1, Math.ceil(logOf(positive(max, high), base)));
  return [base ** bottom, base ** top];
}

/** The whole powers from `low` to `high`, or as many of them as there is room for. */
export function logSteps(low: number, high: number, most: number, unit = ""): number[] {
  const base = baseOf(unit);
  const first = Math.round(logOf(low, base));
  const powers = Math.round(logOf(high, base)) - first;
  const every = Math.ceil(powers / Math.max(1, most - 1)) || 1;
  return Array.from({ length: Math.floor(powers / every) + 1 }, (_, at) => base ** (first + at * every));
}

/** What the style of a line may say about its axis. */
export interface AxisWish extends Pick<Bounds, "min" | "max"> {
  unit?: string | null | undefined;
  isRight?: boolean | undefined;
}

export interface Axis extends Bounds {
  /** uPlot's name of its scale. Thresholds are drawn on the scale `y`. */
  scale: string;
  unit: string;
  isRight: boolean;
}

/**
 * The axes of a graph, and that of each line. The first is on the left. Lines that ask for the right side, and those with another
 * unit, get further axes there.
 */
export function axesOf(strokes: readonly Stroke[], graph: Bounds & { unit: string }): { axes: Axis[]; ofRows: Axis[] } {
  const plain = (unit: string) => (unit === "short" ? "" : unit);
  const keyOf = ({ unit, isRight }: AxisWish = {}) => `${isRight ? "right" : "left"} ${plain(unit ?? graph.unit)}`;
  const wishes = new Map<string, AxisWish>();
  for (const { axis } of strokes) {
    wishes.set(keyOf(axis), { ...axis, ...wishes.get(keyOf(axis)) });
  }
  const keys = [...wishes.keys()];
  const first = [keyOf(), ...keys.filter((key) => key.startsWith("left")), ...keys].find((key) => wishes.has(key));
  const axisOf = (key: string, index: number): Axis => {
    const { unit, isRight, min, max } = wishes.get(key) ?? {};
    const own = { scale: index === 0 ? "y" : `y${index}`, unit: plain(unit ?? graph.unit), isRight: index > 0 };
    return index === 0 && !isRight
      ? { ...own, min: graph.min ?? min, max: graph.max ?? max, showsThresholds: graph.showsThresholds }
      : { ...own, min, max };
  };
  const ordered = [...new Set([first ?? keyOf(), ...keys])];
  const axes = ordered.map(axisOf);
  return { axes, ofRows: strokes.flatMap(({ axis }) => axes[ordered.indexOf(keyOf(axis))] ?? []) };
}
