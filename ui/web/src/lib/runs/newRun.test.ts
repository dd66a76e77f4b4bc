import { expect, it } from "vitest";
import {
  actionOf,
  isSpread,
  jobOf,
  missingFor,
  missingValue,
  requestOf,
  sameHosts,
  selectorOf,
  wantedFrom,
} from "./newRun";

const asked = (query: string) => wantedFrom(new URLSearchParams(query));

it("begins with what the address asks for", () => {
  expect(asked("node=a&node=b&command=uptime")).toMatchObject({
    target: "nodes",
    nodes: ["a", "b"],
    command: "uptime",
  });
  expect(asked("cluster=web&action=tidy")).toMatchObject({ target: "cluster", cluster: "web", kind: "action" });
});

it("sends groups only for a command on several hosts, and nothing that was left empty", () => {
  const wanted = { ...asked("node=a&node=b&command=uptime"), batch: 2, timeout: "5s" } as const;
  expect(requestOf(wanted)).toEqual({ command: "uptime", batch: 2, max_failures: "0%", timeout: "5s" });
  expect(requestOf({ ...wanted, nodes: ["a"] })).toEqual({ command: "uptime", timeout: "5s" });
  expect(requestOf({ ...wanted, kind: "action", action: "tidy" })).toEqual({ action: "tidy" });
  expect(isSpread(asked("cluster=web"))).toBe(true);
});

it("saves all that was typed as an action", () => {
  const wanted = {
    ...asked("cluster=web&command=uptime"),
    sudo: true,
    timeout: "5s",
    batch: 2,
  } as const;
  expect(actionOf({ ...wanted, failures: "25%" })).toEqual({
    type: "command",
    script: "uptime",
    sudo: true,
    timeout: "5s",
    batch: 2,
    max_failures: "25%",
  });
});

it("says what is missing, one thing at a time", () => {
  const on = { on: "web01" };
  expect(missingFor(asked(""), { missing: "Choose the cluster." })).toBe("Choose the cluster.");
  expect(missingFor({ ...asked("node=a"), search: "we" }, on)).toBe("we is not chosen.");
  expect(missingFor(asked("node=a"), on)).toBe("Type a command.");
  expect(missingFor({ ...asked("node=a"), kind: "action" }, on)).toBe("Choose an action.");
  expect(missingFor(asked("node=a&command=uptime"), on)).toBeNull();
});

it("sends the values that were entered, and asks for required ones without a default", () => {
  const wanted = { ...asked("cluster=web&action=release"), values: { version: "1.4", stage: "" } };
  expect(requestOf(wanted)).toEqual({ action: "release", with: { version: "1.4" } });
  expect(
    missingValue(wanted, [
      { name: "version", required: true },
      { name: "stage", required: true, default: "test" },
    ]),
  ).toBeNull();
  expect(missingValue(wanted, [{ name: "stage", required: true }])).toBe("Enter a value for stage.");
});

it("chooses hosts by labels and patterns, and keeps the rollout in the action", () => {
  const wanted = {
    ...asked("command=up"),
    target: "selector",
    patterns: "db*, cache01 ",
    canary: 1,
    pause: "1m",
    order: "-rank",
    health: "true",
  } as const;
  expect(selectorOf(wanted)).toEqual({ nodes: ["db*", "cache01"] });
  expect(selectorOf({ ...wanted, patterns: " ", labels: "role=db" })).toEqual({ labels: "role=db" });
  expect(actionOf(wanted)).toMatchObject({ canary: 1, batch_pause: "1m", order: "-rank", health: "true" });
});

it("offers the hosts of an earlier run only if the form can choose exactly those", () => {
  const of = (step: object, node?: string) => sameHosts({ cluster: "web", node, steps: [step] } as never);
  expect(of({ target: "cluster" })).toEqual({ target: "cluster", cluster: "web" });
  expect(of({ target: "node" }, "a")).toEqual({ target: "nodes", nodes: ["a"] });
  expect(of({ target: "cluster", nodes: ["a", "b"] })).toEqual({ target: "nodes", nodes: ["a", "b"] });
  expect(of({ target: { labels: "role=db" } })).toEqual({ target: "selector", labels: "role=db", patterns: "" });
  expect(of({ target: { cluster: "web", labels: "role=db" } })).toBeNull();
  expect(of({ target: "other-nodes" }, "a")).toBeNull();
});

it("makes a job of a command only if nothing gets lost", () => {
  const typed = { ...wantedFrom(new URLSearchParams("cluster=web&command=id")), batch: 2, sudo: true };
  expect(jobOf(typed)).toEqual({ cluster: "web", batch: 2, steps: [{ script: "id", sudo: true }] });
  expect([jobOf({ ...typed, health: "true" }), jobOf({ ...typed, target: "nodes" })]).toEqual([null, null]);
});
