import { expect, it } from "vitest";
import { withBrakes } from "./brakes";

const ACTS = { steps: [{}] };

it("gives brakes only to a new trigger, and only with its first step", () => {
  expect(withBrakes({}, ACTS, true)).toMatchObject({ at_once: 1, give_up: { after: 3, within: "1h", per_node: true } });
  expect([withBrakes({}, ACTS, false), withBrakes(ACTS, ACTS, true)]).toEqual([ACTS, ACTS]);
  expect(withBrakes(ACTS, { steps: [], at_once: 1 }, true)).toEqual({ steps: [] });
});

it("takes evidence for no repair", () => {
  const looks = { steps: [{ evidence: true }] };
  expect(withBrakes({}, looks, true)).toEqual(looks);
  expect(withBrakes(looks, { steps: [{ evidence: true }, {}] }, true)).toMatchObject({ at_once: 1 });
});
