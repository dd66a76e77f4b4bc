import { expect, it } from "vitest";
import { blockingRun, timesText } from "./schedules";

it("names the zone, with the words or else the fields", () => {
  expect(timesText({ cron: "0 3 * * *" })).toBe("Every day at 03:00 (UTC)");
  expect(timesText({ cron: "*/7 * * * *", time_zone: "Europe/Madrid" })).toBe("*/7 * * * * (Europe/Madrid)");
});

it("gives an interval no time zone", () => {
  expect(timesText({ every: "90m" })).toBe("Every 1 h 30 min");
});

it("is blocked by a run that has not ended only if it skips", () => {
  const last = { id: 7, created: "2026-01-02T12:00:00Z", state: "running" } as const;
  expect(blockingRun({}, last)).toBe(last);
  expect(blockingRun({}, { ...last, state: "failed" })).toBeNull();
  expect(blockingRun({ overlap: "queue" }, last)).toBeNull();
  expect(blockingRun({ enabled: false }, last)).toBeNull();
});
