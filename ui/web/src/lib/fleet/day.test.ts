import { expect, it } from "vitest";
import { dayText } from "./day";

it("counts a repair only if its incident has recovered", () => {
  const incidents = [
    { state: "recovered", repair: "succeeded" },
    { state: "open", repair: "succeeded" },
    { state: "recovered", repair: "failed" },
  ] as never[];
  expect(dayText(incidents, [{ type: "release" }] as never[])).toBe("3 incidents, 1 repaired, 1 release");
  expect(dayText([], [{ type: "scaling" }, { type: "scaling" }] as never[])).toBe("no incident, 2 changes of size");
});
