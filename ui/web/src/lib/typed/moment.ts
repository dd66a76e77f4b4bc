/** Moments as people type them, and as Grafana's links have them: `yesterday`, `now-6h`, `2026-12-28 22:00`. */

import type { Zone } from "../time";
import { parseSpan } from "./span";

const DAYS: Record<string, number> = { yesterday: -1, today: 0, tomorrow: 1 };
const CLOCK = String.raw`(\d\d?):(\d\d)(?::(\d\d(?:\.\d+)?))?`;
const WRITTEN = new RegExp(
  String.raw`^(?:(\d{4})-(\d\d?)-(\d\d?)|(yesterday|today|tomorrow))?(?:(?:^|t|\s+)${CLOCK}\s*(z|utc|[+-]\d\d:?\d\d)?)?$`,
);

/** How far a text such as `now-6h`, `6 h ago` or `in 2 days` lies from now, in ms. `null` for any other text. */
export function offsetIn(typed: string): number | null {
  const text = typed.trim();
  if (/^now$/i.test(text)) {
    return 0;
  }
  const [, before, ago, ahead] =
    /^(?:(?:(?:now\s*)?-|last\s)(.+)|(.+)\sago|(?:(?:now\s*)?\+|in\s)(.+))$/i.exec(text) ?? [];
  const span = parseSpan(before ?? ago ?? ahead ?? "");
  return span === null || ahead ? span : -span;
}

type Day = [year: number, month: number, day: number];

function dayOf(at: number, zone: Zone, later = 0): Day {
  const date = new Date(at);
  return zone === "utc"
    ? [date.getUTCFullYear(), date.getUTCMonth(), date.getUTCDate() + later]
    : [date.getFullYear(), date.getMonth(), date.getDate() + later];
}

function momentOf(day: Day, zone: Zone, hour = 0, minute = 0): number {
  return zone === "utc" ? Date.UTC(...day, hour, minute) : new Date(...day, hour, minute).getTime();
}

function exists([year, month, day]: Day): boolean {
  return year >= 1970 && dayOf(Date.UTC(year, month, day), "utc").join() === [year, month, day].join();
}

/** How far a zone such as `+01:00` or `z` is ahead of UTC, in ms. */
function aheadBy(zone: string): number {
  const [, sign, hours = 0, minutes = 0] = /([+-])(\d\d):?(\d\d)/.exec(zone) ?? [];
  return (sign === "-" ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 60_000;
}

const MONTHS = "january february march april may june july august september october november december".split(" ");

/** Rewrites `28 dec`, `dec 28` and `28 december 2025`. The page itself writes dates like that. */
function withIsoDate(text: string, thisYear: number): string {
  return text.replace(/^(?:(\d\d?) ([a-z]{3,})|([a-z]{3,}) (\d\d?))\b,?(?: (\d{4}),?)?/, (all, ...parts) => {
    const [day, name, nameFirst, dayLast, year = thisYear] = parts;
    const month = MONTHS.findIndex((one) => one.startsWith(name ?? nameFirst)) + 1;
    return month > 0 ? `${year}-${month}-${day ?? dayLast}` : all;
  });
}

function with24Hours(text: string): string {
  return text.replace(/(?<=^|\s)(0?[1-9]|1[0-2])((?::\d\d){0,2}) ?([ap])m\b/, (_, hour, rest, half) => {
    return `${(hour % 12) + (half === "p" ? 12 : 0)}${rest || ":00"}`;
  });
}

function writtenIn(text: string, now: number, zone: Zone, isEnd: boolean): number | null {
  const [whole, year, month, date, word = "today", hour, minute, second = 0, own] = WRITTEN.exec(text) ?? [];
  const day: Day = year ? [Number(year), Number(month) - 1, Number(date)] : dayOf(now, own ? "utc" : zone, DAYS[word]);
  if (!whole || (year && !exists(day))) {
    return null;
  }
  if (hour === undefined) {
    return momentOf(day, zone, isEnd ? 24 : 0);
  }
  if (Number(hour) * 60 + Number(minute) > 24 * 60 || Number(minute) > 59 || Number(second) >= 60) {
    return null;
  }
  const at = momentOf(day, own ? "utc" : zone, Number(hour), Number(minute));
  return at + Math.round(Number(second) * 1000) - aheadBy(own ?? "");
}

/** The first day of a period such as `last month`, `this-week` or `2026-12`, or of the next one if `isEnd`. A week begins on Monday. */
function periodIn(text: string, now: number, zone: Zone, isEnd: boolean): Day | null {
  const [, which, unit, namedYear, namedMonth] =
    /^(?:(this|last)[ -](week|month|year)|([2-9]\d{3})-(0[1-9]|1[0-2]))$/.exec(text) ?? [];
  const later = Number(isEnd) - Number(which === "last");
  const [year, month, day] = dayOf(now, zone);
  switch (unit) {
    case "week":
      return [year, month, day - ((new Date(Date.UTC(year, month, day)).getUTCDay() + 6) % 7) + 7 * later];
    case "month":
      return [year, month + later, 1];
    case "year":
      return [year + later, 0, 1];
    default:
      return namedYear ? [Number(namedYear), Number(namedMonth) - 1 + later, 1] : null;
  }
}

/**
 * The moment in a text, in ms since the epoch, or `null`. A day, week or month is its beginning, or its end if `isEnd`. Dates
 * such as `1/2/2026` are refused, because they are other days in other countries.
 */
export function momentIn(typed: string, now: number, zone: Zone, isEnd = false): number | null {
  const text = typed.trim();
  if (/^(\d{10}|\d{13})$/.test(text)) {
    return Number(text.padEnd(13, "0"));
  }
  const period = periodIn(text.toLowerCase(), now, zone, isEnd);
  if (period) {
    return momentOf(period, zone);
  }
  const offset = offsetIn(text.replace(/\/d$/, ""));
  if (offset !== null) {
    const at = text.endsWith("/d") ? momentOf(dayOf(now + offset, zone), zone, isEnd ? 24 : 0) : now + offset;
    return Number.isNaN(new Date(at).getTime()) ? null : at;
  }
  // In a link, the plus of a zone has become a space.
  const written = text.replace(/(T[\d:.]+) (?=\d)/, "$1+").toLowerCase();
  return writtenIn(with24Hours(withIsoDate(written, dayOf(now, zone)[0])), now, zone, isEnd);
}
