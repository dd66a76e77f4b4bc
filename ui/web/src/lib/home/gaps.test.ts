import { expect, it } from "vitest";
import { aTrouble } from "../incidents/testing";
import { gapsOf } from "./gaps";

it.each([
  [null, ["*"], "not-read", [], "box1 is not monitored yet.", "Give box1 an SSH profile"],
  ["ops", ["db"], "not-read", [], "box1 is not monitored yet.", "Collect metrics"],
  ["ops", ["web"], "not-read", [], "box1 is waiting for a reading.", undefined],
  ["ops", ["web"], "ok", [], "No trigger watches your hosts yet.", "See suggested triggers"],
  ["ops", ["web"], "ok", [{ enabled: false }], "All triggers are disabled.", undefined],
  [
    "ops",
    ["web"],
    "ok",
    [{ cluster: "db" }, { clusters: ["web"], enabled: false }],
    "No trigger watches the cluster web.",
    "See suggested triggers",
  ],
  ["ops", ["web"], "ok", [{ clusters: ["*"] }], undefined, undefined],
  [null, [], "ok", [{}], undefined, undefined],
  ["ops", ["web"], "ok", undefined, undefined, undefined],
])(
  "names what is missing with profile %s, a counter on %j, state %s and triggers %j",
  (ssh_profile, clusters, state, triggers, text, act) => {
    const nodes = [{ name: "box1", cluster: "web", ssh_profile }];
    const [gap] = gapsOf({ nodes, stands: [{ node: "box1", state }], counters: [{ clusters }], triggers } as never);
    expect([gap?.text, gap?.act?.text]).toEqual([text, act]);
  },
);

it("calls a host silent once its readings have stopped, also beside one that was never read", () => {
  const nodes = [{ name: "agent1" }, { name: "box1" }];
  const stands = [
    { node: "agent1", state: "not-read", last_contact: "2026-01-01T00:00:00Z" },
    { node: "box1", state: "not-read" },
  ];
  const gaps = gapsOf({ nodes, stands, counters: [] } as never, Date.parse("2026-01-01T08:00:00Z"));
  expect(gaps.map(({ text }) => text)).toEqual([
    "agent1 is silent: the last reading was 8 h ago.",
    "box1 is not monitored yet.",
  ]);
});

const UNHEARD = aTrouble({ check: "receivers", trigger: null, message: "nobody hears of busy" });

it.each([
  [{}, false],
  [{ steps: [{ action: "restart" }] }, true],
])("shows that a trigger with %j tells nobody, and whether Fleet may still be quiet", (more, isMinor) => {
  const advice = [UNHEARD, { ...UNHEARD, object: "action/chat" }];
  const fleet = { nodes: [], stands: [], counters: [], triggers: [{ name: "busy", ...more }], advice };
  expect(gapsOf(fleet as never)).toMatchObject([{ text: "Nobody hears of busy.", isMinor }]);
});

it("does not let one gap hide the others", () => {
  const gaps = gapsOf({
    nodes: [
      { name: "box1", cluster: "web" },
      { name: "db1", cluster: "db" },
    ],
    stands: [{ node: "box1", state: "not-read" }],
    counters: [],
    triggers: [{ name: "busy", cluster: "web" }],
    advice: [UNHEARD],
  } as never);
  expect(gaps.map(({ text }) => text)).toEqual([
    "box1 is not monitored yet.",
    "No trigger watches the cluster db.",
    "Nobody hears of busy.",
  ]);
});

it("does not count the triggers for JVMs in a cluster that has no JVM", () => {
  const nodes = [
    { name: "app1", cluster: "app", jvms: ["tomcat"] },
    { name: "app2", cluster: "app" },
    { name: "shop1", cluster: "shop", jvms: [] },
  ];
  const triggers = [{ name: "jvm-down", clusters: ["*"], labels: { suggestion: "jvm-down" } }];
  const [gap] = gapsOf({ nodes, stands: [], counters: [], triggers } as never);
  expect(gap?.text).toBe("No trigger watches the cluster shop.");
});
