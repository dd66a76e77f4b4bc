import { expect, it } from "vitest";
import { numberError, readingOf, typedNumber } from "./number";

it("reads numbers with a point, a sign or an exponent", () => {
  expect(["2.5", " -3 ", ".5", "1.", "1e3", ""].map((text) => typedNumber(text))).toEqual([
    2.5,
    -3,
    0.5,
    1,
    1000,
    undefined,
  ]);
});

it.each(["1,000", "2,5", "1 000", "10m", "0x10", "1e999", "1.000.000"])("keeps %s as text", (text) => {
  expect(typedNumber(text)).toBe(text);
});

it("names what a comma may mean", () => {
  expect(numberError("1,000")).toBe("Write it without a comma: 1000 or 1.");
  expect(numberError("0,125")).toBe("Write it without a comma: 0.125.");
  expect(numberError("1,000", { integer: true })).toBe("Write it without a comma: 1000.");
});

it("neither rounds nor clamps", () => {
  const texts = ["1.000", "2.5", "0", "9007199254740993"];
  expect(texts.map((text) => typedNumber(text, { integer: true, min: 1 }))).toEqual(texts);
  expect(numberError(70_000, { max: 65_535 })).toBe("It must be at most 65535.");
});

it("takes a percentage only where its worth is known", () => {
  expect(["60%", " 60 % ", "60", "%"].map((text) => typedNumber(text, { percent: 1 }))).toEqual([60, 60, 60, "%"]);
  expect(typedNumber("57%", { percent: 0.01 })).toBe(0.57);
  expect(typedNumber("60%")).toBe("60%");
});

it.each([
  ["10k", undefined, 10_000],
  ["1.1 M", "requests", 1_100_000],
  ["80%", "%", 80],
  ["80 %", "ratio", 0.8],
  ["2 GB", "bytes", 2e9],
  ["2gb", "", 2e9],
  ["2 GiB", "MiB", 2048],
  ["2 TiB", "bytes", 2 ** 41],
  ["5 MB/s", "bytes/s", 5e6],
  ["100 Mbit/s", "bits/s", 1e8],
  ["250 ms", "s", 0.25],
  ["2 min", "ms", 120_000],
  ["70 °C", "°C", 70],
])("reads %s in the unit %s", (text, unit, meant) => {
  expect(typedNumber(text, { unit })).toBe(meant);
});

it.each([
  ["2 GB", undefined],
  ["2 GB", "%"],
  ["2 Gb", "bytes"],
  ["2 G", "MiB"],
  ["5 MB/s", "bytes"],
  ["5 MB/s", "bits/s"],
  ["80%", "bytes"],
  ["80%", ""],
])("does not guess what %s is in the unit %s", (text, unit) => {
  expect(typedNumber(text, { unit })).toBe(text);
});

it("says how it has read a number, unless that is plain", () => {
  expect(["2 GB", "1.000", "2.5", "x", ""].map((text) => readingOf(text, { unit: "bytes" }))).toEqual([
    "That is 2000000000 bytes.",
    "That is 1 bytes.",
    null,
    null,
    null,
  ]);
  expect(numberError("80%", { unit: "" })).toBe("Write 80 if the values go up to 100, or 0.8 if they go up to 1.");
});
