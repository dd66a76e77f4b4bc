import { expect, it } from "vitest";
import type { Schemas } from "../../api/client";
import { concernsOf, type Known } from "./concerns";

const NOW = Date.parse("2026-01-02T12:00:00Z");
const at = (minutes: number) => new Date(NOW - minutes * 60_000).toISOString();

function run(id: number, state: string, command: string, minutes: number, more: object = {}): Schemas["Run"] {
  const steps = [{ summary: command, nodes: [] }];
  return { id, state, created: at(minutes), node: "web01", steps, cause: { type: "person" }, ...more } as never;
}

function trigger(name: string, state: string, node: string, value: number | null = 9): Schemas["TriggerState"] {
  const subjects = [{ node, state, counter: "load", value }];
  return { trigger: name, state, enabled: true, since: at(3), subjects, firings: [], more: 0 } as never;
}

const NOTHING: Known = {
  states: [],
  triggers: [],
  hosts: [],
  checks: [],
  windows: [],
  runs: [],
  asking: [],
  held: [],
  peers: [],
  scalings: [],
  units: {},
  now: NOW,
};

function texts(given: Partial<Known>): string[] {
  const concerns = concernsOf({ ...NOTHING, ...given });
  return concerns.map(({ what, state, cause }) => `${what} ${state}: ${cause}`);
}

it("lists disturbances of the control plane only if they repeat", () => {
  const causes = [{ message: "p2 did not run for up to 5.0 s", advice: "find out why" }];
  const steadiness = { message: "2 lost sessions in the last hour", causes } as Schemas["Steadiness"];
  expect(texts({ steadiness: { ...steadiness, unsteady: false } })).toEqual([]);
  expect(texts({ steadiness: { ...steadiness, unsteady: true } })).toEqual([
    "Control plane unsteady: had 2 lost sessions in the last hour. Likely cause: p2 did not run for up to 5.0 s. What to do: find out why.",
  ]);
});

it("lists a receiver from its first refusal on", () => {
  const troubles = [
    { action: "chat", since: at(1), reason: "429", run: 7, waiting: 2 },
    { action: "am", since: at(1), reason: "refused", waiting: 0 },
  ];
  expect(texts({ troubles })).toEqual([
    "chat failing: has 2 messages to send again: 429",
    "am failing: could not deliver its last message: refused",
  ]);
});

it("lists a counter that fails for a whole cluster", () => {
  const failures = [{ counter: "cpu", cluster: "web", reason: "too slow" }];
  expect(texts({ failures })).toEqual(["cpu failing: fails on cluster web: too slow"]);
});

it("lists plugins that report a problem, the critical ones first", () => {
  const check = (node: string, counter: string, state: string, text: string) =>
    ({ node, counter, ok: true, plugin: { state, text } }) as Schemas["Check"];
  const checks = [
    check("web01", "load", "warning", "load 3"),
    check("web01", "disk", "critical", "1% free"),
    check("web02", "disk", "critical", "2% free"),
  ];
  expect(texts({ checks })).toEqual([
    "disk critical: on web01, web02; web01 says: 1% free",
    "load warning: on web01: load 3",
  ]);
});

it("puts what fires before what may yet fire, and says why", () => {
  const states = [
    trigger("calm", "ok", "web01"),
    trigger("soon", "pending", "web01"),
    trigger("busy", "firing", "web02"),
  ];
  expect(texts({ states })).toEqual(["busy firing: load 9 on web02", "soon pending: load 9 on web01"]);
});

it("tells of a host that cannot be reached once, not again for each trigger without its data", () => {
  const away = { node: "web01", state: "unreachable", counters: 1, failing: 1, failure: { code: "authentication" } };
  const states = [trigger("busy", "no-data", "web01", null), trigger("full", "no-data", "web02", null)];
  expect(texts({ states, hosts: [away as never] })).toEqual([
    "web01 unreachable: the host refuses the log-in",
    "full no-data: load has no data on web02",
  ]);
});

it("tells of many hosts that are unreachable for one reason in one row", () => {
  const away = (node: string, code: string) => ({ node, state: "unreachable", failure: { code } }) as never;
  const hosts = [..."abcde"].map((node) => away(node, "authentication"));
  const rows = concernsOf({ ...NOTHING, hosts: [...hosts, away("f", "host-key")] });
  expect(rows.map(({ what, to }) => [what, to])).toEqual([
    ["5 hosts", "/hosts?state=unreachable"],
    ["f", "/hosts/f"],
  ]);
  expect(rows[0]?.cause).toBe("a, b, c and 2 more: the host refuses the log-in");
});

it("does not call a host unreachable if only its key is not trusted", () => {
  const hosts = [{ node: "web01", state: "unreachable", failure: { code: "host-key" } }] as never;
  expect(concernsOf({ ...NOTHING, hosts })).toMatchObject([{ state: "key-not-trusted", act: "See its key" }]);
});

it("says what is missing where a trigger fires for want of data", () => {
  const missing = { node: "api01", state: "firing", counter: null, value: null, no_data: true };
  const state = { ...trigger("queue-full", "firing", "api01"), subjects: [missing] } as never;
  const triggers = [{ name: "queue-full", when: [{ counter: "queue" }] }] as never;
  expect(texts({ states: [state], triggers })).toEqual(["queue-full firing: queue has no data on api01"]);
  const silent = ["a", "b", "c", "d"].map((node) => ({ node, state: "no-data", counter: "load", value: 1 }));
  const all = { ...trigger("busy", "no-data", "a"), subjects: silent } as never;
  expect(texts({ states: [all] })).toEqual(["busy no-data: load has no data on a, b, c and 1 more"]);
});

it("counts hosts, not series, where a trigger fires on many of both", () => {
  const subjects = ["a", "a", "b", "b"].map((node) => ({ node, state: "firing", counter: "disk", value: 93 }));
  const state = { ...trigger("full", "firing", "a"), subjects, more_nodes: { c: "firing", d: "firing" } } as never;
  const triggers = [{ name: "full", when: [{ counter: "disk" }] }] as never;
  expect(texts({ states: [state], triggers })).toEqual(["full firing: disk on a, b, c and 1 more"]);
});

it("tells of an action that fails on many hosts once, and which trigger started it", () => {
  const cause = { type: "trigger", trigger: "busy" };
  const runs = [4, 3, 2, 1].map((id) => run(id, "failed", "tidy", 9 - id, { node: `web0${id}`, cause }));
  expect(texts({ runs })).toEqual(["tidy failed: 4 runs on web04, web03, web02 and 1 more, started by busy"]);
  expect(texts({ runs: runs.slice(3) })).toEqual(["Run 1 failed: tidy on web01, started by busy"]);
});

it("tells of all hosts that a trigger has something against, though on one of them it fires", () => {
  const subjects = [
    { node: "web01", state: "firing", counter: "load", value: 9 },
    { node: "web02", state: "pending", counter: "load", value: 6 },
    { node: "web03", state: "no-data", counter: "load", value: null },
  ];
  const busy = { ...trigger("busy", "firing", "web01"), subjects } as never;
  expect(texts({ states: [busy] })).toEqual([
    "busy firing: load 9 on web01",
    "busy no-data: load has no data on web03",
    "busy pending: load 6 on web02",
  ]);
});

it("tells of counters that can't be read once for each cause, not for each host or trigger", () => {
  const nodes = ["web01", "web02", "web03", "web04"];
  const hosts = nodes.map((node) => ({ node, state: "failing", counters: 3, failing: 1 })) as never;
  const check = (node: string, counter: string, code: string, detail: string) =>
    ({ node, counter, failure: { code, detail } }) as never;
  const checks = [
    ...nodes.map((node) => check(node, "disk", "exit", `df: ${node}: no such disk`)),
    check("web01", "queue", "configuration", "profile `x` has no key"),
    check("web01", "heap", "configuration", "profile `x` has no key"),
  ];
  const states = [
    { ...trigger("full", "no-data", "web01"), subjects: [{ node: "web01", state: "no-data", counter: "disk" }] },
  ];
  expect(texts({ hosts, checks, states: states as never })).toEqual([
    "web01 failing: profile `x` has no key",
    "disk failing: cannot be read on web01, web02, web03 and 1 more: the script failed",
  ]);
  const refused = nodes
    .slice(0, 2)
    .map((node, at) => check(node, "disk", "authentication", `10.0.0.${at}:22: the login as ops was refused`));
  expect(texts({ hosts, checks: refused })).toEqual(["web01, web02 failing: the login as ops was refused"]);
  const alike = nodes.slice(0, 2).map((node) => check(node, "disk", "exit", "no disk"));
  expect(texts({ hosts, checks: alike })).toEqual(["disk failing: cannot be read on web01, web02: no disk"]);
});

it("puts what maintenance mutes last, with its window", () => {
  const window = { name: "move", node: "web01", from: at(5), to: at(-5) } as never;
  const known = {
    states: [trigger("busy", "firing", "web01"), trigger("full", "pending", "web02")],
    windows: [window],
  };
  expect(texts(known)).toEqual(["full pending: load 9 on web02", "busy firing: load 9 on web01"]);
  const concerns = concernsOf({ ...NOTHING, ...known });
  expect(concerns.map(({ muted }) => muted?.name)).toEqual([undefined, "move"]);
});

it("says of a trigger that fires that its steps are held back, and keeps it urgent", () => {
  const firings = [{ active: true, held_back: "maintenance move" }];
  const known = {
    states: [{ ...trigger("busy", "firing", "web01"), firings } as never],
    windows: [{ name: "move", node: "web01", from: at(5), to: at(-5), only: "steps" } as never],
  };
  expect(texts(known)).toEqual(["busy firing: load 9 on web01; a mute holds back steps"]);
  expect(concernsOf({ ...NOTHING, ...known })[0]?.muted).toBeUndefined();
});

it("does not take another command that begins alike, or ran elsewhere, for the one that failed", () => {
  const shortened = [run(2, "succeeded", "set -x; cd /srv …", 1), run(1, "failed", "set -x; cd /srv …", 2)];
  expect(texts({ runs: shortened })).toEqual(["Run 1 failed: set -x; cd /srv … on web01"]);
  const on = (nodes: string[]) => ({ node: null, steps: [{ summary: "tidy", nodes }] });
  const elsewhere = [
    run(2, "succeeded", "", 1, on(["a", "b", "c", "e"])),
    run(1, "failed", "", 2, on(["a", "b", "c", "d"])),
  ];
  expect(texts({ runs: elsewhere })).toEqual(["Run 1 failed: tidy on a, b, c and 1 more"]);
});

it("forgets a failed run once it was retried, however long its command is", () => {
  const runs = [
    run(3, "succeeded", "cd /srv …", 1, { retry_of: 2 }),
    run(2, "failed", "cd /srv …", 2, { retry_of: 1 }),
    run(1, "failed", "cd /srv …", 3),
  ];
  expect(texts({ runs })).toEqual([]);
  expect(texts({ runs: runs.slice(1) })).toEqual(["Run 2 failed: cd /srv … on web01"]);
});

it("forgets a failed run once the same went well there, and after a day", () => {
  const runs = [
    run(5, "succeeded", "tidy", 1),
    run(4, "failed", "deploy", 2),
    run(3, "failed", "tidy", 3),
    run(2, "failed", "deploy", 4),
    run(1, "failed", "old", 2000),
  ];
  expect(texts({ runs })).toEqual(["Run 4 failed: deploy on web01"]);
});

it("tells of peers only where they are ill", () => {
  const peers = [
    { name: "p1", alive: true },
    { name: "p2", alive: false },
    { name: "p3", alive: true, clock_ahead_ms: -7000 },
    { name: "p4", alive: true, refuses: "the disk is nearly full" },
  ] as never;
  expect(texts({ peers })).toEqual([
    "p2 unreachable: this peer of the control plane does not respond",
    "p3 failing: its clock is 7 s behind the other peers'",
    "p4 failing: takes no writes: the disk is nearly full",
  ]);
});

it("tells apart what fails for two reasons, and knows it again on other hosts", () => {
  const check = (node: string, code: string) => ({ node, counter: "disk", failure: { code, detail: "" } }) as never;
  const ids = (...checks: never[]) => concernsOf({ ...NOTHING, checks }).map(({ id }) => id);
  const both = ids(check("web01", "exit"), check("web02", "timed-out"));
  expect(new Set(both).size).toBe(2);
  expect(ids(check("web03", "timed-out"))).toEqual(both.slice(1));
});

it("tells of a run that waits for an answer once, however many hosts ask", () => {
  const asks = (id: number, of: number, node: string, text: string) =>
    ({ id, run: of, node, action: "deploy", state: "running", question: { text } }) as never;
  const asking = [
    asks(9, 4, "web02", "Which version?"),
    asks(8, 4, "web01", "Which version?"),
    asks(7, 3, "db01", "Go?"),
  ];
  expect(texts({ asking, states: [trigger("busy", "firing", "web02")] })).toEqual([
    "busy firing: load 9 on web02",
    "Run 3 needs-answer: deploy on db01 asks: Go?",
    "Run 4 needs-answer: deploy on web01, web02 asks: Which version?",
  ]);
});

it("lists a renewal only while it is paused", () => {
  const scalings = [
    { cluster: "web", renewal: { paused: true, left: 2, batch: 1, undoing: false } },
    { cluster: "shop", renewal: { paused: false, left: 2, batch: 1, undoing: false } },
    { cluster: "db", renewal: null },
  ] as Schemas["ClusterScaling"][];
  expect(texts({ scalings })).toEqual(["web paused: The renewal of all machines is paused: 2 old machines left."]);
  expect(concernsOf({ ...NOTHING, scalings })[0]?.to).toBe("/clusters/web?view=scaling");
});

it("lists runs that need approval or are paused", () => {
  const steps = [{ action: "release", state: "needs-approval", target: { labels: "role=db" } }];
  const held = [run(2, "running", "", 1, { steps }), run(1, "running", "uptime", 2, { paused: true })];
  expect(texts({ held })).toEqual([
    "Run 2 needs-approval: would run release on hosts with role=db",
    "Run 1 paused: uptime on web01 waits until somebody resumes it",
  ]);
});

it("lists a cluster that lacks hosts because a new one has failed, but not while one is on its way", () => {
  const scalings = [
    { cluster: "shop", desired: 3, actual: 2, failed_run: 7 },
    { cluster: "web", desired: 3, actual: 2, coming: 1, failed_run: null },
  ] as Schemas["ClusterScaling"][];
  expect(texts({ scalings })).toEqual(["shop failing: lacks 1 host: run 7 could not add one"]);
  expect(concernsOf({ ...NOTHING, scalings })[0]?.to).toBe("/clusters/shop?view=scaling");
});

it("says who has acknowledged a trigger that fires", () => {
  const acknowledged = { by: "user/ada", at: at(1), note: "" };
  const states = [{ ...trigger("busy", "firing", "web01"), acknowledged }, trigger("full", "firing", "web02")];
  expect(concernsOf({ ...NOTHING, states }).map((one) => one.acknowledged?.by)).toEqual(["user/ada", undefined]);
});

it("names a counter once for all hosts on which it fires", () => {
  const state = trigger("busy", "firing", "web01");
  state.subjects.push(...trigger("busy", "firing", "web02", 7).subjects);
  expect(texts({ states: [state] })).toEqual(["busy firing: load 9 on web01, 7 on web02"]);
});

it("lists what is wrong with backups once there are any", () => {
  const problems = [{ check: "backups", status: "failed", message: "it is bad", advice: "mend it" } as const];
  const backups = { last: null, plans: [], paused: false, problems };
  expect(texts({ backups })).toEqual([]);
  expect(texts({ backups: { ...backups, last: at(5) } })).toEqual(["Backups failing: it is bad. What to do: mend it."]);
  expect(texts({ backups: { ...backups, paused: true } })[0]).toContain("Control plane paused");
});

it.each([
  [
    { warnings: ["While rule 1 has no data, the cluster does not follow its load."] },
    "warning: While rule 1 has no data",
  ],
  [{ rules: [{ nodes: 9 }] }, "warning: its rules want 9 hosts, but its maximum is 4"],
  [{ actual: 3, explanation: "It could not grow: no pool." }, "failing: lacks 1 host. It could not grow: no pool."],
  [{ actual: 3, coming: 1 }, undefined],
  [{ rules: [{ nodes: 9 }], dry_run: true }, undefined],
])("lists a cluster that does not scale as it should: %j", (more, text) => {
  const scaling = { cluster: "web", desired: 4, actual: 4, coming: 0, max: 4, rules: [], ...more };
  expect(texts({ scalings: [scaling as never] })).toEqual(text ? [expect.stringContaining(`web ${text}`)] : []);
});
