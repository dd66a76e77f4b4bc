import { expect, it } from "vitest";
import type { Schemas } from "../../api/client";
import { healthOf, hostsOf, isLike, labelPatch, standText, troubleText, worstFirst } from "./nodes";

const stand = (state: string, more = {}) =>
  ({ node: "web01", state, counters: 5, failing: 0, ...more }) as Schemas["NodeState"];
const trouble = (state: string) => ({ trigger: "busy", state, counter: null, value: null });

it("says what is wrong with a node", () => {
  const away = stand("unreachable", { failing: 5, failure: { code: "authentication", detail: "no" } });
  expect(standText(away)).toBe("the host refuses the log-in");
  expect(standText(stand("failing", { failing: 2 }))).toBe("2 of 5 counters cannot be read");
  expect(standText(stand("failing", { plugin_alerts: 1 }))).toBe("1 plugin reports a problem");
});

it("lists hosts that need somebody first, and finds them by any of their words and labels", () => {
  const nodes: Schemas["Node"][] = [
    { name: "web01", cluster: "web", hostname: "10.0.0.1", labels: { app: "shop" } },
    { name: "db01", cluster: "data", hostname: "10.0.0.2", labels: { app: "shop", rack: "b" } },
  ];
  const stands = [{ node: "db01", state: "unreachable", counters: 1, failing: 1 }] as Schemas["NodeState"][];
  const hosts = worstFirst(hostsOf(nodes, stands, []));
  const like = (typed: string) => hosts.filter((host) => isLike(host, typed)).map((host) => host.node.name);
  expect(like("")).toEqual(["db01", "web01"]);
  expect(like("app=shop WEB")).toEqual(["web01"]);
  expect(like("rack=b")).toEqual(["db01"]);
  expect(like("10.0.0.1 rack=b")).toEqual([]);
});

it("lists hosts in the same state by name, with numbers as numbers", () => {
  const nodes = ["web100", "web11", "web9"].map((name) => ({ name, cluster: "web", hostname: name }));
  expect(worstFirst(hostsOf(nodes, [], [])).map(({ node }) => node.name)).toEqual(["web9", "web11", "web100"]);
});

it("puts a host that a trigger fires on before those that are not read, and not among those that are ok", () => {
  const nodes = ["idle", "ok", "hot"].map((name) => ({ name, cluster: "web", hostname: name }));
  const stands = [stand("not-read", { node: "idle" }), stand("ok", { node: "ok" }), stand("not-read", { node: "hot" })];
  const states = [{ trigger: "busy", enabled: true, subjects: [{ node: "hot", state: "firing" }] }] as never;
  const hosts = worstFirst(hostsOf(nodes, stands, states));
  expect(hosts.map(({ node, health }) => [node.name, ...health.states])).toEqual([
    ["hot", "firing", "not-read"],
    ["idle", "not-read"],
    ["ok", "ok"],
  ]);
  expect(troubleText(hosts)).toBe("1 firing, 1 not read");
  expect(hosts[0]?.health.why).toBe("busy: firing");
  expect(healthOf(stand("ok"), [trouble("pending"), trouble("firing")]).states).toEqual(["firing", "pending"]);
  expect(healthOf(stand("unreachable"), [trouble("no-data")]).states[0]).toBe("unreachable");
});

it("calls no host ok before it is known whether a trigger fires on it", () => {
  const nodes = [{ name: "web01", cluster: "web", hostname: "web01" }];
  const health = (state: string) => hostsOf(nodes, [stand(state)], undefined)[0]?.health;
  expect([health("ok"), healthOf(undefined, [])]).toEqual(Array(2).fill({ states: [], why: "not known yet" }));
  expect(health("failing")?.states).toEqual(["failing"]);
});

it("puts a host with a critical plugin before one with a warning", () => {
  const nodes = ["a", "b"].map((name) => ({ name, cluster: "web", hostname: name }));
  const stands = nodes.map(({ name }) => stand("failing", { node: name, plugin_alerts: 1 }));
  const check = (node: string, state: string) => ({ node, counter: "disk", plugin: { state } }) as Schemas["Check"];
  const hosts = worstFirst(hostsOf(nodes, stands, [], [check("a", "warning"), check("b", "critical")]));
  expect(hosts.map(({ health }) => health)).toEqual([
    { states: ["critical", "failing"], why: "disk: critical" },
    { states: ["failing"], why: "1 plugin reports a problem" },
  ]);
});

it("sets and takes off labels, and guesses nothing", () => {
  expect(labelPatch(" role = db, rack=row 4,", ["zone", "role"])).toEqual({ role: "db", rack: "row 4", zone: null });
  expect(["db", "role=", "a=1 b=2"].map((typed) => labelPatch(typed, []))).toEqual([null, null, null]);
});
