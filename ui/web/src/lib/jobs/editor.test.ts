import { expect, it } from "vitest";
import type { Schemas } from "../../api/client";
import { mistakesInSteps, splitByKind, withTarget } from "../schedules/form";
import { unknownVariables, withReleaseOptions, withTargetInJob } from "./form";
import type { Job } from "./jobs";
import { batchSizes, mistakesInPace, paceOf, paceText, runsOf, stopsAfter, typedFailures, withPace } from "./pace";
import { askedBy, requestFor, startOf } from "./start";
import { variablesIn } from "./variables";

const actions: Schemas["Action"][] = [{ name: "switch", type: "command", script: "ln -s $version $target" }];

it.each([
  ['install "$version" $HOME $1 $RSCALER_NODE', ["version"]],
  ["awk '{print $name}' # $note\necho \\$price \"it's $who's\"", ["who"]],
  ['dir=/srv; for file in a; do read -r line; echo "$dir $file $line"; done; run --tag=$tag', ["tag"]],
  ["#!/usr/bin/perl\nprint $x", []],
])("finds the variables that %j needs", (script, names) => {
  expect(variablesIn(script).map(({ name }) => name)).toEqual(names);
});

it("offers only the variables that nothing gives a step, also those of a saved action", () => {
  const steps = [{ script: "echo $target", result: "target" }, { action: "switch" }];
  const offered = (at: number) => unknownVariables({ steps }, at, actions).map(({ name }) => name);
  expect([offered(0), offered(1)]).toEqual([["target"], ["version"]]);
  expect(unknownVariables({ steps, parameters: [{ name: "version" }] }, 1, actions)).toEqual([]);
});

it("stops after one more failure than a job bears", () => {
  expect(["", "1", "3", "25 %", "0"].map(typedFailures)).toEqual([undefined, 0, 2, "25%", "0"]);
  expect([0, 2, "25%"].map(stopsAfter)).toEqual(["1", "3", "25%"]);
  expect(paceText({ batch: 2 }, "web")).toBe("On web, 2 at a time, stop after 1 failure.");
  expect([...mistakesInPace({ drain: true, max_failures: "0" }).keys()]).toEqual(["/max_failures", "/batch"]);
});

it("splits hosts into batches", () => {
  expect(batchSizes({ batch: 2, canary: 1 }, 6)).toEqual([1, 2, 2, 1]);
  expect(batchSizes({ batch: "10%" }, 2)).toEqual([1, 1]);
  expect(batchSizes({ batch: 5, drain: true }, 3)).toEqual([2, 1]);
});

it("adds a target only where a step has no default", () => {
  const steps = [{ script: "migrate", target: { node: "db" } }, { script: "x" }, { action: "switch" }];
  expect(withTargetInJob({ steps, batch: 1 }, actions, null)).toBeNull();
  expect(withTargetInJob({ steps }, actions, null)?.steps).toEqual([
    steps[0],
    steps[1],
    { action: "switch", target: "cluster" },
  ]);
  expect(withTarget({ steps: [{ script: "x" }] }, actions, [])?.steps).toEqual([{ script: "x", target: "cluster" }]);
  expect([...mistakesInSteps({ steps: [{}, { verify: "" }, { reboot: true }] }, actions).keys()]).toEqual([
    "/steps/0/script",
    "/steps/1/verify",
  ]);
});

it("keeps what all steps have when the kind of one changes", () => {
  expect(splitByKind({ script: "x", sudo: "app", when: "failed", timeout: "5m" })).toEqual({
    own: { script: "x", sudo: "app" },
    common: { when: "failed", timeout: "5m" },
  });
});

it("starts a job again as before, and asks for no value that a result fills", () => {
  const job: Job = {
    name: "release",
    parameters: [{ name: "version" }, { name: "before", required: true }],
    steps: [{ script: "cat current", result: "before" }, { script: "echo $before $version" }],
  };
  const asked = askedBy(job, actions, []);
  expect(asked).toMatchObject({ cluster: true, parameters: [{ name: "version" }] });
  const started = { with: { version: "2" } };
  const hosts = { nodes: ["web*", "!web03"], labels: "zone=a" };
  const start = startOf({ cluster: "web", started_with: started, narrowed_to: hosts } as never, asked);
  expect(requestFor(asked, start)).toEqual({ ...started, ...hosts, cluster: "web" });
});

it("leaves the defaults of a new release to the API", () => {
  expect(withReleaseOptions({ release: true, overlap: "queue" })).toEqual({ release: true });
  expect(withReleaseOptions({ release: false, rollback: "previous" })).not.toHaveProperty("rollback");
});

it("shows the pace that a release has by default, and writes what differs from it", () => {
  const release = { release: true };
  expect(paceText(release, "web")).toBe("On web, 1 canary first, then 25% at a time, stop after 1 failure.");
  expect(paceOf({ ...release, batch: "none" })).toMatchObject({ batch: null, drain: false, checks: false });
  expect(withPace(release, "batch", 2)).toEqual({ ...release, batch: 2, canary: 1 });
  expect(withPace(release, "canary", undefined)).toEqual({ ...release, batch: "25%" });
  expect(withPace({ ...release, batch: 2 }, "batch", undefined)).toEqual({ ...release, batch: "none" });
  expect(withPace(release, "drain", undefined)).toEqual({ ...release, drain: false });
  expect(withPace({}, "checks", true)).toEqual({ batch: 1, checks: true });
});

it("shows that a check without a target takes another step out of the batches", () => {
  const restart = { script: "restart", target: { labels: "role=app" } };
  expect(runsOf(restart, { batch: 1, steps: [restart] })).toBe("in-batches");
  expect(runsOf(restart, { batch: 1, steps: [restart, { verify: "up" }] })).toBe("once");
});

it("asks for a cluster if a target reads its labels", () => {
  const steps = [{ script: "migrate", target: { cluster: `\${cluster.labels.database}` } }];
  expect(askedBy({ name: "migrate", steps }, actions, []).cluster).toBe(true);
});

it("keeps the choices for rollbacks and clusters only while a job is a release", () => {
  const job = { per_cluster: ["stage"], steps: [{ script: "migrate", on_rollback: "skip" as const }] };
  expect(withReleaseOptions({ ...job, release: true })).toMatchObject(job);
  expect(withReleaseOptions(job)).toEqual({ steps: [{ script: "migrate" }] });
  expect(splitByKind(job.steps[0] ?? {}).common).toEqual({ on_rollback: "skip" });
});

it("leaves a value that belongs to the cluster empty, also after an earlier run", () => {
  const parameters = [{ name: "version" }, { name: "least", default: "20" }, { name: "stage", required: true }];
  const job: Job = { name: "ship", cluster: "web", parameters, per_cluster: ["least", "stage"], steps: [] };
  const asked = askedBy(job, actions, []);
  const [, least, stage] = asked.parameters;
  expect(least).not.toHaveProperty("default");
  expect(least?.description).toBe("If empty, the cluster keeps its present value, or else gets 20.");
  expect(stage?.required).toBe(false);
  const start = startOf({ started_with: { with: { version: "2", least: "0" } } } as never, asked);
  expect(requestFor(asked, start)).toEqual({ with: { version: "2" } });
});
