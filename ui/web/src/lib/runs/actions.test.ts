import { expect, it } from "vitest";
import { isFound, successRate, usesOf } from "./actions";

it.each([
  [0, 0, null],
  [2, 1, 67],
  [999, 1, 99],
  [1, 999, 1],
  [3, 0, 100],
  [0, 3, 0],
])("rates %i successes and %i failures as %s", (succeeded, failed, rate) => {
  expect(successRate({ succeeded, failed })).toBe(rate);
});

it("finds an action by all of the words", () => {
  const action = { name: "tidy", type: "command", script: "true", labels: { team: "shop" } } as const;
  expect(["TIDY team=shop", "tidy db", ".*"].map((search) => isFound(action, search))).toEqual([true, false, false]);
});

it("lists everything that names an action", () => {
  const steps = [{ action: "other" }, { action: "it" }];
  const uses = usesOf("it", {
    schedules: [
      { name: "nightly", steps },
      { name: "unrelated", steps: [] },
    ],
    triggers: [{ name: "busy", notify: ["it"], escalate: { to: ["it"] } }],
    policies: [{ cluster: "shop", deploy: "it" }],
    actions: [{ name: "grow", steps }],
    defaults: ["it"],
  } as never);
  expect(uses.map(({ name, how }) => `${name}: ${how}`)).toEqual([
    "nightly: step 2",
    "busy: receiver, escalation",
    "shop: adds hosts",
    "grow: step 2",
    "Receivers: default receiver",
  ]);
});

it("finds an action among the balancers of a policy, and as the heartbeat", () => {
  const policies = [{ cluster: "web", deploy: "add", balancers: [{ action: "call" }] }];
  const uses = usesOf("call", {
    triggers: [],
    schedules: [],
    actions: [],
    defaults: [],
    heartbeat: "call",
    policies,
  } as never);
  expect(uses.map(({ how }) => how)).toEqual(["updates load balancers", "heartbeat"]);
});
