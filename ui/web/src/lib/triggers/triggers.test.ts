import { expect, it } from "vitest";
import type { Schemas } from "../../api/client";
import {
  bandsOf,
  byCause,
  conditionText,
  lastMishap,
  mishapsOf,
  thresholdsOf,
  triedAs,
  troublesOn,
  worstOf,
} from "./triggers";

const trigger = {
  name: "busy",
  cluster: "web",
  for: "10s",
  per: "node",
  steps: [],
  when: [{ counter: "load1", op: ">", threshold: 2.5 }],
} as unknown as Schemas["Trigger"];

const event = (type: string, at: number, node: string) =>
  ({
    id: at,
    at: new Date(at).toISOString(),
    type,
    name: "busy",
    actor: "system",
    message: "",
    fact: { type, host: node },
  }) as Schemas["Event"];

it("says a condition in words", () => {
  expect(conditionText(trigger)).toBe("load1 > 2.5 for 10 s");
  expect(conditionText({ ...trigger, aggregate: "avg", for: "0s" })).toBe("avg of load1 > 2.5");
  const silence = { ...trigger, no_data: { fire_after: "30s" } };
  expect(conditionText(silence)).toBe("load1 > 2.5 for 10 s, or no data for 30 s");
});

it("does not pass a firing whose run failed for one that was dealt with", () => {
  const fired = "1970-01-01T00:00:01Z";
  const firings = [
    { node: "a", fired, run: 7, run_state: "failed", run_reason: "`tidy` failed on 1 of 1" },
    { node: "b", fired, run: 8, run_state: "succeeded" },
    { node: "c", fired, run: null, refused: "there is no node" },
  ];
  expect(mishapsOf({ state: "ok", firings } as unknown as Schemas["TriggerState"])).toEqual([
    { node: "a", run: 7, at: 1000, text: "run 7 failed: `tidy` failed on 1 of 1" },
    { node: "c", run: null, at: 1000, text: "no run followed: there is no node" },
  ]);
});

it("does not blame a firing that is held back for the run of the one before", () => {
  const firing = { node: "a", fired: "1970-01-01T00:00:01Z", run: 7, run_state: "failed" };
  const state = (more: object) => ({ firings: [{ ...firing, ...more }] }) as unknown as Schemas["TriggerState"];
  expect(lastMishap(state({}))?.run).toBe(7);
  expect(lastMishap(state({ held_back: "maintenance move" }))).toBeUndefined();
});

it("tells one cause for a host, not one for each of its counters", () => {
  const check = (node: string, counter: string, code?: string) =>
    ({ node, counter, ...(code ? { failure: { code, detail: "no" } } : {}) }) as Schemas["Check"];
  const all = [
    check("a", "x", "authentication"),
    check("a", "y", "authentication"),
    check("b", "x", "parse"),
    check("b", "y", "configuration"),
    check("c", "x"),
    check("d", "x", "configuration"),
    check("d", "y", "configuration"),
  ];
  const { causes, others } = byCause(all);
  expect(causes).toEqual([
    { node: "a", code: "authentication", detail: "no", counters: 2 },
    { node: "d", code: "configuration", detail: "no", counters: 2 },
  ]);
  expect(others.map((one) => one.node + one.counter)).toEqual(["bx", "by", "cx"]);
});

it("finds the worst of many states", () => {
  const of = (...states: string[]) => worstOf(states.map((state) => ({ state })));
  expect([of("ok", "pending", "firing"), of("ok", "pending"), of("ok", "no-data"), of()]).toEqual([
    "firing",
    "pending",
    "no-data",
    undefined,
  ]);
});

it("makes bands of firings, by node", () => {
  const events = [
    event("trigger-recovered", 70_000, "a"),
    event("trigger-fired", 60_000, "b"),
    event("trigger-fired", 50_000, "a"),
  ];
  expect(bandsOf(trigger, events, stateOf({ node: "b", active: true }), 100_000)).toEqual([
    { from: 40_000, to: 50_000, state: "pending", node: "a" },
    { from: 50_000, to: 60_000, state: "pending", node: "b" },
    { from: 50_000, to: 70_000, state: "firing", node: "a" },
    { from: 60_000, to: 100_000, state: "firing", node: "b" },
  ]);
});

const stateOf = (...firings: object[]) =>
  ({ trigger: "busy", enabled: true, firings }) as unknown as Schemas["TriggerState"];
const changed = (type: string, at: number) => ({ ...event(type, at, ""), object: "trigger" });
const firingsIn = (events: Schemas["Event"][], state?: Schemas["TriggerState"]) =>
  bandsOf({ ...trigger, for: "0s" }, events, state, 100_000).map(({ from, to }) => [from / 1000, to / 1000]);

it("ends a firing where its trigger was changed, and keeps it when the trigger fires again", () => {
  const again = [event("trigger-fired", 80_000, "a"), changed("updated", 60_000), event("trigger-fired", 50_000, "a")];
  expect(firingsIn(again, stateOf({ node: "a", active: true }))).toEqual([
    [50, 60],
    [80, 100],
  ]);
  expect(firingsIn([changed("deleted", 70_000), event("trigger-fired", 50_000, "a")])).toEqual([[50, 70]]);
});

it("goes on firing where a change of its trigger left alone what it watches", () => {
  const events = [changed("updated", 60_000), event("trigger-fired", 50_000, "a")];
  expect(firingsIn(events, stateOf({ node: "a", active: true }))).toEqual([[50, 100]]);
  expect(firingsIn([event("trigger-recovered", 70_000, "a"), ...events])).toEqual([[50, 70]]);
});

it("does not fire up to now where the trigger's state says that it does not fire", () => {
  const events = [changed("updated", 90_000), changed("updated", 60_000), event("trigger-fired", 50_000, "a")];
  const anew = { ...stateOf({ node: "a", active: false }), watched_from: new Date(90_000).toISOString() };
  expect(firingsIn(events, anew)).toEqual([[50, 90]]);
  expect(firingsIn(events, { ...stateOf(), enabled: false })).toEqual([[50, 60]]);
});

it("tells what triggers have against a node, and not what they have against others", () => {
  const subjects = [
    { node: "web01", state: "pending", counter: "load", value: 3 },
    { node: "web01", state: "firing", counter: "memory", value: 9 },
    { node: "web02", state: "firing", counter: "load", value: 5 },
  ];
  const states = [
    { trigger: "busy", enabled: true, subjects, more_nodes: { web09: "no-data" } },
    { trigger: "calm", enabled: true, subjects: [{ node: "web01", state: "ok" }] },
    { trigger: "off", enabled: false, subjects },
  ] as never;
  expect(troublesOn(states, "web01")).toEqual([{ trigger: "busy", state: "firing", counter: "memory", value: 9 }]);
  expect(troublesOn(states, "web09")).toEqual([{ trigger: "busy", state: "no-data", counter: null, value: null }]);
  expect(troublesOn(states, "web03")).toEqual([]);
});

it("is tested with just what was typed, or not at all", () => {
  const two = {
    ...trigger,
    when: [...(trigger.when ?? []), { counter: "cpu", op: ">", threshold: 50 }],
  } as typeof trigger;
  const tried = triedAs(two, ["100.5", " 7 "], "1m");
  expect("when" in tried && [tried.for, ...(tried.when ?? []).map((one) => one.threshold)]).toEqual(["1m", 100.5, 7]);
  expect(triedAs(two, ["100,5", ""], "soon")).toEqual({ wrong: [0, 1, 2] });
  expect(triedAs(two, ["1", "2"], "soon")).toEqual({ wrong: [2] });
});

it("draws where a trigger fires, and where it recovers if that is another value", () => {
  const when = [
    { counter: "load1", op: ">", threshold: 4, recover: 3 },
    { counter: "disk", op: ">", threshold: 90 },
  ];
  const both = { ...trigger, when } as unknown as Schemas["Trigger"];
  expect(thresholdsOf(both, "load1", "load")).toEqual([
    { value: 4, label: "fires > 4" },
    { value: 3, label: "resolves at 3", soft: true },
  ]);
  expect(thresholdsOf(both, "disk", "%", "full")).toEqual([{ value: 90, label: "full > 90 %" }]);
});
