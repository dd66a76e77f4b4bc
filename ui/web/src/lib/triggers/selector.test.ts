import { expect, it } from "vitest";
import { fitsLabels, fixedLabels, namesAlert } from "./selector";

it.each([
  ["role=db, zone!=b,ssd,!spare", true],
  ["role==db,zone=b", false],
  ["role=~db|web", true],
  ["role=~d", false],
  ["role!~db|web", false],
  ["rack!~r.*", true],
  ['zone =~ "a\\d{1,3}",role=db', true],
  ["role=~(?i)DB", true],
  ["home==~ops", true],
  ["role!~db(", false],
])("reads the selector %s", (selector, fits) => {
  expect(fitsLabels(selector, { role: "db", zone: "a12", ssd: "", home: "~ops" })).toBe(fits);
});

it("takes no pattern for a fixed label", () => {
  expect(fixedLabels('cluster=~"web,role=db",zone=a,rack!=b')).toEqual({ zone: "a" });
});

it("knows which alerts a selector names", () => {
  const selectors = ["alertname=disk,node=a", "alertname=~disk|cpu", "alertname!=cpu", "node=a"];
  expect(selectors.map((one) => namesAlert(one, "disk"))).toEqual([true, true, false, false]);
});
