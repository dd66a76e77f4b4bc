import { expect, it } from "vitest";
import { withRateLimits } from "./rateLimits";

const ACTS = { steps: [{}] };

it("gives rate limits only to a new trigger, and only with its first step", () => {
  expect(withRateLimits({}, ACTS, true)).toMatchObject({
    at_once: 1,
    give_up: { after: 3, within: "1h", per_node: true },
  });
  expect([withRateLimits({}, ACTS, false), withRateLimits(ACTS, ACTS, true)]).toEqual([ACTS, ACTS]);
  expect(withRateLimits(ACTS, { steps: [], at_once: 1 }, true)).toEqual({ steps: [] });
});

it("takes evidence for no repair", () => {
  const looks = { steps: [{ evidence: true }] };
  expect(withRateLimits({}, looks, true)).toEqual(looks);
  expect(withRateLimits(looks, { steps: [{ evidence: true }, {}] }, true)).toMatchObject({ at_once: 1 });
});
