import type { Schemas } from "../../api/client";
import { isPlain } from "../fleet/fleet";
import { stepFor } from "../graphs/range";
import { apiSpan, parseSpan, spanText } from "../time";

/** The length of a range, the step between its points, and how often its metrics are read, in ms. */
export interface Timing {
  length: number;
  step: number;
  interval: number;
  /** Whether only the value at the end of the range is read. */
  isInstant?: boolean;
}

export const USUAL_INTERVAL_MS = 15_000;
const QUICK_INTERVAL_MS = 60_000;
const POINTS = 360;

/** Whether a type of counter with labels can be the source of an expression's metrics. */
function mayYield(type: string, expr: string): boolean {
  if (/\b(jvm|tomcat|hikaricp)_|\bjvm\s*=/.test(expr)) {
    return type !== "peers" && type !== "linux";
  }
  return !expr.includes("node_") || (type !== "peers" && type !== "jvm");
}

function spanOf(counter: Schemas["Counter"]): number {
  return parseSpan(counter.interval ?? "10s") ?? 0;
}

/** The plain counters that an expression names. */
function namedIn(expr: string, counters: readonly Schemas["Counter"][]): Schemas["Counter"][] {
  // A counter may be named like a label, such as `cpu`.
  const bare = expr.replace(/\w+\s*[=!]~?=?\s*"[^"]*"|\b(by|without|on|ignoring)\s*\([^)]*\)/g, "");
  const words = new Set(bare.match(/[\w.:-]+/g));
  return counters.filter((one) => isPlain(one) && words.has(one.name));
}

/** The intervals of the counters that may be the source of these expressions: those that they name, or any with labels. */
function intervalsOf(exprs: readonly string[], counters: readonly Schemas["Counter"][]): number[] {
  return exprs.flatMap((expr) => {
    const named = namedIn(expr, counters);
    const hasOthers = named.length === 0 || selectorsOfRates(expr).some((one) => namedIn(one, counters).length === 0);
    const others = hasOthers ? counters.filter((one) => !isPlain(one) && mayYield(one.type, expr)) : [];
    return [...named, ...others].map(spanOf);
  });
}

/** The longest time between two readings of the counters that may be the source of these expressions. */
export function intervalOf(exprs: readonly string[], counters: readonly Schemas["Counter"][]): number {
  return Math.max(0, ...intervalsOf(exprs, counters)) || USUAL_INTERVAL_MS;
}

const RATE_INTERVAL = /\$\{?__rate_interval\b/;
const STRING = String.raw`"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'`;
const RATED = new RegExp(
  String.raw`${STRING}|([\w:]*\s*\{(?:${STRING}|[^}"'])*\}|[\w:]+)\s*\[\s*\$\{?__rate_interval\b`,
  "g",
);

function selectorsOfRates(expr: string): string[] {
  return [...new Set([...expr.matchAll(RATED)].flatMap(([, selector]) => selector?.trim() ?? []))];
}

export function hasRateInterval(expr: string): boolean {
  return RATE_INTERVAL.test(expr);
}

/**
 * The selectors whose series must be looked up to know the window of an expression's rates. There are none if all counters that
 * may be their source have the same interval.
 */
export function ratedIn(expr: string, counters: readonly Schemas["Counter"][]): string[] {
  const differ = new Set(intervalsOf([expr], counters)).size > 1;
  return differ ? selectorsOfRates(expr) : [];
}

/**
 * How often the series in the rates of an expression are read. `jobs` are the values of their label `job`, which names their
 * counter. Without such a counter, slow counters count only if there are no others: a window that is too short shows as an empty
 * graph, but one of days would hide every peak unnoticed.
 */
export function rateIntervalOf(
  expr: string,
  counters: readonly Schemas["Counter"][],
  jobs: readonly string[] = [],
): number {
  const sources = counters.filter((one) => !isPlain(one) && jobs.includes(one.name));
  if (sources.length > 0) {
    return Math.max(...sources.map(spanOf));
  }
  const all = intervalsOf([expr], counters);
  const quick = all.filter((interval) => interval <= QUICK_INTERVAL_MS);
  // Series of another job are pushed, at an interval that no counter tells.
  const least = jobs.length > 0 ? USUAL_INTERVAL_MS : 0;
  return Math.max(least, ...(quick.length > 0 ? quick : all)) || USUAL_INTERVAL_MS;
}

/** Like `rateIntervalOf`, for a trigger, whose window is at least a minute. */
export function alertIntervalOf(...of: Parameters<typeof rateIntervalOf>): number {
  return Math.max(USUAL_INTERVAL_MS, rateIntervalOf(...of));
}

/**
 * `$__rate_interval` in ms. It is long enough to leave out no sample between two steps, and to survive a failed reading. A single
 * value has no steps to bridge, and must not become the mean of hours because somebody has zoomed out.
 */
export function rateWindow({ step, interval, isInstant }: Omit<Timing, "length">): number {
  const bridged = isInstant ? Math.min(step, USUAL_INTERVAL_MS) : step;
  return Math.max(bridged + interval, 4 * interval);
}

/** Names the windows of rates: `Rates over 40 s and 20 min`. */
export function windowsText(windows: readonly number[]): string {
  const spans = [...new Set(windows.toSorted((a, b) => a - b).map(spanText))];
  return spans.length > 0 ? `Rates over ${spans.join(" and ")}` : "";
}

/** Whether slow readings make a window so long that it flattens peaks which the step of the graph would show. */
export function isFlattening(window: number, step: number): boolean {
  return window > Math.max(4 * QUICK_INTERVAL_MS, 2 * step);
}

export function timingOf(length: number, interval: number): Timing {
  const shortest = Math.max(1000, Math.min(interval, USUAL_INTERVAL_MS));
  return { length, interval, step: stepFor(length, POINTS, shortest) ?? shortest };
}

/** Replaces Grafana's variables for times, such as `$__rate_interval`. */
export function withTimes(expr: string, timing: Timing): string {
  const { length, step } = timing;
  const seconds = Math.max(1, Math.round(length / 1000));
  const values = new Map([
    ["interval", apiSpan(step)],
    ["interval_ms", String(step)],
    ["rate_interval", apiSpan(rateWindow(timing))],
    ["range", `${seconds}s`],
    ["range_s", String(seconds)],
    ["range_ms", String(seconds * 1000)],
  ]);
  return expr.replace(
    /"(?:[^"\\]|\\.)*"|\$__(\w+)|\$\{__(\w+)\}/g,
    (whole, plain?: string, braced?: string) => values.get(plain ?? braced ?? "") ?? whole,
  );
}
