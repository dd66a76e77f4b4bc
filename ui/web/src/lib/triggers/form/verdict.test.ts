import { expect, it } from "vitest";
import { verdictOf } from "./verdict";

const at = "2026-01-01T00:00:00Z";
const firings = [{ node: "a", recovered: at }, { node: "b" }, { node: "a" }].map((one) => ({
  ...one,
  at,
  evidence: [],
}));

it("counts the firings, and the hosts that have not recovered", () => {
  expect(verdictOf({ firings, samples: 9, truncated: false }, "week")).toEqual({
    state: "firing",
    text: "Would have fired 3 times in the last week, and fires now on 2 hosts.",
    hosts: ["a", "b"],
  });
});

it("does not call a trigger calm if values or firings are missing", () => {
  expect(verdictOf({ firings: [], samples: 9, truncated: false }, "day").state).toBe("ok");
  expect(verdictOf({ firings: [], samples: 0, truncated: false }, "day").state).toBe("unknown");
  expect(verdictOf({ firings: firings.slice(0, 1), samples: 9, truncated: true }, "day").state).toBe("unknown");
});

it("says that it fires now although only the first firings are listed", () => {
  expect(verdictOf({ firings, samples: 9, truncated: true }, "day")).toMatchObject({
    state: "firing",
    text: "Would have fired at least 3 times in the last day, and fires now on at least 2 hosts.",
  });
});
