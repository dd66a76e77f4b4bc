import { expect, it } from "vitest";
import {
  decisionText,
  inputsText,
  type Machine,
  milestonesOf,
  peakOf,
  removing,
  renewalText,
  replacedText,
  resizeText,
  ruleText,
  type Scaling,
  saturationText,
  shrinkWarnings,
  stateOf,
  waitingText,
  wantText,
} from "./scaling";

const machine = (node: string, more: Partial<Machine> = {}): Machine => ({
  node,
  stage: "in-service",
  since: "2026-03-01T12:00:00Z",
  created: "2026-03-01T12:00:00Z",
  details: "",
  ...more,
});

it("says what each type of rule does", () => {
  const units = { memory: "%" };
  const text = (rule: Parameters<typeof ruleText>[0]) => ruleText(rule, units);
  expect(text({ type: "target", counter: "load1", value: 2.5 })).toBe("Keep avg of load1 near 2.5 on each host");
  const step = { type: "step" as const, counter: "memory", op: ">" as const, threshold: 80 };
  expect(text({ ...step, aggregate: "max", for: "1m", add: 1 })).toBe(
    "Add 1 host while max of memory > 80 % for 1 min",
  );
  expect(text({ ...step, instance: "swap", remove: "50%" })).toBe(
    "Remove 50% of the hosts while avg of memory{swap} > 80 %",
  );
  expect(text({ type: "schedule", cron: "0 7 * * 1-5", time_zone: "Europe/Madrid", min: 3, desired: 0 })).toBe(
    "At `0 7 * * 1-5` (Europe/Madrid), set: at least 3, 0 hosts at first",
  );
});

it("tells a rule without data from one that is content", () => {
  expect(wantText({ nodes: 0, no_data: false })).toBe("0 hosts");
  expect(wantText({ nodes: null, no_data: false })).toBe("no change");
  expect(wantText({ no_data: true })).toBe("no data");
});

it("shows what a new machine has gone through, and what is awaited", () => {
  const states = (stage: Machine["stage"]) => milestonesOf(stage).map(({ state }) => state);
  expect(states("reserved")).toEqual(["next", "later", "later", "later", "later"]);
  expect(states("started")).toEqual(["done", "done", "next", "later", "later"]);
  expect(states("in-service")).toEqual(["done", "done", "done", "done", "done"]);
  expect(replacedText(machine("web-1"))).toBeNull();
  expect(replacedText(machine("web-1", { replaced_because: "unreachable" }))).toMatch(/no peer reaches it/);
});

it("names the effect of a new size", () => {
  expect([resizeText(2, 2), resizeText(2, 3), resizeText(4, 2)]).toEqual(["Change", "Add 1 host", "Remove 2 hosts"]);
});

it("counts the machines that a renewal has still to replace", () => {
  const renewal = { left: 1, undoing: false, batch: 2, paused: false };
  const now = { renewal } as Scaling;
  expect(renewalText(now)).toBe("All machines are being renewed, 2 at a time: 1 old machine left.");
  expect(renewalText({ ...now, renewal: { ...renewal, paused: true } })).toMatch(/is paused: 1 old machine left/);
  expect(renewalText({ ...now, renewal: { ...renewal, left: 0 } })).toMatch(/the last old machine is being removed/);
  expect(renewalText({ ...now, renewal: { ...renewal, waits_for: "web-2" } })).toMatch(/waits until web-2 has/);
  expect(renewalText({ ...now, renewal: null })).toBeNull();
});

it("tells the advice of a forecast from what rules want", () => {
  expect(ruleText({ type: "forecast" })).toMatch(/^Recommend as many hosts/);
  expect(ruleText({ type: "forecast", act: true })).toMatch(/^Have as many hosts/);
  const inputs = [
    { rule: "avg of load1 near 2", nodes: 3, no_data: false },
    { rule: "forecast", advice: 5, no_data: false },
  ];
  expect(inputsText(inputs)).toBe(
    "the rule “avg of load1 near 2” wanted 3 hosts, and the rule “forecast” advised 5 hosts",
  );
  expect(peakOf([2, 5, 5].map((nodes, at) => ({ nodes, at: `${at}` })))?.at).toBe("1");
  expect(peakOf([])).toBeUndefined();
});

it("warns that the rules will undo a change by hand", () => {
  const rules = [{ rule: "", nodes: 4, no_data: false }];
  expect(shrinkWarnings(rules, 2)[1]).toMatch(/want 4 hosts, so the cluster will grow again/);
  expect(shrinkWarnings(rules, 4)).toHaveLength(1);
});

it("words ready measures and expressions", () => {
  expect(ruleText({ type: "target", measure: "cpu", value: 60 })).toBe("Keep CPU near 60 % on each host");
  expect(ruleText({ type: "step", expr: "rate(x[1m])", aggregate: "sum", op: ">", threshold: 5, add: 1 })).toBe(
    "Add 1 host while sum of rate(x[1m]) > 5",
  );
});

it("does not count a machine that was never made as being removed", () => {
  const machines = [machine("web-1", { stage: "leaving" }), machine("web-2", { stage: "leaving", instance: "i-2" })];
  expect(removing({ leaving: 2, machines } as Scaling)).toBe(1);
  expect(removing({ leaving: 2, machines, given_up: ["web-2"] } as Scaling)).toBe(0);
});

it("puts trouble first in the state of a cluster", () => {
  const calm = { actual: 2, desired: 2, coming: 0, leaving: 0, machines: [], rules: [] };
  const text = (more: Partial<Scaling>) => stateOf({ ...calm, ...more } as Scaling).text;
  expect(text({})).toBe("steady");
  expect(text({ desired: 3, coming: 1 })).toBe("growing");
  expect(text({ coming: 1, warnings: ["The balancer fails."] })).toBe("has warnings");
  expect(text({ max: 2, rules: [{ rule: "", nodes: 5, no_data: false }] })).toBe("at its limit");
  expect(text({ desired: 3 })).toBe("too small");
  expect(text({ desired: 4, coming: 1, failed_run: 7 })).toBe("launch failed");
  expect(text({ rules: [{ rule: "", no_data: true }] })).toBe("no data");
});

it("says what a machine waits for, and for how long", () => {
  const since = "2026-01-01T10:00:00Z";
  const waits = machine("web-1", { stage: "started", waiting: { reason: "port 22 refuses connections", since } });
  expect(waitingText(waits, Date.parse(since) + 12_000)).toBe("Waiting for 12 s: port 22 refuses connections");
  expect(waitingText(waits, Date.parse(since) + 135_000)).toBe("Waiting for 2 min: port 22 refuses connections");
  expect(waitingText(machine("web-2"), 0)).toBeNull();
});

it("explains that only a saturated CPU counts twice", () => {
  const text = (measure: "cpu" | "memory", value: number) =>
    saturationText([{ type: "target", measure, value: 60 }], [{ value }]);
  expect([text("cpu", 97), text("cpu", 96), text("memory", 99)]).toEqual([expect.any(String), null, null]);
});

it("says what a decision did", () => {
  expect(decisionText(4, 3, false)).toBe("Ordered the removal of 1 host");
  expect(decisionText(1, 3, true)).toBe("Would have ordered 2 hosts");
  expect(decisionText(1, 4, false)).toBe("Ordered 3 hosts");
});
