import type { Extremes, Point } from "../graphs/series";
import type { Labels } from "./quote";

export interface Series {
  labels: Labels;
  points: Point[];
  /** For the steps in which it had other values than that of its point. */
  extremes?: Extremes[] | undefined;
}

/** How the peer has evaluated a query. */
interface Spans {
  step?: number | undefined;
  /** What `$__rate_interval` was, and the interval of the slowest series that it had to fit. */
  window?: number | undefined;
  interval?: number | undefined;
  /** If the extremes may not be exact: a shorter peak may have gone further. */
  resolution?: number | undefined;
}

/** Its spans are in ms. */
export interface Result extends Spans {
  series: Series[];
  /** Whether there are more series than were asked for. */
  isCut: boolean;
  warnings: string[];
}

type Sample = [seconds: number, value: string];

/** What the route `query_graph` answers. Its spans are in seconds. */
export interface Answer extends Spans {
  data:
    | { resultType: "scalar" | "string"; result: Sample }
    | { resultType: "vector" | "matrix"; result: { metric: Labels; value?: Sample; values?: Sample[] }[] };
  warnings?: string[];
  extremes?: [seconds: number, min: string, max: string][][];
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

function msOf(seconds: number | undefined): number | undefined {
  return seconds && Math.round(seconds * 1000);
}

export function resultOf({ data, warnings = [], extremes = [], step, window, interval, resolution }: Answer): Result {
  const extremesOf = (row: number) =>
    extremes[row]?.map<Extremes>(([seconds, min, max]) => [Math.round(seconds * 1000), Number(min), Number(max)]);
  return {
    series: seriesOf(data).map((one, row) => ({ ...one, extremes: extremesOf(row) })),
    isCut: warnings.includes(CUT),
    warnings: warnings.filter((one) => one !== CUT),
    step: msOf(step),
    window: msOf(window),
    interval: msOf(interval),
    resolution: msOf(resolution),
  };
}
