/**
 * Evaluates every panel of the built-in dashboards over series with known values. The page's own code makes the queries, and a peer
 * answers them. No browser is needed.
 */

import { expect, test } from "@playwright/test";
import type { BuiltInName } from "../src/lib/dashboards/paths";
import { ask, peer, plan } from "./fixture";
import {
  CONSUMERS,
  controlPlanePeer,
  FULL_LOAD,
  GIB,
  HOG,
  INTERVAL_S,
  linuxHost,
  SUDDEN_LOAD,
  seriesOf,
  tomcat,
  ZFS,
} from "./knownFleet";
import { remoteWrite } from "./remoteWrite";

const HOSTS = ["steady", "sudden", "new", "dead", "removed"];

/** The counters only tell the page their intervals: their cluster has no hosts. The samples come by remote write. */
const OBJECTS: [string, object][] = [
  ["clusters/zoo", {}],
  ["clusters/zoo-empty", {}],
  ["clusters/zoo-jitter", {}],
  ["clusters/tank", {}],
  ["nodes/zfs", { cluster: "tank", hostname: "zfs.invalid" }],
  ["counters/zoo-agents", { type: "remote-write" }],
  ["counters/zoo-linux", { type: "linux", interval: "15s", clusters: ["zoo-empty"] }],
  ["counters/zoo-jvm", { type: "jvm", interval: "15s", clusters: ["zoo-empty"] }],
  [
    "counters/zoo-hourly",
    { type: "scrape", url: "http://{host}/", probe: true, interval: "1h", clusters: ["zoo-empty"] },
  ],
  ...HOSTS.map((name): [string, object] => [`nodes/${name}`, { cluster: "zoo", hostname: `${name}.invalid` }]),
  ...["late", "early", "idle-only"].map((name): [string, object] => [
    `nodes/${name}`,
    { cluster: "zoo-jitter", hostname: `${name}.invalid` },
  ]),
];

/** The peers' series lie in the past, apart from those that the real peer may store. */
const PEERS_AGO_MS = 3 * 3_600_000;
/** The window of a rate grows with the range. In a day it is about five minutes, much longer than the new host has been read. */
const RANGE_MS = 24 * 3_600_000;
const NEW = { first: -30 };
const DEAD = { last: -30, fails: true };
/** A busy peer stamps the last reading, or the one before, 5 s after the host has answered. */
const LATE = { lag: (seconds: number) => (seconds === 0 ? 5 : 0) };
const EARLY = { lag: (seconds: number) => (seconds === -INTERVAL_S ? 5 : 0) };

/** What is left if an agent drops the other modes of the processors. */
function withIdleOnly<T>(metrics: Record<string, T>): Record<string, T> {
  return Object.fromEntries(Object.entries(metrics).filter(([name]) => !/ mode=(?!idle)/.test(name)));
}

const plainFetch = globalThis.fetch;
let page: Awaited<ReturnType<typeof loadPage>>;
/** The end of the range. */
let end = 0;

/** The page's modules, with their requests directed to the peer. They read its address from the document once. */
async function loadPage() {
  Object.assign(globalThis, { document: { querySelector: () => ({ getAttribute: () => `${peer(0)}/` }) } });
  await import("../src/lib/plane/basePath");
  Reflect.deleteProperty(globalThis, "document");
  globalThis.fetch = (input, init) => {
    const request = new Request(input, init);
    request.headers.set("authorization", `Bearer ${plan.token}`);
    return plainFetch(request);
  };
  return {
    ...(await import("../src/api/promql")),
    ...(await import("../src/api/queries")),
    ...(await import("../src/lib/dashboards/builtIn")),
    ...(await import("../src/lib/dashboards/builtIn/largest")),
    ...(await import("../src/lib/dashboards/expand")),
    ...(await import("../src/lib/dashboards/variables")),
    ...(await import("../src/lib/promql/measures")),
    ...(await import("../src/lib/promql/lines")),
    ...(await import("../src/lib/promql/names")),
  };
}

test.beforeAll(async () => {
  for (const [path, fields] of OBJECTS) {
    const answer = await ask("PUT", path, { name: path.split("/")[1], ...fields }, 0);
    expect(answer.ok, await answer.text()).toBe(true);
  }
  const on = (node: string, job: string) => ({ node, instance: node, job: `zoo-${job}` });
  const overloaded = { user: FULL_LOAD, memory: 90, disk: 99 };
  const before = Date.now();
  await remoteWrite([
    ...seriesOf(linuxHost(before, overloaded), on("removed", "linux"), before),
    ...seriesOf(tomcat(before), { ...on("removed", "jvm"), jvm: "shop" }, before),
  ]);
  expect((await ask("DELETE", "nodes/removed", undefined, 0)).ok).toBe(true);

  end = Date.now() + 2000;
  const peerSeries = (instance: string, life = {}) =>
    seriesOf(controlPlanePeer(life === DEAD), { instance, job: "zoo-peers" }, end - PEERS_AGO_MS, life);
  await remoteWrite([
    ...seriesOf(linuxHost(end), on("steady", "linux"), end),
    ...seriesOf(linuxHost(end, { user: SUDDEN_LOAD, memory: 70, disk: 70 }), on("sudden", "linux"), end),
    ...seriesOf(linuxHost(end), on("new", "linux"), end, NEW),
    ...seriesOf(linuxHost(end, overloaded), on("dead", "linux"), end, DEAD),
    ...seriesOf(linuxHost(end), on("late", "linux"), end, LATE),
    ...seriesOf(linuxHost(end), on("early", "linux"), end, EARLY),
    ...seriesOf(withIdleOnly(linuxHost(end)), on("idle-only", "linux"), end),
    ...seriesOf({ ...linuxHost(end, { memory: 75 }), ...ZFS }, on("zfs", "linux"), end),
    ...seriesOf(CONSUMERS, on("steady", "linux"), end),
    // It has no marker at its end, as if the peer that read it had died.
    ...seriesOf(HOG, on("steady", "linux"), end, { first: -300, last: -120 }),
    ...seriesOf(CONSUMERS, on("dead", "linux"), end, { last: -30 }),
    // A second counter for the same host, such as a node exporter.
    ...seriesOf(linuxHost(end), on("early", "exporter"), end),
    // The hourly probe has reached all hosts a minute ago.
    ...["steady", "sudden", "dead"].flatMap((node) =>
      seriesOf({ up: 1 }, on(node, "hourly"), end, { first: -60, last: -60 }),
    ),
    ...seriesOf(tomcat(end), { ...on("steady", "jvm"), jvm: "shop" }, end),
    ...seriesOf(tomcat(end), { ...on("new", "jvm"), jvm: "shop" }, end, NEW),
    ...seriesOf({ ...tomcat(end), up: 1 }, { ...on("steady", "jvm"), jvm: "dead" }, end, DEAD),
    ...peerSeries("p1"),
    ...peerSeries("p2"),
    ...peerSeries("p3", DEAD),
  ]);
  page = await loadPage();
});

test.afterAll(async () => {
  globalThis.fetch = plainFetch;
  for (const [path] of OBJECTS.toReversed()) {
    await ask("DELETE", path, undefined, 0);
  }
});

type Figures = Record<string, number | Record<string, number>>;

/** What each panel shows for the end of the range, by its title and the names of its series. Empty panels are left out. */
async function figuresOf(name: BuiltInName, chosen: Record<string, string>, only?: string): Promise<Figures> {
  const dashboard = page.BUILT_IN[name];
  const to = name === "control-plane" ? end - PEERS_AGO_MS : end;
  const range = { from: String(to - RANGE_MS), to: String(to) };
  const variables = page.resolveVariables(
    dashboard.variables ?? [],
    (key) => [chosen[key] ?? ""],
    () => [],
  );
  const figures: Figures = {};
  const panels = dashboard.rows?.flatMap((row) => row.panels) ?? [];
  for (const written of panels.filter(({ title }) => title === (only ?? title))) {
    const { type, title = "", queries = [] } = page.expandPanel(written, variables).panel;
    const values: [string, number | null | undefined][] = [];
    if (type === "graph") {
      const outcomes = await page.client.fetchQuery(
        page.graphQuery(
          queries.map(({ expr }) => expr),
          { range },
        ),
      );
      expect(page.remarksOf(outcomes), title).toEqual({ errors: [], notes: [], retention: [] });
      const { labels, data } = page.queryLines(queries, outcomes);
      const last = data.times.indexOf(to / 1000);
      values.push(...labels.map((label, row): (typeof values)[number] => [label, data.values[row]?.[last]]));
    } else {
      for (const query of queries) {
        const { series } = await page.client.fetchQuery(page.instantQuery(query.expr, { range }));
        const names = page.plainNames(series.map((one) => ({ ...query, ...one })));
        values.push(...series.map((one, at): (typeof values)[number] => [names[at] ?? "", one.points[0]?.[1]]));
      }
    }
    const shown = values.flatMap(([label, value]) =>
      typeof value === "number" ? [[label, Number(value.toFixed(2))] as const] : [],
    );
    const [first, second] = shown;
    if (first) {
      figures[title] = type === "number" && !second ? first[1] : Object.fromEntries(shown);
    }
  }
  return figures;
}

/** The column CPU in the list of hosts. */
async function listedCpu() {
  const range = { from: String(end - RANGE_MS), to: String(end) };
  const { series } = await page.client.fetchQuery(
    page.instantQuery(page.latest(page.NAMED.cpu, 'cluster=~"zoo.*"'), { range }),
  );
  return Object.fromEntries(series.map(({ labels, points }) => [labels["node"], Number(points[0]?.[1]?.toFixed(2))]));
}

/** The lists beside a graph of the host's page, `seconds` after the end. Each entry has its share of the host in percent. */
async function largest(node: string, resource: "CPU" | "memory", seconds = 0) {
  const to = end + 1000 * seconds;
  const range = { from: String(to - 1000), to: String(to) };
  const { series } = await page.client.fetchQuery(page.instantQuery(page.largestQuery(node, resource), { range }));
  const found = page.largestOf(series);
  const all = found && [...found.programs, ...found.groups];
  return all
    ?.map(({ name, isContainer, share }) => `${isContainer ? "container " : ""}${name} ${(100 * share).toFixed(1)}`)
    .join(", ");
}

const HOST: Figures = {
  "CPU used": 30,
  "Memory used": 25,
  "Fullest disk": 40,
  Processors: 2,
  "Total memory": 8 * GIB,
  Uptime: 86_400,
  CPU: { user: 20, system: 5, iowait: 3, steal: 2 },
  Memory: { used: 2 * GIB, cache: 5.5 * GIB, total: 8 * GIB },
  "Disk space": { "/": 40 },
  Network: { "eth0 in": 8000, "bond0 in": 8000, "eth0 out": 4000 },
  Load: { "1 min": 1.5, "5 min": 1, "15 min": 0.5, processors: 2 },
  Pressure: { CPU: 10, memory: 2, "I/O": 5 },
  Processes: { running: 3, blocked: 1 },
  Swap: { used: GIB, total: 4 * GIB },
  Throughput: { "sda read": 4000, "dm-0 read": 4000, "sda written": 6000 },
  Operations: { "sda reads": 4, "sda writes": 6 },
  "Busy time": { sda: 25 },
  "Inodes used": { "/": 10 },
  Packets: { "eth0 in": 10, "eth0 out": 5 },
  "Errors and drops": { "eth0 errors": 3, "eth0 drops": 7 },
  "Context switches and interrupts": { switches: 400, interrupts: 300 },
  "Open files": { open: 900 },
};

/** Of the hosts `steady`, `sudden` and `new`. */
const CLUSTER: Figures = {
  "Hosts read": 3,
  "Hosts down": 1,
  "CPU used": 50,
  "Memory used": 40,
  "Fullest disk": 70,
  Processors: 6,
  CPU: { average: 50, "highest host": 90 },
  Memory: { average: 40, "highest host": 70 },
  "Disk space": { average: 50, "highest host": 70 },
  Network: { in: 24_000, out: 12_000 },
  "By CPU": { sudden: 90, steady: 30, new: 30 },
  "By memory": { sudden: 70, steady: 25, new: 25 },
  "By fullest disk": { sudden: 70, steady: 40, new: 40 },
  "Disk throughput": { read: 12_000, written: 18_000 },
  Load: { average: 1.5, "highest host": 1.5 },
};

const JVM: Figures = {
  "Heap used": 25,
  "Time in GC": 3,
  "Live threads": 27,
  "Deadlocked threads": 0,
  "Open files": 80,
  Uptime: 7200,
  Heap: { used: GIB, committed: 2 * GIB, max: 4 * GIB },
  CPU: { "of one processor": 50 },
  "Time in garbage collection": { young: 2, old: 1 },
  "Garbage collections": { young: 2, old: 0.1 },
  Threads: { live: 27, daemon: 20, blocked: 2 },
  "Memory pools": { Eden: 0.5 * GIB },
  "Memory outside the heap": { used: 0.25 * GIB },
  Classes: { loaded: 5000 },
  Requests: { "8080": 50, "8080 errors": 1 },
  "Time per request": { "8080": 12 },
  "Connector threads": { "8080": 10, "8080 busy": 4, "8080 max": 200 },
  Sessions: { "localhost/shop": 12 },
  "In use": { orders: 3, "orders max": 20 },
  Free: { orders: 7 },
};

/** Of the peers `p1` and `p2`. */
const CONTROL_PLANE: Figures = {
  "Peers alive": 2,
  Steadiness: 0,
  "Hosts without a peer": 0,
  "Open tasks": 4,
  Series: 2000,
  "Samples on disk": GIB,
  Readings: { ended: 20, failed: 2, skipped: 1.5 },
  Samples: { p1: 700, p2: 700 },
  "Requests by status": { "200": 10 },
  "Time to answer": { median: 0.06, "99th percentile": 1.05 },
  "Log entries applied": { p1: 8, p2: 8 },
  "Elections and lost sessions in 10 min": { elections: 1, "lost sessions": 0 },
  "Time waiting for a CPU": { p1: 2, p2: 2 },
  "Time with a slow disk": { p1: 1, p2: 1 },
  "Hosts of each peer": { p1: 50, p2: 50 },
  "Limits used": { series: 20, "memory of series": 30, "index of series": 5, events: 60 },
};

// It is one test, because after a failure Playwright would write the samples again.
test("each panel of the built-in dashboards shows the known values", async () => {
  test.slow();
  const expected = { host: HOST, cluster: CLUSTER, jvm: JVM, "control-plane": CONTROL_PLANE };
  for (const [name, { rows = [] }] of Object.entries(page.BUILT_IN)) {
    const titles = rows.flatMap((row) => row.panels.map((panel) => panel.title));
    expect
      .soft(titles.toSorted(), "each panel has an expected figure")
      .toEqual(Object.keys(expected[name as BuiltInName]).toSorted());
  }
  const host = (node: string, only?: string) => figuresOf("host", { cluster: "zoo", node }, only);
  const jvm = (node: string, name: string) => figuresOf("jvm", { node, jvm: name });
  expect.soft(await host("steady"), "a steady host").toEqual(HOST);
  expect.soft(await host("new"), "a host that was added 30 s ago").toEqual(HOST);
  expect.soft(await host("sudden", "CPU used"), "a host that got busy 2 min ago").toEqual({ "CPU used": 90 });
  expect.soft(await host("dead"), "a dead host").toEqual({});
  expect.soft(await host("removed"), "a removed host").toEqual({});
  expect.soft(await figuresOf("cluster", { cluster: "zoo" }), "a cluster that has shrunk").toEqual(CLUSTER);
  expect.soft(await figuresOf("cluster", { cluster: "zoo-jitter" }, "By CPU"), "timestamps that jitter").toEqual({
    "By CPU": { late: 30, early: 30, "idle-only": 30 },
  });
  for (const node of ["late", "idle-only"]) {
    expect.soft(await figuresOf("host", { cluster: "zoo-jitter", node }, "CPU used"), node).toEqual({ "CPU used": 30 });
  }
  const listed = { steady: 30, sudden: 90, new: 30, late: 30, early: 30, "idle-only": 30 };
  expect.soft(await listedCpu(), "the list of hosts").toEqual(listed);
  const ofZfs = (only: string) => figuresOf("host", { cluster: "tank", node: "zfs" }, only);
  expect.soft(await ofZfs("Memory used"), "the cache of ZFS").toEqual({ "Memory used": 50 });
  expect.soft(await ofZfs("Memory")).toEqual({ Memory: { used: 4 * GIB, cache: 3.5 * GIB, total: 8 * GIB } });
  const groups = "container web 20.0, web 5.0";
  expect.soft(await largest("steady", "CPU")).toBe(`p5 2.5, p4 2.0, p3 1.5, p2 1.0, p1 0.5, all other 22.5, ${groups}`);
  expect
    .soft(await largest("steady", "CPU", -150), "in the past")
    .toBe(`java 50.0, p5 2.5, p4 2.0, p3 1.5, p2 1.0, ${groups}`);
  expect.soft(await largest("steady", "CPU", -285), "busy for half of the window").toMatch(/^java 25\.0, p5/);
  expect
    .soft(await largest("steady", "memory"))
    .toBe("p5 7.8, p4 6.3, p3 4.7, p2 3.1, p1 1.6, all other 1.6, web 12.5");
  expect.soft(await largest("steady", "memory", -150)).toMatch(/^java 50\.0, p5/);
  expect.soft(await largest("sudden", "CPU"), "a host without these series").toBe("");
  expect.soft(await largest("dead", "CPU"), "a dead host").toBeUndefined();
  expect.soft(await largest("dead", "memory"), "a dead host").toBeUndefined();
  expect.soft(await jvm("steady", "shop"), "a steady JVM").toEqual(JVM);
  expect.soft(await jvm("new", "shop"), "a JVM that was added 30 s ago").toEqual(JVM);
  expect.soft(await jvm("steady", "dead"), "a dead JVM").toEqual({});
  expect.soft(await jvm("removed", "shop"), "the JVM of a removed host").toEqual({});
  expect.soft(await figuresOf("control-plane", {}), "a control plane with a dead peer").toEqual(CONTROL_PLANE);
});
