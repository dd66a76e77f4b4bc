import { expect, it } from "vitest";
import { isFlatLayer, placed } from "./stack";

const data = {
  times: [1, 2, 3],
  values: [
    [1, null, null],
    [3, 2, null],
    [4, 2, null],
  ],
};
const plain = { colour: "" };

it("stacks over the gap of one line, and keeps a gap of all", () => {
  const { values, layers } = placed(data, [plain, plain, plain], "normal", () => false);
  expect(values[2]).toEqual([8, 4, null]);
  expect(layers.join(" ")).toBe("1,0 2,1");
});

it("leaves hidden lines out of the shares", () => {
  expect(placed(data, [plain, plain, plain], "percent", (row) => row === 1).values[0]).toEqual([20, 0, null]);
});

it("keeps mirrored, unstacked and past lines out of the stack", () => {
  const second = (more: object) => placed(data, [plain, { ...plain, ...more }], "normal", () => false).values[1]?.[0];
  expect([{}, { isNegative: true }, { isUnstacked: true }, { isPast: true }].map(second)).toEqual([4, -3, 3, 3]);
});

it("tells which layers are too thin to have an outline", () => {
  const values = [
    [50, null],
    [50.1, null],
    [70, null],
  ];
  const layers: [number, number][] = [
    [1, 0],
    [2, 1],
  ];
  expect([0, 1, 2].map((row) => isFlatLayer({ values, layers }, row))).toEqual([false, true, false]);
});

it("does not add peaks that may have been at different times, and mirrors them with their line", () => {
  const extremes = [[{ min: 1, max: 40 }], [{ min: 2, max: 30 }]];
  const data = { times: [0], values: [[5], [3]], extremes };
  const of = (stack: "normal" | "percent" | null, isNegative = false) =>
    placed(data, Array(2).fill({ colour: "", isNegative }), stack, () => false).extremes;
  expect(of("normal")).toEqual([[{ min: 1, max: 40 }], [{ min: 8, max: 31 }]]);
  expect(of(null, true)?.[0]).toEqual([{ min: -40, max: -1 }]);
  expect(of("percent")).toEqual([[], []]);
});
