import { expect, it } from "vitest";
import { tooltipRows } from "./tooltip";

it("lists the highest shown values and the line under the cursor", () => {
  const values = Array.from({ length: 30 }, (_, row) => [row === 28 ? null : row]);
  const { rows, nearest, more } = tooltipRows(
    values,
    { values, layers: [] },
    { index: 0, value: 2.2 },
    (row) => row === 29,
  );
  expect(rows.map((one) => one.value)).toEqual([27, 26, 25, 24, 23, 22, 21, 20, 19, 2]);
  expect([nearest, more]).toEqual([2, 18]);
});

it("marks the layer that the cursor is in, even beside the line of another", () => {
  const at = (value: number) =>
    tooltipRows([[1], [9]], { values: [[1], [10]], layers: [[1, 0]] }, { index: 0, value }, () => false);
  expect([0.5, 1.5].map((value) => at(value).nearest)).toEqual([0, 1]);
});
