import { describe, expect, it } from "vitest";
import { absolute, earlier, fitting, pan, rangeIn, rangeText, refreshOf, resolve, stepFor } from "./range";

const now = 10_000_000;

describe("range", () => {
  it("reads relative and absolute ends, and falls back to the last hour", () => {
    expect(resolve({ from: "-5m", to: "now" }, now)).toEqual({ from: now - 300_000, to: now });
    expect(resolve({ from: "1000", to: "9000" }, now)).toEqual({ from: 1000, to: 9000 });
    for (const bad of [
      { from: "x", to: "now" },
      { from: "9000", to: "1000" },
      { from: "", to: "now" },
    ]) {
      expect(resolve(bad, now)).toEqual({ from: now - 3_600_000, to: now });
    }
  });

  it("pans by a part, and never beyond now", () => {
    expect(pan(absolute(1000, 9000), 0.5, now)).toEqual(absolute(5000, 13000));
    expect(pan(absolute(1000, 9000), -0.5, now)).toEqual(absolute(-3000, 5000));
    expect(pan({ from: "-1h", to: "now" }, 1, now)).toEqual(absolute(now - 3_600_000, now));
  });

  it("is said in words, and is none where the address has none", () => {
    expect(rangeIn(undefined, undefined)).toBeNull();
    expect(rangeText(rangeIn("-24h", undefined) ?? absolute(0, 1), now, "utc")).toBe("Last 24 h");
    expect(rangeText({ from: "-90m", to: "now" }, now, "utc")).toBe("Last 1 h 30 min");
    expect(rangeText(absolute(1000, 9000), now, "utc")).toBe("1 Jan 00:00:01 – 1 Jan 00:00:09");
  });

  it("steps no finer than the samples, and only where they are too many", () => {
    expect(stepFor(3_600_000, 800, 10_000)).toBeNull();
    expect(stepFor(86_400_000, 800, 10_000)).toBe(120_000);
    expect(stepFor(86_400_000, 800, 3_600_000)).toBeNull();
    expect(stepFor(86_400_000 * 900, 800, 1000)).toBe(86_400_000);
  });
});

it("reads a graph again only if its range moves with the time", () => {
  const range = { from: "-1h", to: "now" };
  expect(["30s", "off", "nonsense"].map((refresh) => refreshOf({ range, refresh }))).toEqual([30_000, false, 10_000]);
  expect(refreshOf({ range: absolute(0, 60_000), refresh: "30s" })).toBe(false);
});

it("offers a shorter range only for a sliver of samples", () => {
  const hour = 3_600_000;
  expect(fitting(hour - 60_000, 0, hour)?.from).toBe("-5m");
  expect(fitting(hour / 2, 0, hour)).toBeUndefined();
  expect(fitting(hour - 1000, hour - 300_000, hour)).toBeUndefined();
});

it("moves a range into the past, where it is still read again", () => {
  const range = earlier({ from: "-1h", to: "now" }, 60_000);
  expect(resolve(range, 10_000_000)).toEqual({ from: 6_340_000, to: 9_940_000 });
  expect(refreshOf({ range, refresh: "10s" })).toBe(10_000);
  expect(earlier({ from: "5000", to: "7000" }, -1000)).toEqual({ from: "6000", to: "8000" });
});
