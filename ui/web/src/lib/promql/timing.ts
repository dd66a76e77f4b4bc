import { stepFor } from "../graphs/range";
import { apiSpan, spanText } from "../time";

const POINTS = 360;
const SHORTEST_STEP_MS = 1000;
/** The window of a trigger's rate is four intervals of its series, but at least this long. */
const ALERT_WINDOW_MIN_MS = 60_000;
/** Nobody is surprised by a window up to this length. */
const USUAL_WINDOW_MAX_MS = 240_000;

/** The step that a range of this length asks for, in ms. The peer lengthens a short one to the interval of the samples. */
export function stepIn(length: number): number {
  return stepFor(length, POINTS, SHORTEST_STEP_MS) ?? SHORTEST_STEP_MS;
}

/** Names the windows of rates: `Rates over 40 s and 20 min`. */
export function windowsText(windows: readonly number[]): string {
  const spans = [...new Set(windows.toSorted((a, b) => a - b).map(spanText))];
  return spans.length > 0 ? `Rates over ${spans.join(" and ")}` : "";
}

/** Whether slow readings make a window so long that it flattens peaks which the step of the graph would show. */
export function isFlattening(window: number, step: number): boolean {
  return window > Math.max(USUAL_WINDOW_MAX_MS, 2 * step);
}

function withVariables(expr: string, values: Record<string, string>): string {
  return expr.replace(/"(?:[^"\\]|\\.)*"|\$__(\w+)|\$\{__(\w+)\}/g, (whole, plain?: string, braced?: string) => {
    const name = plain ?? braced ?? "";
    return Object.hasOwn(values, name) ? (values[name] as string) : whole;
  });
}

/** Replaces Grafana's variables for the length of the range. The peer replaces those for the step. */
export function withRange(expr: string, length: number): string {
  const seconds = Math.max(1, Math.round(length / 1000));
  return withVariables(expr, { range: `${seconds}s`, range_s: String(seconds), range_ms: String(seconds * 1000) });
}

/** An expression without variables, for a trigger. Its windows must not depend on how far somebody had zoomed out. */
export function forTrigger(expr: string, length: number, interval = 0): string {
  const window = Math.max(ALERT_WINDOW_MIN_MS, 4 * interval);
  const step = window / 4;
  const values = { rate_interval: apiSpan(window), interval: apiSpan(step), interval_ms: String(step) };
  return withVariables(withRange(expr, length), values);
}
