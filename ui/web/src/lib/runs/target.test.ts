import { expect, it } from "vitest";
import type { Machine } from "../fleet/scaling";
import {
  fitsSelector,
  notInService,
  runFrom,
  runOnHostsPath,
  selectedTarget,
  startOf,
  targetOf,
  withoutSshText,
} from "./target";

const HOSTS = [
  { name: "db01", cluster: "db" },
  { name: "web01", cluster: "web" },
  { name: "web02", cluster: "web" },
];

it("begins a run where one comes from", () => {
  expect(runFrom("/hosts/web01", "?view=runs")).toBe("/run?node=web01");
  expect(runFrom("/nodes/web01/jvms/shop", "")).toBe("/run?node=web01");
  expect(runFrom("/admin/clusters/web", "")).toBe("/run?cluster=web");
  expect(runFrom("/clusters/web", "")).toBe("/run?cluster=web");
  expect(runFrom("/monitor", "?cluster=web&counter=load")).toBe("/run?cluster=web");
  expect(runFrom("/monitor", "?cluster=web&node=web01")).toBe("/run?node=web01");
});

it("chooses nothing for a run that comes from nowhere", () => {
  for (const path of ["/", "/hosts", "/admin/nodes/+new", "/admin/clusters", "/events", "/monitor"]) {
    expect(runFrom(path, "?filter=web")).toBe("/run");
  }
  const nothing = { cluster: "", nodes: [] };
  expect(targetOf({ target: "cluster", ...nothing }, HOSTS)).toEqual({
    missing: "Choose the cluster that it runs on.",
  });
  expect(targetOf({ target: "nodes", ...nothing }, HOSTS)).toEqual({ missing: "Choose the hosts that it runs on." });
});

it("names where a run will act, and not only on how many hosts", () => {
  const on = (chosen: object) => targetOf({ target: "nodes", cluster: "", nodes: [], ...chosen }, HOSTS);
  expect(on({ target: "cluster", cluster: "web" })).toEqual({ on: "cluster web, 2 hosts" });
  expect(on({ target: "cluster", cluster: "old" })).toEqual({ missing: "Cluster old has no hosts." });
  expect(on({ nodes: ["web01", "db01"] })).toEqual({ on: "web01, db01" });
  expect(on({ nodes: ["a", "b", "c", "d"] })).toEqual({ on: "4 hosts" });
});

it("does not count hosts that are not in service, and names them", () => {
  const stages = { web01: "in-service", web02: "reachable", web03: "requested", db01: "leaving" };
  const machines = Object.entries(stages).map(([node, stage]) => ({ node, stage }) as Machine);
  const out = notInService(machines, ["db01", "web01", "web02"]);
  expect(out.map(({ node, reason }) => `${node} ${reason}`)).toEqual(["web02 being added", "db01 being removed"]);
  const on = (target: "all" | "cluster", out: number) => targetOf({ target, cluster: "web", nodes: [] }, HOSTS, out);
  expect(on("all", 2)).toEqual({ on: "1 of 3 hosts" });
  expect(on("cluster", 1)).toEqual({ on: "cluster web, 1 of 2 hosts" });
  expect(on("cluster", 2)).toEqual({ missing: "None of these hosts is in service." });
});

it("does not say that a cluster has no hosts before they are read", () => {
  const web = { target: "cluster", cluster: "web", nodes: [] } as const;
  expect(targetOf(web, undefined)).toEqual({ missing: "The hosts of cluster web are not known yet." });
});

it("keeps a long list of hosts out of the request for the page", () => {
  expect(runOnHostsPath(["a", "b"])).toBe("/run?node=a&node=b");
  const nodes = Array.from({ length: 1001 }, (_, at) => `web${at}`);
  expect(runOnHostsPath(nodes)).toMatch(/^\/run#node=web0&.*web1000$/);
  expect(targetOf({ target: "nodes", cluster: "", nodes }, [])).toEqual({
    missing: expect.stringContaining("at most 1000"),
  });
});

it("marks a run on very many hosts, however they were chosen", () => {
  const all = Array.from({ length: 50 }, (_, at) => ({ name: `h${at}`, cluster: "web" }));
  for (const target of ["all", "cluster", "nodes"] as const) {
    const on = (some: typeof all) => targetOf({ target, cluster: "web", nodes: some.map(({ name }) => name) }, some);
    expect(on(all)).toHaveProperty("isWide", true);
    expect(on(all.slice(1))).not.toHaveProperty("isWide");
  }
  expect(selectedTarget(true, 50)).toHaveProperty("isWide", true);
});

it.each([
  ["command", { target: "cluster" }, "Run on cluster web, 2 hosts", false],
  ["webhook", { target: "cluster" }, "Run once", false],
  ["deploy-node", { target: "cluster", cluster: "empty" }, "Add 1 host to empty", true],
  ["remove-node", { target: "cluster" }, "Remove 1 host from web", true],
  ["remove-node", { target: "nodes", nodes: ["web01"] }, "Remove web01", true],
  ["remove-node", { target: "all" }, "Choose a cluster, or the hosts to remove.", false],
  ["deploy-node", { target: "nodes", nodes: ["web01"] }, "Choose the cluster that gets the new host.", false],
])("says what an action of type %s does with %j", (type, more, text, asks) => {
  const chosen = { cluster: "web", nodes: [], ...more } as never;
  const start = startOf(chosen, targetOf(chosen, HOSTS), { type } as never);
  expect(["missing" in start ? start.missing : start.label, "question" in start]).toEqual([text, asks]);
});

it("finds the hosts of a selector by their labels and by patterns of names", () => {
  const host = { name: "web.01", labels: { zone: "b" } };
  const fitting = [{ nodes: ["db*", "web.?1"] }, { labels: "zone=b", nodes: ["*"] }, { labels: "zone" }];
  const others = [{ nodes: ["web"] }, { nodes: ["w.b*"] }, { labels: "zone!=b", nodes: ["*"] }];
  expect([...fitting, ...others].filter((selector) => fitsSelector(host, selector))).toEqual(fitting);
});

it("names the chosen hosts that have no SSH profile", () => {
  const all = [
    { name: "web1", cluster: "web", ssh_profile: "ops" },
    { name: "box1", cluster: "boxes" },
  ];
  const text = (target: "all" | "cluster") => withoutSshText({ target, cluster: "web", nodes: ["box1"] }, all);
  expect([text("all"), text("cluster")]).toEqual(["box1 has no SSH profile, so the command cannot run there.", null]);
});
