import { type Line, sparkline } from "../../lib/graphs/series";

export const LAST_HOUR = { from: "-1h", to: "now" };
/** The line of a young host covers only its own time, but at least this many ms. */
const SPAN_MIN_MS = 300_000;

interface Props extends Pick<Line, "points" | "extremes"> {
  title: string;
  to: number;
  max?: number;
}

/** A small line without axes. `max` is its upper edge, if the values have one. */
export function Trend({ title, points, extremes, to, max }: Props) {
  const from = Math.min(points[0]?.[0] ?? to, to - SPAN_MIN_MS);
  return (
    <svg className="trend" width="90" height="20" role="img">
      <title>{`${title} in the last ${Math.round((to - from) / 60_000)} min`}</title>
      <path d={sparkline({ points, extremes }, [from, to], 90, 20, max)} />
    </svg>
  );
}
