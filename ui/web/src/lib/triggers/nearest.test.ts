import { expect, it } from "vitest";
import type { Line } from "../graphs/series";
import { nearestToFiring } from "./nearest";

it("keeps the lines on the side at which the trigger fires", () => {
  const lines = [5, 1, 9].map((value) => ({ label: String(value), points: [[0, value]] }) as Line);
  expect(nearestToFiring(lines, false, 1)).toEqual([lines[2]]);
  expect(nearestToFiring(lines, true, 1)).toEqual([lines[1]]);
});
