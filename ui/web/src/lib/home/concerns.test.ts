import { expect, it } from "vitest";
import type { Schemas } from "../../api/client";
import { anIncident, aTrouble } from "../incidents/testing";
import { concernsOf, type Known } from "./concerns";

const NOW = Date.parse("2026-01-02T12:00:00Z");
const at = (minutes: number) => new Date(NOW - minutes * 60_000).toISOString();

function run(id: number, state: string, command: string, minutes: number, more: object = {}): Schemas["Run"] {
  const steps = [{ title: command, summary: command, nodes: [] }];
  return { id, state, created: at(minutes), node: "web01", steps, cause: { type: "person" }, ...more } as never;
}

function trigger(name: string, state: string, node: string, value: number | null = 9): Schemas["TriggerState"] {
  const subjects = [{ node, state, counter: "load", value }];
  return { trigger: name, state, enabled: true, since: at(3), subjects, firings: [], more: 0 } as never;
}

const NOTHING: Known = {
  states: [],
  triggers: [],
  incidents: [],
  troubles: [],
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
  const troubles = [aTrouble({ check: "steadiness", node: null, object: null, peer: "p1", message: "is unsteady" })];
  expect(texts({ steadiness: { ...steadiness, unsteady: true }, troubles })).toEqual([
    expect.stringContaining("is unsteady"),
  ]);
});

it("does not fold away as advice that the control plane is paused", () => {
  const message = "this control plane was restored paused: it reads, runs, sends and backs up nothing";
  const troubles = [aTrouble({ check: "backups", trigger: null, cause: "paused", message })];
  expect(texts({ troubles })).toEqual([expect.stringContaining(message)]);
});

it("says how to confirm a key for the backups", () => {
  const advice = "run `rscaler recovery-key confirm`";
  const troubles = [aTrouble({ check: "backups", trigger: "rscaler.needs-care", cause: "keyring", advice })];
  expect(texts({ troubles })).toEqual([expect.stringContaining(advice)]);
});

it("lists failing receivers, incidents, what may yet fire, and last what is muted", () => {
  const known = {
    incidents: [
      anIncident({ id: 1, trigger: "full", hold: { type: "window", text: "mute move", window: "move" } }),
      anIncident({ repair: "failed" }),
    ],
    troubles: [aTrouble({ check: "receivers", object: "action/chat" }), aTrouble({ trigger: null })],
    states: [trigger("calm", "ok", "web01"), trigger("soon", "pending", "web01"), trigger("full", "firing", "web02")],
  };
  expect(concernsOf({ ...NOTHING, ...known }).map(({ what, to, muted }) => [what, to, muted])).toEqual([
    ["chat", "/notifications", undefined],
    ["backlog", "/incidents/41", undefined],
    ["soon", "/triggers/soon", undefined],
    ["full", "/incidents/1", "move"],
  ]);
});

it("gives many incidents of a trigger one row, which is acknowledged only if all are", () => {
  const acknowledged = { by: "user/ada", at: at(1), note: "" };
  const rows = (acknowledgedCount: number) => {
    const incidents = [0, 1, 2, 3].map((id) => anIncident({ id, ...(id < acknowledgedCount && { acknowledged }) }));
    return concernsOf({ ...NOTHING, incidents });
  };
  expect(rows(3)).toMatchObject([{ to: "/alerts?trigger=backlog", acknowledged: undefined }]);
  expect(rows(4)).toMatchObject([{ cause: "4 incidents, such as web02: backlog is 4100", acknowledged }]);
});

it.each([
  ["its built-in trigger", { trigger: "rscaler.check-fails" }],
  ["a stored trigger", { trigger: "host-down" }],
])("tells of an unreachable host once, and leads to the incident of %s", (_, more) => {
  const troubles = ["load", "disk"].map((name) =>
    aTrouble({ node: "web02", cause: "unreachable", object: `counter/${name}`, told_by: "host-down" }),
  );
  troubles.push(aTrouble({ node: "web02", cause: "jvm-unreachable", caused_by_host: true }));
  const states = [trigger("busy", "no-data", "web02", null), trigger("full", "no-data", "web03", null)];
  states.push(trigger("host-down", "pending", "web02"));
  const rows = concernsOf({ ...NOTHING, troubles, states, incidents: [anIncident(more)] });
  expect(rows.map(({ what, state, to }) => [what, state, to])).toEqual([
    ["web02", "unreachable", "/incidents/41"],
    ["full", "no-data", "/triggers/full"],
  ]);
});

it("leaves out an incident only if its cause is listed", () => {
  const incidents = [anIncident({ id: 1 }), anIncident({ id: 2, caused_by: 1 }), anIncident({ id: 3, caused_by: 9 })];
  expect(concernsOf({ ...NOTHING, incidents }).map(({ to }) => to)).toEqual(["/incidents/1", "/incidents/3"]);
});

it("gives each cause one row, with all its hosts", () => {
  const on = (cause: string, nodes: string) =>
    [...nodes].map((node) => aTrouble({ node, cause, object: "counter/disk" }));
  const troubles = [
    ...on("authentication", "abcde"),
    ...on("host-key", "f"),
    ...on("critical", "gh"),
    ...on("exit", "i"),
  ];
  const rows = concernsOf({ ...NOTHING, troubles });
  expect(rows.map(({ what, state, act }) => [what, state, act])).toEqual([
    ["5 hosts", "unreachable", "See hosts"],
    ["f", "key-not-trusted", "See its key"],
    ["disk", "critical", "See readings"],
    ["disk", "failing", "Open"],
  ]);
  expect(new Set(rows.map(({ id }) => id)).size).toBe(4);
});

it("tells of a failed repair in the row of its incident, as long as that is open", () => {
  const runs = [run(1, "failed", "drain", 1, { node: "web02", cause: { type: "trigger", trigger: "backlog" } })];
  expect(texts({ runs, incidents: [anIncident({ repair: "failed" })] })).toEqual([
    "backlog firing: web02: backlog is 4100; the repair failed",
  ]);
  expect(texts({ runs })).toEqual(["Run 1 failed: drain on web02, started by backlog"]);
});

it("tells of an action that fails on many hosts once, and which trigger started it", () => {
  const cause = { type: "trigger", trigger: "busy" };
  const runs = [4, 3, 2, 1].map((id) => run(id, "failed", "tidy", 9 - id, { node: `web0${id}`, cause }));
  expect(texts({ runs })).toEqual(["tidy failed: 4 runs on web04, web03, web02 and 1 more, started by busy"]);
  expect(texts({ runs: runs.slice(3) })).toEqual(["Run 1 failed: tidy on web01, started by busy"]);
});

it("tells of peers only where they are ill", () => {
  const peers = [
    { name: "p1", alive: true },
    { name: "p2", alive: false },
    { name: "p4", alive: true, refuses: "the disk is nearly full" },
  ] as never;
  expect(texts({ peers })).toEqual([
    "p2 unreachable: this peer of the control plane does not respond",
    "p4 failing: takes no writes: the disk is nearly full",
  ]);
  const troubles = [aTrouble({ check: "peers", status: "failed", peer: "p2", message: "it is lost" })];
  expect(texts({ peers, troubles }).filter((text) => text.startsWith("p2"))).toEqual(["p2 failing: it is lost"]);
});

it("tells of a run that waits for an answer once, however many hosts ask", () => {
  const asks = (id: number, of: number, node: string, text: string) =>
    ({ id, run: of, node, title: "deploy", state: "running", question: { text } }) as never;
  const asking = [
    asks(9, 4, "web02", "Which version?"),
    asks(8, 4, "web01", "Which version?"),
    asks(7, 3, "db01", "Go?"),
  ];
  expect(texts({ asking, incidents: [anIncident()] })).toEqual([
    "backlog firing: web02: backlog is 4100",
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
  const steps = [{ title: "release", state: "needs-approval", target: { labels: "role=db" } }];
  const held = [run(2, "running", "", 1, { steps }), run(1, "running", "uptime", 2, { paused: true })];
  expect(texts({ held })).toEqual([
    "Run 2 needs-approval: would run release on hosts with role=db",
    "Run 1 paused: uptime on web01 waits until somebody resumes it",
  ]);
});

it("tells of a cluster that lacks hosts once, in the words of the control plane if that has any", () => {
  const scalings = [{ cluster: "shop", desired: 3, actual: 2, coming: 0 }] as Schemas["ClusterScaling"][];
  const troubles = [aTrouble({ check: "scaling", cluster: "shop", detail: "A machine failed." })];
  expect(texts({ scalings, troubles })).toEqual(["shop warning: A machine failed."]);
  expect(concernsOf({ ...NOTHING, scalings, troubles })[0]?.to).toBe("/clusters/shop?view=scaling");
});

it("names a counter once for all hosts on which it is pending", () => {
  const state = trigger("busy", "pending", "web01");
  state.subjects.push(...trigger("busy", "pending", "web02", 7).subjects);
  expect(texts({ states: [state] })).toEqual(["busy pending: load 9 on web01, 7 on web02"]);
});

it("counts hosts, not series, if a trigger is pending on many of both", () => {
  const subjects = ["a", "a", "b", "b"].map((node) => ({ node, state: "pending", counter: "disk", value: 93 }));
  const state = { ...trigger("full", "pending", "a"), subjects, more_nodes: { c: "pending", d: "pending" } } as never;
  const triggers = [{ name: "full", when: [{ counter: "disk" }] }] as never;
  expect(texts({ states: [state], triggers })).toEqual(["full pending: disk on a, b, c and 1 more"]);
});

it("names the schedule of a failed run, and keeps schedules with the same script apart", () => {
  const by = (schedule: string) => ({ cause: { type: "schedule", schedule } });
  const runs = [
    run(3, "failed", "dump", 1, by("weekly")),
    ...[2, 1].map((id) => run(id, "failed", "dump", 5 - id, { ...by("nightly"), node: `db${id}` })),
  ];
  expect(texts({ runs }).toSorted()).toEqual([
    "Schedule nightly failed: 2 runs on db2, db1",
    "Schedule weekly failed: dump on web01",
  ]);
});

function release(id: number, version: string, state: string, more: object = {}): Schemas["Run"] {
  const job = { job: "ship", node: null, cluster: "web", started_with: { with: { version } } };
  return run(id, state, "install", 5, { ...job, ...more });
}

it("lists a failed release with its outcome", () => {
  const failed = release(1, "2.0", "failed", { outcome: "failed, rolled back", rollback: { state: "succeeded" } });
  expect(texts({ runs: [failed] })).toEqual(["ship 2.0 failed: failed, rolled back · ship on web"]);
});

it("lists a release whose rollback failed first, and each outcome by itself", () => {
  const runs = [
    release(3, "2.1", "failed", { cluster: "api", outcome: "undone", rollback: { state: "succeeded" } }),
    release(1, "2.0", "failed", { outcome: "not undone", rollback: { state: "failed" } }),
  ];
  expect(texts({ runs })).toEqual([
    "ship 2.0 rollback-failed: not undone · ship on web",
    "ship 2.1 failed: undone · ship on api",
  ]);
});

it("does not take a failed rollback for a release of the good version", () => {
  const runs = [release(1, "1.1", "failed", { source: { type: "rollback" } })];
  expect(texts({ runs })).toEqual(["Rollback to ship 1.1 failed: ship on web"]);
});

it("lets nobody dismiss a release while it is rolled back", () => {
  const runs = [release(1, "2.0", "failed", { rollback: { state: "running" } })];
  expect(concernsOf({ ...NOTHING, runs }).map(({ past }) => past)).toEqual([undefined]);
});

it("names the version of a failed release that has many values", () => {
  const runs = [release(1, "", "failed", { started_with: { with: { a: "1", b: "2", version: "2.0" } } })];
  expect(texts({ runs })).toEqual(["ship 2.0 failed: ship on web"]);
});
