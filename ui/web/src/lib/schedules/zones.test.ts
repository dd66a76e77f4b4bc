import { expect, it } from "vitest";
import { timeIn, zoneNamed, zonesWith } from "./zones";

const ZONES = ["America/New_York", "Europe/Berlin", "Asia/Istanbul", "Europe/Istanbul"];

it("finds a zone by a part of its city", () => {
  expect(zonesWith(ZONES, "new y")).toEqual(["America/New_York"]);
});

it("completes a city only if one zone has it", () => {
  expect(["berlin", "Istanbul", "lin", ""].map((typed) => zoneNamed(ZONES, typed))).toEqual([
    "Europe/Berlin",
    "Istanbul",
    "lin",
    "",
  ]);
});

it("shows a time in its zone, and says so if it cannot", () => {
  expect(timeIn("Europe/Berlin", "2026-07-01T23:00:00Z")).toBe("Thu 2 Jul 2026, 01:00");
  expect(timeIn("Mars/Olympus", "2026-07-01T23:00:05Z")).toBe("Wed 1 Jul 2026, 23:00:05 UTC");
});
