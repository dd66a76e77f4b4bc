import { expect, it } from "vitest";
import { type Incident, rangeOf, sentenceOf, whatText } from "./incidents";
import { anIncident } from "./testing";
import { marksOfIncident, oldEdits, repairName } from "./timeline";

it.each<[Partial<Incident>, string]>([
  [{}, "still firing."],
  [{ repair: "running" }, "drain is running; still firing."],
  [{ repair: "failed", unmeasured_since: "2026-01-02T03:01:00Z" }, "drain failed; no longer measured."],
  [{ repair: "succeeded", state: "recovered" }, "drain ran; recovered."],
  [{ unmeasured_since: "2026-01-02T03:01:00Z", missing: "queue on web01" }, "queue on web01 is no longer measured."],
  [{ calm_since: "2026-01-02T03:01:00Z" }, "no longer firing, but open until it is stable."],
  [{ state: "closed" }, "closed by hand."],
])("tells an incident with %j in one sentence", (more, end) => {
  expect(sentenceOf(anIncident(more), "drain")).toBe(`web02: backlog is 4100, for 50 s; ${end}`);
});

it.each<[Partial<Incident>, string]>([
  [{ summary: "`web02` is down." }, "web02 is down"],
  [{ summary: "web021 is slow" }, "web02: web021 is slow"],
  [{ summary: "load 3.66 is above 2.5" }, "web02: load 3.66 is above 2.5"],
  [{ summary: "few hosts", node: null }, "cluster web: few hosts"],
  [{ summary: "", node: null, cluster: null }, "backlog"],
  [{ summary: "x".repeat(500) }, `web02: ${"x".repeat(140)}…`],
])("names the place once, with %j", (more, text) => {
  expect(whatText(anIncident(more))).toBe(text);
});

it("shows the time around an incident, however long ago it was", () => {
  const at = (time: string) => Date.parse(`2026-01-02T${time}:00Z`);
  const ended = anIncident({ ended: "2026-01-02T03:05:00Z" });
  expect(rangeOf(ended, at("09:00"))).toEqual({ from: String(at("02:50")), to: String(at("03:15")) });
  expect(rangeOf(anIncident(), at("09:00"))).toEqual({ from: String(at("02:50")), to: "now" });
});

it("names the last repair as its timeline does", () => {
  const entry = (name: string) => ({ at: "2026-01-02T03:00:00Z", type: "repair", name, text: "", output: "" });
  const timeline = [entry("tidy"), entry("drain, restart")];
  expect([repairName(anIncident({ timeline })), repairName(anIncident())]).toEqual(["drain, restart", undefined]);
});

it("folds the oldest edits, but no release", () => {
  const folded = (types: string[]) => {
    const timeline = types.map((type, at) => ({ at: "2026-01-02T01:00:00Z", type, text: String(at), output: "" }));
    return oldEdits(anIncident({ timeline })).map(({ text }) => text);
  };
  expect(folded(Array(6).fill("edit"))).toEqual([]);
  expect(folded(["edit", "release", "reboot", ...Array(5).fill("run")])).toEqual(["0", "2"]);
});

it("marks repairs and releases on the graph, but no messages", () => {
  const entry = (type: string, run: number) =>
    ({ at: "2026-01-02T03:00:00Z", type, text: type, run, run_state: "succeeded", output: "" }) as const;
  const timeline = [entry("release", 1), entry("repair", 2), entry("message", 3)];
  expect(marksOfIncident(anIncident({ timeline })).map(({ to }) => to)).toEqual(["/runs/1", "/runs/2"]);
});
