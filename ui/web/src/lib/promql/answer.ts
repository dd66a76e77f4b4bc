import type { Point } from "../graphs/series";
import { fullName } from "./names";
import type { Labels } from "./quote";

export interface Series {
  labels: Labels;
  points: Point[];
}

export interface Result {
  series: Series[];
  /** Whether there are more series than were asked for. */
  isCut: boolean;
  warnings: string[];
}

type Sample = [seconds: number, value: string];

/** What Prometheus's API answers to a query. */
export interface Answer {
  data:
    | { resultType: "scalar" | "string"; result: Sample }
    | { resultType: "vector" | "matrix"; result: { metric: Labels; value?: Sample; values?: Sample[] }[] };
  warnings?: string[];
}

const CUT = "results truncated due to limit";

function pointOf([seconds, value]: Sample): Point {
  return [Math.round(seconds * 1000), Number(value.replace("Inf", "Infinity"))];
}

function seriesOf(data: Answer["data"]): Series[] {
  switch (data.resultType) {
    case "scalar":
      return [{ labels: {}, points: [pointOf(data.result)] }];
    case "string":
      throw new Error("The result is a text. Only numbers can be shown.");
    default:
      return data.result.map(({ metric, value, values = [] }) => ({
        labels: metric,
        points: (value ? [value] : values).map(pointOf),
      }));
  }
}

export function resultOf({ data, warnings = [] }: Answer): Result {
  return { series: seriesOf(data), isCut: warnings.includes(CUT), warnings: warnings.filter((one) => one !== CUT) };
}

/** A result that goes on with the points of a later one, in at most `limit` series. */
export function continued(first: Result, later: Result, limit: number): Result {
  const all = new Map(first.series.map((one) => [fullName(one.labels), one]));
  for (const { labels, points } of later.series) {
    const key = fullName(labels);
    all.set(key, { labels, points: [...(all.get(key)?.points ?? []), ...points] });
  }
  return { ...first, series: [...all.values()].slice(0, limit), isCut: first.isCut || later.isCut || all.size > limit };
}
