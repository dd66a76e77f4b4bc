import { expect, it } from "vitest";
import { emphasised } from "./emphasis";

const LINES = {
  labels: ["a", "b", "c"],
  strokes: ["#000001", "#000002", "#000003"].map((colour) => ({ colour })),
  data: { times: [0], values: [[1], [2], [3]] },
};

it("draws the own line bold and last, with its values, and all others alike", () => {
  const { labels, strokes, data } = emphasised(LINES, [true, false, false]);
  expect([labels, data.values]).toEqual([
    ["b", "c", "a"],
    [[2], [3], [1]],
  ]);
  expect(strokes.map(({ isBold }) => isBold)).toEqual([undefined, undefined, true]);
  expect(strokes[0]).toEqual(strokes[1]);
});

it("keeps the colours if no line is the own one", () => {
  expect(emphasised(LINES, [false, false, false])).toEqual(LINES);
});
