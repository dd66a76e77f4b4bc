import { expect, it } from "vitest";
import { axesOf, logRange, logSteps, valueRange } from "./axis";

it("shows a threshold near the samples, and none that would press the lines flat", () => {
  expect(valueRange(2, 4, [5])).toEqual([0, 5.4]);
  expect(valueRange(2, 4, [1000])).toEqual([0, 4.32]);
  expect(valueRange(0.4, 0.4, [1, 2])).toEqual([0, 2.16]);
  expect(valueRange(-2, 4, [-5])).toEqual([-5, 4.72]);
});

it("has a height even without samples, or if all are 0", () => {
  expect(valueRange(null, null, [5])).toEqual([0, 1]);
  expect(valueRange(0, 0, [])).toEqual([0, 1]);
});

it("keeps fixed ends, and reaches to a far threshold if asked to", () => {
  expect(valueRange(2, 4, [], { min: 1, max: 100 })).toEqual([1, 100]);
  expect(valueRange(2, 4, [], { min: 10 })).toEqual([10, 11]);
  expect(valueRange(2, 4, [1000], { showsThresholds: true })).toEqual([0, 1080]);
});

it("gives lines with another unit an axis on the right, unless all lines have that unit", () => {
  const [usual, time] = [{ colour: "" }, { colour: "", axis: { unit: "ms", max: 9 } }];
  const { axes, ofRows } = axesOf([time, usual, time], { unit: "bytes/s", min: 1 });
  expect(axes).toEqual([
    { scale: "y", unit: "bytes/s", isRight: false, min: 1 },
    { scale: "y1", unit: "ms", isRight: true, max: 9 },
  ]);
  expect(ofRows.map(({ scale }) => scale)).toEqual(["y1", "y", "y1"]);
  expect(axesOf([time], { unit: "bytes/s" }).axes).toEqual([{ scale: "y", unit: "ms", isRight: false, max: 9 }]);
  expect(axesOf([usual, { colour: "", axis: { isRight: true } }], { unit: "" }).axes).toHaveLength(2);
});

it("gives a logarithmic axis whole powers of ten, also if no value is above 0", () => {
  expect(logRange(0.3, 120, { min: 0 })).toEqual([0.1, 1000]);
  expect(logRange(Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY)).toEqual([1, 10]);
  expect(logSteps(1, 1e6, 4)).toEqual([1, 100, 1e4, 1e6]);
});

it("ignores an upper end that all samples exceed", () => {
  expect(valueRange(30, 50, [], { max: 16 })).toEqual([0, 54]);
  expect(valueRange(10, 50, [], { max: 16 })).toEqual([0, 16]);
});
