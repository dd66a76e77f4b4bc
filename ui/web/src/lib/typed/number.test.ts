import { expect, it } from "vitest";
import { numberError, typedNumber } from "./number";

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

it.each(["1,000", "2,5", "1 000", "10k", "0x10", "1e999", "1.000.000"])("keeps %s as text", (text) => {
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
