import { expect, it } from "vitest";
import { csvText, graphCsv } from "./graphCsv";

const aligned = { times: [0, 1800], values: [[1, 2]], extremes: [[undefined, { min: 1, max: 40 }]] };

it("has the extremes of each step, under names that stay text", () => {
  expect(graphCsv({ labels: ["=a"], aligned }).split("\r\n")).toEqual([
    "time,'=a,'=a (min),'=a (max)",
    "1970-01-01T00:00:00.000Z,1,1,1",
    "1970-01-01T00:30:00.000Z,2,1,40",
  ]);
  expect(graphCsv({ labels: ["dec01"], aligned: { times: [], values: [[]] } })).toBe("time,'dec01");
});

it("promises every sample only if the points are samples", () => {
  expect(csvText(aligned, { step: null })).toBe("The CSV has every sample of this range.");
  expect(csvText(aligned, { isRolledUp: true })).toContain("the old ones are averages");
  expect(csvText(aligned, { step: 1_800_000, isCut: true })).toBe(
    "The CSV has the graph's 2 points, one for each 30 min, with their minimum and maximum, but only of the series that are drawn.",
  );
});
