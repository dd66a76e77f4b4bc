import { afterEach, expect, it, vi } from "vitest";
import { isReadable, rangeIn } from "../graphs/range";
import { momentIn } from "./moment";

const now = Date.parse("2026-12-30T10:00:00Z");

afterEach(() => vi.unstubAllEnvs());

it.each([
  ["now", "2026-12-30T10:00Z"],
  ["now-6h", "2026-12-30T04:00Z"],
  ["Now - 6 hours", "2026-12-30T04:00Z"],
  ["90 min ago", "2026-12-30T08:30Z"],
  ["last 12 h", "2026-12-29T22:00Z"],
  ["in 2 days", "2027-01-01T10:00Z"],
  ["now-1d/d", "2026-12-29T00:00Z"],
  ["Yesterday", "2026-12-29T00:00Z"],
  ["yesterday 22:00", "2026-12-29T22:00Z"],
  ["28 Dec 22:00:05", "2026-12-28T22:00:05Z"],
  ["3 September 2025", "2025-09-03T00:00Z"],
  ["Dec 28, 10 pm", "2026-12-28T22:00Z"],
  ["yesterday 12:30am", "2026-12-29T00:30Z"],
  ["9:30", "2026-12-30T09:30Z"],
  ["2026-12-28", "2026-12-28T00:00Z"],
  [" 2026-12-28 22:00 ", "2026-12-28T22:00Z"],
  ["2026-12-28 22:00:05.123 UTC", "2026-12-28T22:00:05.123Z"],
  ["2026-12-28T22:00:00-05:30", "2026-12-29T03:30Z"],
  ["2026-12-28T22:00:00 01:00", "2026-12-28T21:00Z"],
  ["1798624800", "2026-12-30T10:00Z"],
])("reads %s", (text, meant) => {
  expect(momentIn(text, now, "utc")).toBe(Date.parse(meant));
});

it.each([
  "",
  "soon",
  "2026",
  "1/2/2026",
  "2026-02-30",
  "25:00",
  "13pm",
  "30 Feb",
  "2 marks",
  "22:61",
  "now-1M",
  "now-99999999999w",
])("refuses %j", (text) => {
  expect(momentIn(text, now, "utc")).toBeNull();
});

it("takes days from the local calendar, also one of 23 hours", () => {
  vi.stubEnv("TZ", "Europe/Berlin");
  const monday = Date.parse("2026-03-29T22:30Z");
  expect([false, true].map((isEnd) => momentIn("yesterday", monday, "local", isEnd))).toEqual(
    ["2026-03-28T23:00Z", "2026-03-29T22:00Z"].map(Date.parse),
  );
});

it.each([
  ["last-month", "2026-02-28T23:00Z", "2026-03-31T22:00Z"],
  ["This month", "2026-03-31T22:00Z", "2026-04-30T22:00Z"],
  ["last week", "2026-03-22T23:00Z", "2026-03-29T22:00Z"],
  ["last-year", "2024-12-31T23:00Z", "2025-12-31T23:00Z"],
  ["2025-12", "2025-11-30T23:00Z", "2025-12-31T23:00Z"],
])("takes %s from the local calendar", (text, ...ends) => {
  vi.stubEnv("TZ", "Europe/Berlin");
  const firstOfApril = Date.parse("2026-03-31T22:30Z");
  expect([false, true].map((isEnd) => momentIn(text, firstOfApril, "local", isEnd))).toEqual(ends.map(Date.parse));
});

it("keeps a range moving if it was typed relative to now", () => {
  expect(rangeIn("now-6h", "now", "utc", now)).toEqual({ from: "-6h", to: "now" });
  expect(rangeIn("2 days ago", "now-1d", "utc", now)).toEqual({ from: "-2d", to: "-1d" });
  expect(rangeIn("yesterday", "yesterday", "utc", now)).toEqual({ from: "1798502400000", to: "1798588800000" });
  expect(isReadable({ from: "soon", to: "now" }, now)).toBe(false);
});
