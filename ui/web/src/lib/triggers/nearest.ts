import type { Line } from "../graphs/series";

/** At most `max` lines: those with the highest values, or with the lowest if a trigger fires below its threshold. */
export function nearestToFiring(lines: readonly Line[], isBelow: boolean, max: number): readonly Line[] {
  if (lines.length <= max) {
    return lines;
  }
  return lines
    .map((line) => ({ line, peak: Math.max(...line.points.map(([, value]) => (isBelow ? -value : value))) }))
    .sort((a, b) => b.peak - a.peak)
    .slice(0, max)
    .map(({ line }) => line);
}
