import { expect, it } from "vitest";
import { nodeStates, objects } from "../../api/queries";
import { scaling } from "../../api/scaling";
import { rendered } from "../../components/rendered";
import type { Scaling as Data } from "../../lib/fleet/scaling";
import { Scaling } from "./Scaling";

const TIME = "2026-03-01T12:00:00Z";

const SIZE: Data = {
  cluster: "web",
  policy: "web",
  desired: 3,
  actual: 2,
  min: 1,
  max: 4,
  coming: 1,
  leaving: 0,
  explanation: "It should have 3 hosts: 1 being added.",
  cooldown_until: null,
  in_flight: 1,
  rules: [],
  forecast: [],
  renewal: null,
  dry_run: false,
  decisions: [{ at: TIME, from: 2, to: 3, reason: "avg of `load1` is 4", inputs: [], dry_run: false }],
  machines: [],
};

function textOf(data: Data, more: Parameters<typeof rendered>[1] = []): string {
  return rendered(<Scaling name="web" />, [[scaling("web"), data], ...more]).text.replaceAll(/\s+/g, " ");
}

it("says what a cluster does, how far its new machines are, and until when it waits", () => {
  const machine = { node: "web-3", stage: "started" as const, since: TIME, created: TIME, details: "t3.small", run: 7 };
  const growing = textOf({ ...SIZE, machines: [machine] });
  expect(growing).toContain("It should have 3 hosts: 1 being added.");
  expect(growing).toMatch(/Desired 3 In service 2 Being added 1 Limits 1 to 4/);
  expect(growing).toMatch(/web-3 requested \(done\) booted \(done\) SSH configured in service t3.small/);
  expect(growing).not.toContain("The wait ends at");
  expect(textOf({ ...SIZE, cooldown_until: new Date(Date.now() + 60_000).toISOString() })).toContain(
    "The wait ends at",
  );
});

it("says that there is no policy", () => {
  const text = textOf({ ...SIZE, policy: null, desired: null, min: null, max: null, decisions: [] });
  expect(text).toContain(
    "web has no scaling policy, so it does not grow or shrink by itself. An admin can create one.",
  );
});

it("names a balancer that lags, also without a policy", () => {
  const warnings = ["Its balancer on `lb2` did not confirm the list of members yet."];
  expect(textOf({ ...SIZE, policy: null, warnings })).toContain("Its balancer on lb2 did not confirm");
});

it("says which hosts in service are down", () => {
  const nodes = [..."abc"].map((name) => ({ name, cluster: name === "c" ? "db" : "web" }));
  const states = nodes.map(({ name }) => ({ node: name, state: "unreachable" }));
  const text = textOf({ ...SIZE, out_of_service: { b: [] } }, [
    [objects("node"), nodes],
    [nodeStates, states],
  ]);
  expect(text).toContain("Counted as in service: a cannot be reached");
});

it("says which hosts are in which load balancer", () => {
  const hosts = [
    { host: "a", health: "failing", in_balancer: false, rule: "failing", detail: "it has failed the health check" },
    { host: "b", health: "healthy", in_balancer: true, rule: "in-service", detail: "it serves" },
  ];
  const clusters = [{ name: "web", balancers: [{ action: "haproxy", target: { node: "lb" } }] }];
  const text = textOf({ ...SIZE, hosts }, [[objects("cluster"), clusters]]);
  expect(text).toContain("haproxy on lb");
  expect(text).toMatch(/a failing no it has failed the health check b healthy yes it serves/);
});

it("blames a failed launch on a decision only while its hosts are missing", () => {
  const policies = [[objects("scaling-policy"), [{ name: "web", rules: [] }]]] as Parameters<typeof textOf>[1];
  expect(textOf({ ...SIZE, failed_run: 7 }, policies)).toMatch(/2 → 3 launch failed/);
  expect(textOf({ ...SIZE, actual: 3, failed_run: 7 }, policies)).not.toMatch(/2 → 3 launch failed/);
});
