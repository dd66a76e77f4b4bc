import { expect, it } from "vitest";
import { cronText, PRESETS, pitfallsOf } from "./cron";

it.each([
  ["0 3 * * *", "Every day at 03:00"],
  ["* 3 * * *", "Every minute, between 03:00 and 03:59"],
  ["*/15 9-17 * * 1-5", "Every 15 minutes, between 09:00 and 17:59, Monday through Friday"],
  ["0 0 * * 0", "At 00:00, only on Sunday"],
  ["0 0 * * 7", "At 00:00, only on Sunday"],
  ["0 0 1 1 *", "At 00:00, on day 1 of the month, only in January"],
  ["0 0 L * *", "At 00:00, on the last day of the month"],
  ["0 0 15W * *", "At 00:00, on the weekday nearest day 15 of the month"],
  ["0 0 * * friL", "At 00:00, on the last Friday of the month"],
  ["0 0 * * tue#2", "At 00:00, on the second Tuesday of the month"],
])("says %s in words", (cron, text) => {
  expect(cronText(cron)).toBe(text);
});

it.each([
  "*/7 * * * *",
  "0 */5 * * *",
  "40/5 * * * *",
  "0 3 */2 * *",
  "0 3 1 * 1",
  "*/5 3,4 * * *",
  "* */2 * * *",
  "0 0 3 * * *",
  "0 25 * * *",
])("has no words for %s, because they would mislead", (cron) => {
  expect(cronText(cron)).toBeNull();
});

it("offers one run in place of sixty", () => {
  expect(pitfallsOf("* 3 * * *", 60)).toEqual([{ text: expect.stringContaining("60 times"), instead: "0 3 * * *" }]);
  expect(pitfallsOf("* * * * mon", 1440)[0]?.instead).toBe("0 0 * * mon");
  expect(pitfallsOf("* * * * *", 1440)).toEqual([]);
});

it("warns of uneven steps and of two kinds of days", () => {
  expect(pitfallsOf("*/45 * * * *", 48)[0]?.text).toContain("each hour");
  expect(pitfallsOf("0 3 1-7 * mon", 1)[0]?.text).toContain("need not match both");
});

it.each(PRESETS)("has words and no warning for $label", ({ cron }) => {
  expect(cronText(cron)).not.toBeNull();
  expect(pitfallsOf(cron, 1)).toEqual([]);
});
