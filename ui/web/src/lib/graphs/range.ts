import { momentText, parseSpan, spanText, type Zone } from "../time";
import { momentIn, offsetIn } from "../typed/moment";
import { typedSpan } from "../typed/span";

/** A time range as it stands in the URL: relative (`-1h` to `now`) or absolute (ms since the epoch). */
export interface Range {
  from: string;
  to: string;
}

export const RANGES: { label: string; from: string }[] = [
  { label: "5 min", from: "-5m" },
  { label: "15 min", from: "-15m" },
  { label: "1 h", from: "-1h" },
  { label: "6 h", from: "-6h" },
  { label: "12 h", from: "-12h" },
  { label: "24 h", from: "-24h" },
  { label: "7 d", from: "-7d" },
  { label: "30 d", from: "-30d" },
];

/** Periods of the calendar. Their ends are words, which `rangeIn` reads in the viewer's time zone. */
export const PERIODS: (Range & { label: string })[] = [
  { label: "Today", from: "today", to: "now" },
  { label: "Yesterday", from: "yesterday", to: "yesterday" },
  { label: "This week", from: "this-week", to: "now" },
  { label: "Last week", from: "last-week", to: "last-week" },
  { label: "This month", from: "this-month", to: "now" },
  { label: "Last month", from: "last-month", to: "last-month" },
];

export const DEFAULT_RANGE: Range = { from: "-1h", to: "now" };

export function isRelative(range: Range): boolean {
  return range.to === "now";
}

function endsOf(range: Range, now: number): { from: number; to: number } | null {
  const moment = (text: string): number | null => {
    if (text === "now") {
      return now;
    }
    if (text.startsWith("-")) {
      const span = parseSpan(text.slice(1));
      return span === null ? null : now - span;
    }
    const ms = Number(text);
    return Number.isFinite(ms) && text !== "" ? ms : null;
  };
  const to = moment(range.to);
  const from = moment(range.from);
  return from === null || to === null || from >= to ? null : { from, to };
}

export function isReadable(range: Range, now: number): boolean {
  return endsOf(range, now) !== null;
}

/** The range in ms since the epoch. A range that cannot be read becomes the last hour. */
export function resolve(range: Range, now: number): { from: number; to: number } {
  return endsOf(range, now) ?? { from: now - 3_600_000, to: now };
}

/** A typed time as the end of a range: `now-6h` is `-6h`, and a date is its ms. A text that is no time stays. */
function endIn(text: string, zone: Zone, now: number, isEnd: boolean): string {
  const offset = offsetIn(text);
  if (offset === null) {
    return String(momentIn(text, now, zone, isEnd) ?? text);
  }
  // Nothing is stored ahead of now.
  return offset >= 0 ? "now" : `-${/^(?:now)?-(\d+[smhd])$/.exec(text)?.[1] ?? typedSpan(`${-offset} ms`)}`;
}

/** The range in the URL or in two fields, whose times may be as people type them; `null` if there is none. */
export function rangeIn(
  from: string | undefined,
  to: string | undefined,
  zone: Zone = "local",
  now = Date.now(),
): Range | null {
  return from ? { from: endIn(from, zone, now, false), to: endIn(to || "now", zone, now, true) } : null;
}

/** The query string for a range. */
export function searchOf({ from, to }: Range): string {
  return to === "now" ? `from=${from}` : `from=${from}&to=${to}`;
}

/** The period of the calendar that a range covers, if any. */
export function periodOf(range: Range, now: number, zone: Zone) {
  return PERIODS.find(({ from, to }) => {
    const own = rangeIn(from, to, zone, now);
    return own?.from === range.from && own.to === range.to;
  });
}

/** `Last 24 h`, `Last month`, or both ends of an absolute range. */
export function rangeText(range: Range, now: number, zone: Zone): string {
  const period = periodOf(range, now, zone);
  if (period) {
    return period.label;
  }
  const { from, to } = resolve(range, now);
  if (!isRelative(range)) {
    return `${momentText(from, zone, now)} – ${momentText(to, zone, now)}`;
  }
  if (/^\d+$/.test(range.from)) {
    return `Since ${momentText(from, zone, now)}`;
  }
  return `Last ${RANGES.find((one) => one.from === range.from)?.label ?? spanText(to - from)}`;
}

/** An absolute range between two moments in ms, at least a second long. */
export function absolute(from: number, to: number): Range {
  return { from: String(Math.round(from)), to: String(Math.round(Math.max(to, from + 1000))) };
}

/** The same range `ms` earlier. Ends that move with the clock go on moving. */
export function earlier({ from, to }: Range, ms: number): Range {
  const moved = (end: string) =>
    /^\d/.test(end) ? String(Number(end) - ms) : `-${Math.round(((parseSpan(end.slice(1)) ?? 0) + ms) / 1000)}s`;
  return { from: moved(from), to: moved(to) };
}

/** How much time is shown before and after an event, in ms. */
const AROUND_MS = 10 * 60_000;

/** The range around an event. It reaches to `now` if the time after the event is not over yet. */
export function around(from: number, to: number, now: number): Range {
  const range = absolute(from - AROUND_MS, to + AROUND_MS);
  return to + AROUND_MS > now ? { ...range, to: "now" } : range;
}

/** The range moved by a part of its length; never beyond `now`. */
export function pan(range: Range, part: number, now: number): Range {
  const { from, to } = resolve(range, now);
  const by = Math.min((to - from) * part, now - to);
  return absolute(from + by, to + by);
}

const STEPS_MS = [
  1, 2, 5, 10, 15, 20, 30, 60, 90, 120, 180, 300, 600, 900, 1200, 1800, 3600, 7200, 10800, 21600, 43200, 86400,
].map((seconds) => seconds * 1000);

/**
 * The step that gives about `points` points for a range of this length. `null` if single samples, one every `interval` ms, are
 * few enough to be shown.
 */
export function stepFor(length: number, points: number, interval: number): number | null {
  if (length / interval <= points) {
    return null;
  }
  const wanted = length / points;
  return STEPS_MS.find((step) => step >= wanted && step >= interval) ?? 86_400_000;
}

/** How often a graph of this range is read again, in ms. */
export function refreshOf({ range, refresh }: { range: Range; refresh: string }): number | false {
  const moves = isRelative(range) || range.to.startsWith("-");
  return !moves || refresh === "off" ? false : (parseSpan(refresh) ?? 10_000);
}

/** A shorter range for samples that begin at `first`, if they are only a sliver at the end of the graph. */
export function fitting(first: number, from: number, to: number): (typeof RANGES)[number] | undefined {
  const found = RANGES.find((one) => resolve({ from: one.from, to: "now" }, to).from <= first);
  const isShorter = found && resolve({ from: found.from, to: "now" }, to).from > from;
  return isShorter && to - first < (to - from) / 5 ? found : undefined;
}
