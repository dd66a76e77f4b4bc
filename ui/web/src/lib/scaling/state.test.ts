import { expect, it } from "vitest";
import { explanationText, type Scaling, stateOf } from "../fleet/scaling";

const NOW = Date.parse("2026-01-01T10:00:00Z");
const FULL = "no host of the pool `spare` is free";

function growing(seconds: number, machine: object = {}): Scaling {
  const waiting = {
    reason: FULL,
    since: new Date(NOW - seconds * 1000).toISOString(),
  };
  return {
    cluster: "web",
    actual: 3,
    desired: 5,
    max: 5,
    coming: 2,
    leaving: 0,
    explanation: "It should have 5 hosts: 2 being added.",
    rules: [{ rule: "", nodes: 6, no_data: false }],
    machines: ["web-4", "web-5"].map((node) => ({ node, stage: "reserved", waiting, ...machine })),
  } as never;
}

it("names what blocks new machines in the state and in the headline", () => {
  const blocked = growing(60);
  expect(stateOf(blocked, NOW).text).toBe("blocked");
  expect(explanationText(blocked, NOW)).toBe(`It should have 5 hosts, but cannot add 2 hosts: ${FULL}.`);
});

it("gives a machine time, and more if it boots", () => {
  const boots = { stage: "started", instance: "i-1" };
  const states = [growing(5), growing(60, boots), growing(600, boots), growing(600, { stage: "leaving" })];
  expect(states.map((one) => stateOf(one, NOW).text)).toEqual(["growing", "growing", "blocked", "growing"]);
});

it("does not call a cluster steady that waits to change its size", () => {
  const text = (nodes: number, cooldown_until: string | null) =>
    stateOf({ ...growing(0), desired: 3, coming: 0, machines: [], rules: [{ nodes }], cooldown_until } as never, NOW)
      .text;
  const soon = "2026-01-01T10:01:00Z";
  expect([text(4, soon), text(2, soon), text(2, null)]).toEqual(["about to grow", "about to shrink", "steady"]);
});
