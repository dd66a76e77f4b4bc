import { expect, it } from "vitest";
import { gapOf } from "./gaps";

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
    const gap = gapOf({ nodes, stands: [{ node: "box1", state }], counters: [{ clusters }], triggers } as never);
    expect([gap?.text, gap?.act?.text]).toEqual([text, act]);
  },
);

it.each([
  [{}, [], "The trigger host-down notifies nobody."],
  [{}, ["slack"], undefined],
  [{}, undefined, undefined],
  [{ notify: ["slack"] }, [], undefined],
  [{ notify: [] }, [], undefined],
  [{ steps: [{ action: "restart" }] }, [], undefined],
  [{ escalate: { to: ["pager"] } }, [], undefined],
])("warns of a trigger with %j that would do nothing with the default receivers %j", (more, usual, text) => {
  const triggers = [
    { name: "host-down", ...more },
    { name: "off", enabled: false },
  ];
  expect(gapOf({ nodes: [], stands: [], counters: [], triggers, usual } as never)?.text).toBe(text);
});
