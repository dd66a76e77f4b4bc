import { expect, it } from "vitest";
import type { Schemas } from "../../api/client";
import { definitionOf, detailsOf } from "./details";
import {
  attemptsOf,
  causeText,
  evidenceText,
  failedFirst,
  failuresText,
  firingRange,
  hostText,
  placeText,
  reasonsOf,
  reasonText,
  rollbackText,
  shortfallTexts,
  stepPlace,
  stepText,
  tasksOf,
  tookText,
} from "./runs";

const step = (summary: string, details: object, more: object = {}) =>
  ({ summary, details: { type: "command", timeout: "60s", ...details }, ...more }) as unknown as Schemas["RunStep"];

it("says which command was run, with its options", () => {
  const program = step("sudo uptime -p", { script: 'exec "$@"', args: ["uptime", "-p"], sudo: true });
  expect(detailsOf(program)).toEqual({ script: "uptime -p", options: ["as root, through sudo", "timeout 1 min"] });
  const script = "set -e\nsystemctl stop app\ntar x\n";
  const long = step("systemctl stop app …", { script, env: { KEY: { secret: "k" } }, batch: 2 }, { stdin_bytes: 9 });
  expect(detailsOf(long)).toEqual({
    script,
    options: ["KEY={secret: k}", "9 bytes on standard input", "timeout 1 min", "in groups of 2"],
  });
});

it("says which command an action ran, though it is a single line", () => {
  const short = step("systemctl restart app", { script: "systemctl restart app", sudo: true }, { action: "tidy" });
  expect(detailsOf(short).script).toBe("systemctl restart app");
  const gc = step("gc() of java.lang:type=Memory", { type: "jmx-invoke" }, { action: "gc" });
  expect(detailsOf(gc).script).toBe("gc() of java.lang:type=Memory");
});

it("says which tasks of which Fabric script were run", () => {
  const details = { type: "fabric", fabfile: { file: "shop.py" }, tasks: ["deploy:version=2.5", "check"] };
  const stored = step("fab deploy:version=2.5 check", { ...details, files: ["shop.war"] }, { action: "deploy" });
  expect(detailsOf(stored)).toEqual({
    script: "fab deploy:version=2.5 check",
    options: ["fabfile: {file: shop.py}", "files: shop.war", "timeout 1 min"],
  });
  const fabfile = "from fabric import task\n@task\ndef check(c): …\n";
  expect(detailsOf(step("fab check", { ...details, fabfile, tasks: ["check"], network: true }))).toEqual({
    script: fabfile,
    options: ["tasks: check", "may open TCP connections", "timeout 1 min"],
  });
});

it("tells a run by the titles of its steps", () => {
  const steps = [{ title: "tidy" }, { title: "uptime -p" }];
  expect(stepText({ steps } as unknown as Schemas["Run"])).toBe("tidy, uptime -p");
});

it("says what a playbook and a manifest are given", () => {
  const playbook = { type: "ansible", playbook: { file: "site.yml" }, variables: { version: "2.5" }, check: true };
  expect(detailsOf(step("site.yml", playbook)).options).toEqual([
    "version=2.5",
    "only shows what would change",
    "timeout 1 min",
  ]);
  const manifest = { type: "puppet", manifest: "notify { 'a': }", modules: ["tomcat.tar.gz"] };
  expect(detailsOf(step("notify …", manifest))).toMatchObject({
    script: "notify { 'a': }",
    options: ["modules: tomcat.tar.gz", "timeout 1 min"],
  });
});

it("tells where a run acts, though it was started on several nodes", () => {
  const on = (nodes: string[], more: object) => ({ steps: [{ nodes }], ...more }) as unknown as Schemas["Run"];
  expect(placeText(on([], { cluster: "web", node: "web01" }))).toBe("web01");
  expect(placeText(on([], { cluster: "web" }))).toBe("web");
  const several = on(["a", "b", "c", "d"], { cluster: "web" });
  expect(placeText(several)).toBe("a, b, c and 1 more");
});

it("says that the task of a playbook is for all hosts", () => {
  expect(hostText({ type: "ansible" })).toBe("all hosts");
});

it("tells who asked, and from where", () => {
  expect(causeText({ cause: { type: "person", actor: "user/ada", address: "10.0.0.9" } })).toBe("ada from 10.0.0.9");
  expect(causeText({ cause: { type: "trigger", trigger: "hot" } })).toBe("hot fired");
  expect(causeText({ cause: { type: "scaling", reason: "avg of `load1` is 4" } })).toBe("Scaling: avg of load1 is 4");
});

it("counts tasks that never began apart from those that failed", () => {
  const run = { steps: [{ tasks: [1, 2, 3], ended: 3, failed: 1, not_begun: 2 }] } as unknown as Schemas["Run"];
  expect(tasksOf(run, run)).toEqual({ total: 6, ended: 6, failed: 2, notBegun: 4 });
});

const sample = (at: string, value: number | null, more: object = {}) => ({
  counter: "load",
  node: "a",
  at,
  value,
  ...more,
});

it("shows the value that made a trigger fire, not those before it", () => {
  const evidence = [
    sample("2026-12-19T02:00:00Z", 2.6),
    sample("2026-12-19T02:00:05Z", 2.9),
    sample("2026-12-19T02:00:10Z", 3.46),
    sample("2026-12-19T02:00:09Z", 3, { node: "b", instance: "sda" }),
  ];
  expect(evidenceText(evidence)).toBe("load 3.46 on a, load{sda} 3 on b");
  expect(evidenceText(evidence, 1)).toBe("load 3.46 on a and 1 more");
  expect(evidenceText([sample("2026-12-19T02:00:00Z", null, { node: "" })])).toBe("load has no data over the cluster");
  expect(evidenceText([sample("2026-12-19T02:00:00Z", 3, { node: "~web" })])).toBe("load 3 over the cluster");
});

it("leads to the time when the trigger fired", () => {
  const minute = (count: number) => Date.parse("2026-12-19T02:00:00Z") + count * 60_000;
  const run = {
    cause: { type: "trigger", evidence: [sample("2026-12-19T02:00:00Z", 3)] },
    created: "2026-12-19T02:05:00Z",
  } as unknown as Schemas["Run"];
  expect(firingRange(run, minute(600))).toEqual({ from: String(minute(-10)), to: String(minute(15)) });
  expect(firingRange(run, minute(6))).toEqual({ from: String(minute(-10)), to: "now" });
  const again = { ...run, created: "2026-12-19T09:00:00Z", retry_of: 7 };
  expect(firingRange(again, minute(600)).to).toBe(String(minute(10)));
});

it("says on how many hosts a playbook failed, not that its only task did", () => {
  const run = { steps: [{ action: "site", type: "ansible" }], reason: "`site` failed on 1 of 1" };
  const task = { reason: "2 of 3 hosts failed" } as Schemas["Task"];
  expect(reasonText(run as unknown as Schemas["Run"], [task])).toBe("2 of 3 hosts failed");
});

it("lists the present attempt at a task after those that ended", () => {
  const task = { attempt: 2, peer: 3, state: "running", history: [{ attempt: 1, peer: 1, state: "lost" }] };
  const numbers = (one: object) => attemptsOf(one as Schemas["Task"]).map(({ attempt }) => attempt);
  expect(numbers(task)).toEqual([1, 2]);
  expect(numbers({ ...task, attempt: 1 })).toEqual([1]);
  expect(numbers({ attempt: 0, history: [] })).toEqual([]);
});

it("says how long a run took no more exactly than it is known", () => {
  expect([199, 200, 1540].map(tookText)).toEqual(["< 0.2 s", "0.2 s", "1.5 s"]);
});

it("says where a step acts", () => {
  const run = { cluster: "web", node: "web01", steps: [] } as unknown as Schemas["Run"];
  const places = ["cluster", { node: "db01" }, "firing-node"].map((target) => stepPlace(step("", {}, { target }), run));
  expect(places).toEqual(["all hosts of web", "db01", "web01"]);
});

it("says why the tasks of a group failed without an exit code", () => {
  const tasks = ["refused", "no route"].map((reason, id) => ({ id, step: 0, node: `web${id}`, reason })) as never;
  const group = { task: 0, step: 0, state: "failed", nodes: ["web0", "web1"] };
  expect(reasonsOf(group as never, tasks)).toEqual(["web0: refused", "web1: no route"]);
  expect(reasonsOf({ ...group, nodes: ["web0"] } as never, tasks)).toEqual(["refused"]);
  expect(reasonsOf({ ...group, exit_code: 3 } as never, tasks)).toEqual([]);
  const warned = { ...group, nodes: ["web0"], state: "succeeded", exit_code: 0 };
  expect(reasonsOf(warned as never, tasks)).toEqual(["refused"]);
});

it("puts failures first, and keeps the order otherwise", () => {
  const tasks = ["succeeded", "lost", "cancelled", "failed"].map((state) => ({ state }));
  expect(failedFirst(tasks).map(({ state }) => state)).toEqual(["lost", "failed", "succeeded", "cancelled"]);
});

it("names a run of scaling by what it is for", () => {
  const steps = [
    { action: "grow", type: "deploy-node" },
    { action: "set-up", type: "command" },
  ];
  expect(stepText({ cause: { type: "scaling" }, node: "shop-2", steps } as never)).toBe("Add host shop-2");
});

it("says what a stored action does, without the fields that all objects have", () => {
  const copy = { kind: "action", name: "put", type: "copy", file: "a.conf", to: "/etc/a.conf" } as const;
  expect(definitionOf(copy).options).toEqual(["file: a.conf", "to: /etc/a.conf"]);
  expect(definitionOf({ name: "wait", type: "pause", for: "90s" }).options).toEqual(["waits for 1 min 30 s"]);
});

it("does not call lost tasks failed", () => {
  expect([0, 1, 3, undefined].map((lost) => failuresText(3, lost))).toEqual([
    "3 failed",
    "2 failed, 1 lost",
    "3 lost",
    "3 failed or lost",
  ]);
});

it("counts the hosts that a run has not reached, and does not call cancelled tasks failed", () => {
  const steps = [{ tasks: [1, 2, 3, 4], ended: 4, failed: 1, not_begun: 2 }];
  const run = { state: "failed", steps, left_out: [{ node: "a" }, { node: "a" }], more_left_out: 2 };
  expect(shortfallTexts(run as never, 0)).toEqual(["1 failed", "2 not begun", "3 left out"]);
  expect(shortfallTexts({ state: "cancelled", steps } as never, 0)).toEqual(["1 cancelled or failed", "2 not begun"]);
});

it("tells of a rollback only if it has run, and of its failure on any host", () => {
  const text = (state: string, failed = 0) =>
    rollbackText({ rollout: { steps: [0] }, steps: [{ when: "failed", state, failed }] } as never);
  expect([text("skipped"), text("succeeded"), text("succeeded", 1)]).toEqual([
    "",
    "the rollback ran",
    "the rollback failed",
  ]);
});
