import { expect, it } from "vitest";
import { isDescriptionBehind } from "./description";

const DISK = { expr: "used > 90", for: "5m", description: "A disk has been more than 90 % full for 5 minutes." };

it("finds a description that an edit of the condition has left behind", () => {
  expect(isDescriptionBehind(DISK, { ...DISK, expr: "used > 80" })).toBe(true);
  const stopped = { expr: "up == 0", for: "1m", description: "It has been down for a minute." };
  expect(isDescriptionBehind(stopped, { ...stopped, for: "10m" })).toBe(true);
});

it("leaves alone other edits, an edited description, and one without limits", () => {
  expect(isDescriptionBehind(DISK, { ...DISK, notify: ["chat"] })).toBe(false);
  expect(isDescriptionBehind(DISK, { ...DISK, expr: "used > 80", description: "Above 80 %." })).toBe(false);
  const plain = { ...DISK, description: "Call the storage team." };
  expect(isDescriptionBehind(plain, { ...plain, expr: "used > 80" })).toBe(false);
});
