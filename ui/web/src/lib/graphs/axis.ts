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
  const top = max ?? highest + (highest - bottom) * 0.08;
  if (top > bottom) {
    return [bottom, top];
  }
  return top === max ? [top - 1, top] : [bottom, bottom + 1];
}
