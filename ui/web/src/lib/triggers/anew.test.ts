import { expect, it } from "vitest";
import { beginsAnew } from "./anew";

const TRIGGER = {
  cluster: "web",
  when: [{ counter: "load", op: ">", threshold: 2 }],
  for: "60s",
  match: "any",
  aggregate: "each",
  per: "node",
  no_data: "ignore",
};
const changed = (change: object) => beginsAnew(TRIGGER, { ...TRIGGER, ...change });

it("knows which changes make a trigger that fires run its steps again", () => {
  const watched: object[] = [
    { cluster: "db" },
    { when: [{ counter: "load", op: ">", threshold: 3 }] },
    { for: "30s" },
    { match: "all" },
    { aggregate: "avg" },
    { per: "trigger" },
    { no_data: { fire_after: "3m" } },
  ];
  expect(watched.map(changed)).toEqual(watched.map(() => true));
  const others: object[] = [
    { cooldown: "5m" },
    { description: "new" },
    { steps: [] },
    { cluster: "db", enabled: false },
  ];
  expect(others.map(changed)).toEqual(others.map(() => false));
});

it("takes the same said differently for the same", () => {
  const same: object[] = [
    { for: "1m" },
    { per: undefined },
    { match: undefined, no_data: undefined },
    { when: [{ threshold: 2, op: ">", counter: "load", recover: null, instance: "" }] },
  ];
  expect(same.map(changed)).toEqual(same.map(() => false));
});

it("knows that a trigger that acts on the host that fired does so for each, unless it says otherwise", () => {
  const acts = { ...TRIGGER, steps: [{ action: "tidy", target: "firing-node" }] };
  const { per: _unsaid, ...unsaid } = acts;
  expect(beginsAnew(acts, unsaid)).toBe(false);
  expect(beginsAnew(unsaid, { ...unsaid, per: "trigger" })).toBe(true);
  expect(beginsAnew(unsaid, { ...unsaid, steps: [{ action: "tidy", target: "cluster" }] })).toBe(true);
});
