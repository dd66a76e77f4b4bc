import { expect, it } from "vitest";
import { usersOf } from "./users";

it("finds who sends to a receiver, in whatever way", () => {
  const all = [
    { name: "named", notify: ["ops"] },
    { name: "default" },
    { name: "nobody", notify: [] },
    { name: "late", notify: [], escalate: { after: "1h", to: ["ops"] } },
    { name: "step", notify: [], steps: [{ action: "ops" }] },
  ];
  expect(usersOf("ops", all, ["ops"]).map(({ name }) => name)).toEqual(["named", "default", "late", "step"]);
  expect(usersOf("ops", all, []).map(({ name }) => name)).toEqual(["named", "late", "step"]);
});
