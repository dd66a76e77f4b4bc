import { expect, it } from "vitest";
import { leadOf } from "./rise";

it.each([
  ["a sudden rise", [40, 40, 40, 40, 40], 10],
  ["a rise over days", [89.9, 89.8, 89, 84, 50], 24 * 60],
  ["a jump from just below the limit", [88, 88, 87.5, 88, 87], 10],
  ["a short history", [89.5, 87], 60],
  ["a value that was always above", [95, 95, 95, 95, 95], 10],
])("looks back far enough for %s", async (_, values, minutes) => {
  const left = [...values];
  expect(await leadOf([{ op: ">", value: 90 }], async () => left.shift())).toBe(minutes * 60_000);
});
