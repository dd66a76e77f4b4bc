import { expect, it } from "vitest";
import { boxesOf, moved, readingOrder, resized } from "./layout";

const box = (x: number, y: number, w = 12, h = 8) => ({ x, y, w, h });

it("flows panels without a place around those that have one", () => {
  const boxes = boxesOf([{ type: "graph" }, { type: "graph", at: box(0, 0) }, { type: "number" }]);
  expect(boxes).toEqual([box(12, 0), box(0, 0), box(0, 8, 4, 3)]);
  expect(readingOrder(boxes)).toEqual([1, 0, 2]);
});

it("removes gaps and overlaps", () => {
  expect(boxesOf([box(0, 5), box(6, 5)].map((at) => ({ type: "graph", at })))).toEqual([box(0, 0), box(6, 8)]);
});

it("swaps a moved panel with its neighbour, and stops it at the edge", () => {
  expect(moved([box(0, 0, 4), box(4, 0)], 0, 1, 0)).toEqual([box(12, 0, 4), box(0, 0)]);
  expect(moved([box(0, 0, 4), box(4, 0)], 1, -1, 0)).toEqual([box(12, 0, 4), box(0, 0)]);
  expect(moved([box(0, 0), box(0, 8)], 0, 0, 1)).toEqual([box(0, 8), box(0, 0)]);
  expect(moved([box(0, 0), box(0, 8)], 1, 0, -1)).toEqual([box(0, 8), box(0, 0)]);
  expect(moved([box(12, 0)], 0, 1, 0)).toEqual([box(12, 0)]);
});

it("pushes a neighbour down to make room", () => {
  expect(resized([box(0, 0), box(12, 0)], 0, 1, 0)).toEqual([box(0, 0, 13), box(12, 8)]);
});
