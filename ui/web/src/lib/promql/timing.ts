import type { Schemas } from "../../api/client";
import { isPlain } from "../fleet/fleet";
import { stepFor } from "../graphs/range";
import { apiSpan, parseSpan } from "../time";

/** The length of a range, the step between its points, and how often its metrics are read, in ms. */
export interface Timing {
  length: number;
  step: number;
  interval: number;
}

const USUAL_INTERVAL_MS = 15_000;
const QUICK_INTERVAL_MS = 60_000;
const POINTS = 360;

/** Whether a type of counter with labels can be the source of an expression's metrics. */
function mayYield(type: string, expr: string): boolean {
  if (/\b(jvm|tomcat|hikaricp)_|\bjvm\s*=/.test(expr)) {
    return type !== "peers" && type !== "linux";
  }
  return !expr.includes("node_") || (type !== "peers" && type !== "jvm");
}

/** The intervals of the counters that may be the source of these expressions: those that they name, or any with labels. */
function intervalsOf(exprs: readonly string[], counters: readonly Schemas["Counter"][]): number[] {
  return exprs.flatMap((expr) => {
    // A counter may be named like a label, such as `cpu`.
    const bare = expr.replace(/\w+\s*[=!]~?=?\s*"[^"]*"|\b(by|without|on|ignoring)\s*\([^)]*\)/g, "");
    const words = new Set(bare.match(/[\w.:-]+/g));
    const named = counters.filter((one) => isPlain(one) && words.has(one.name));
    const sources = named.length > 0 ? named : counters.filter((one) => !isPlain(one) && mayYield(one.type, expr));
    return sources.map((one) => parseSpan(one.interval ?? "10s") ?? 0);
  });
}

/** How often the metrics of these expressions are read. Of the counters that may be their source, the slowest counts. */
export function intervalOf(exprs: readonly string[], counters: readonly Schemas["Counter"][]): number {
  return Math.max(0, ...intervalsOf(exprs, counters)) || USUAL_INTERVAL_MS;
}

/**
 * Like `intervalOf`, for a trigger. Slow counters count only if there are no others: a window that is too short shows as an empty
 * graph in the form, but one of days would hide every peak unnoticed.
 */
export function alertIntervalOf(expr: string, counters: readonly Schemas["Counter"][]): number {
  const all = intervalsOf([expr], counters);
  const quick = all.filter((interval) => interval <= QUICK_INTERVAL_MS);
  return Math.max(USUAL_INTERVAL_MS, ...(quick.length > 0 ? quick : all));
}

export function timingOf(length: number, interval: number): Timing {
  const shortest = Math.max(1000, Math.min(interval, USUAL_INTERVAL_MS));
  return { length, interval, step: stepFor(length, POINTS, shortest) ?? shortest };
}

/** Replaces Grafana's variables for times, such as `$__rate_interval`. */
export function withTimes(expr: string, { length, step, interval }: Timing): string {
  const seconds = Math.max(1, Math.round(length / 1000));
  const values = new Map([
    ["interval", apiSpan(step)],
    ["interval_ms", String(step)],
    // Long enough to leave out no sample between two steps, and to survive a failed reading.
    ["rate_interval", apiSpan(Math.max(step + interval, 4 * interval))],
    ["range", `${seconds}s`],
    ["range_s", String(seconds)],
    ["range_ms", String(seconds * 1000)],
  ]);
  return expr.replace(
    /"(?:[^"\\]|\\.)*"|\$__(\w+)|\$\{__(\w+)\}/g,
    (whole, plain?: string, braced?: string) => values.get(plain ?? braced ?? "") ?? whole,
  );
}
