import { type Extremes, type Line, type Point, type SeriesName, seriesKey } from "./series";

/** Samples usually arrive within this time, in ms. */
const LATE_MS = 5000;

/**
 * Values of several nodes together, without the steps that are not over at `now`: some nodes are still missing in these. The
 * counter is read every `interval` ms.
 */
export function finishedSteps<P extends readonly (number | undefined)[]>(
  points: readonly P[],
  { now, step, interval }: { now: number; step: number; interval: number },
): P[] {
  const over = now - step - Math.min(interval, LATE_MS);
  return points.filter(([begin = 0]) => begin <= over);
}

type Sampled = SeriesName & { points: number[][] };

/** Gives each series the minimum and the maximum of those steps in which they differ. */
export function withExtremes<T extends Sampled>(series: T[], lows: Sampled[], highs: Sampled[]) {
  const lowsOf = new Map(lows.map((one) => [seriesKey(one), one.points as Point[]]));
  const highsOf = new Map(highs.map((one) => [seriesKey(one), one.points as Point[]]));
  return series.map((one) => {
    const low = new Map(lowsOf.get(seriesKey(one)));
    const all = (highsOf.get(seriesKey(one)) ?? []).map<Extremes>(([at, max]) => [at, low.get(at) ?? max, max]);
    return { ...one, extremes: all.filter(([, min, max]) => min < max) };
  });
}

/** The extremes of a result of PromQL, for a counter's graph. There, a step has the time of its beginning instead of its end. */
export function atBeginnings(extremes: Line["extremes"], step: number): Extremes[] {
  return (extremes ?? []).map(([time, min, max]) => [Math.ceil(time / step - 1) * step, min, max]);
}

/** The aggregates of each step that a summary needs. An average alone would hide the extremes. */
export const SUMMED = ["min", "max", "sum", "count", "last"] as const;

/** The samples of a series over a range, in a few numbers. */
export interface Summary {
  min: number;
  max: number;
  avg: number;
  count: number;
  last: number | undefined;
}

/** Makes a summary from the aggregates of each step, in the order of `SUMMED`. */
export function summaryOf(steps: readonly (readonly number[])[]): Summary {
  const [min = [], max = [], sum = [], counts = [], last = []] = steps;
  const total = (values: readonly number[]) => values.reduce((a, b) => a + b, 0);
  const count = total(counts);
  return {
    min: min.reduce((a, b) => Math.min(a, b), Number.POSITIVE_INFINITY),
    max: max.reduce((a, b) => Math.max(a, b), Number.NEGATIVE_INFINITY),
    avg: total(sum) / count,
    count,
    last: last.at(-1),
  };
}

/**
 * The last sample before `to`, if its time is known. Steps do not have the times of their samples, so `newest` is used if it is
 * not later.
 */
export function lastSample(
  { points, step }: { points: readonly Point[]; step: number | null },
  newest: Point | undefined,
  to: number,
): Point | undefined {
  return newest && newest[0] <= to ? newest : step === null ? points.at(-1) : undefined;
}
