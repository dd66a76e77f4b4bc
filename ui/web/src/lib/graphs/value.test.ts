import { expect, it } from "vitest";
import { axisSteps, axisTexts, bytesText, countText, exactText, listText, plural, valueText } from "./value";

it("keeps the digits that tell a value from others", () => {
  expect(valueText(0.61)).toBe("0.61");
  expect(valueText(99.95, "%")).toBe("99.95 %");
  expect(valueText(0.00004)).toBe("0.00004");
  expect(valueText(99.996, "%")).toBe("99.996 %");
  expect([valueText(99.9996, "%"), valueText(79.9996, "%")]).toEqual(["99.9996 %", "80 %"]);
  expect(valueText(0.1 + 0.2)).toBe("0.3");
  expect(valueText(12.3456)).toBe("12.35");
  expect(valueText(123_456)).toBe("123.5 k");
  expect(valueText(1234.5)).toBe("1235");
  expect(valueText(null)).toBe("–");
});

it("scales what has a unit", () => {
  expect(valueText(3 * 1024 ** 2, "bytes")).toBe("3 MiB");
  expect(valueText(0.012, "s")).toBe("12 ms");
  expect(valueText(14.6, "%")).toBe("14.6 %");
  expect([valueText(3 * 1024 ** 2, "bytes/s"), valueText(5, "/s")]).toEqual(["3 MiB/s", "5 /s"]);
  expect(valueText(512, "MiB")).toBe("512 MiB");
  expect(valueText(0.5, "load")).toBe("0.5");
  expect(bytesText(100)).toBe("100 B");
});

it("shows thresholds as they were set", () => {
  expect(exactText(99.999_5, "%")).toBe("99.9995 %");
  expect(exactText(2 * 1024 ** 3, "bytes")).toBe("2 GiB");
  expect(exactText(1e9, "bytes")).toBe("1000000000 bytes");
  expect(exactText(1_234_567)).toBe("1.234567 M");
  expect(exactText(0.25, "s")).toBe("250 ms");
});

it("counts", () => {
  expect(countText(1234567)).toBe("1\u202f234\u202f567");
  expect(plural(1, "node")).toBe("1 node");
  expect(plural(0, "entry", "entries")).toBe("0 entries");
});

it("steps through bytes in numbers that their labels show whole", () => {
  const labels = axisSteps("bytes")?.map((step) => valueText(step, "bytes")) ?? [];
  expect(labels.slice(0, 12).concat(labels[28] ?? "")).toEqual([
    "1 B",
    "2 B",
    "4 B",
    "8 B",
    "16 B",
    "32 B",
    "64 B",
    "128 B",
    "256 B",
    "512 B",
    "1 KiB",
    "2 KiB",
    "256 MiB",
  ]);
  expect(axisSteps("bytes/s")).toEqual(axisSteps("bytes"));
  expect(axisSteps("load")).toBeNull();
});

it("names the first of many, and counts the others", () => {
  expect(listText(["a", "b", "c"])).toBe("a, b, c");
  expect(listText(["a", "b", "c", "d", "e"])).toBe("a, b, c and 2 more");
  expect(listText(Array(10_000).fill("a"), 1)).toBe("a and 9\u202f999 more");
  expect(listText(["a", "b", "c"], 1)).toBe("a and 2 more");
});

it("knows the units of dashboards", () => {
  expect(valueText(0.256, "ratio", 0)).toBe("26 %");
  expect(valueText(12, "percent")).toBe("12 %");
  expect(valueText(1.5e9, "bits/s")).toBe("1.5 Gbit/s");
  expect(valueText(2.4e9, "Hz")).toBe("2.4 GHz");
  expect(valueText(1500, "ms")).toBe("1.5 s");
  expect([0, 0.000_02, 90, 600, 864_000].map((one) => valueText(one, "s"))).toEqual([
    "0 s",
    "20 µs",
    "90 s",
    "10 min",
    "10 d",
  ]);
  expect(valueText(Number.POSITIVE_INFINITY, "bytes")).toBe("∞");
});

it("gives the labels of an axis one prefix", () => {
  expect(axisTexts([0, 5e6, 1e7], "", "utc")).toEqual(["0", "5 M", "10 M"]);
  expect(axisTexts([-5000, 0, 10_000], "/s", "utc")).toEqual(["-5 k/s", "0 /s", "10 k/s"]);
  expect(valueText(5e6)).toBe("5 M");
});

it("never puts a prefix before another one", () => {
  const texts = ["MiB", "kB/s", "µs", "min", "kW"].map((unit) => valueText(20_480, unit));
  expect(texts).toEqual(["20 GiB", "20.48 MB/s", "20.48 ms", "14.22 d", "20.48 MW"]);
  expect(valueText(150_004, "none")).toBe("150004");
});

it("writes Unix times as dates", () => {
  expect(valueText(1_798_635_600_000, "date-ms", 2, "utc")).toBe("2026-12-30 13:00:00");
  expect(valueText(Date.now() / 1000 - 7300, "ago")).toBe("2 h ago");
  expect(valueText(1e17, "date")).toBe("100 P");
});
