import { expect, it } from "vitest";
import { changedActions, filledForm, lostText, repeatsOf, riskTexts, unfinishedHosts } from "./again";
import { requestOf, wantedFrom } from "./newRun";

const STEP = {
  action: "release",
  title: "release",
  type: "command",
  when: "succeeded",
  tasks: [1, 2, 3, 4],
  failed: 0,
  not_begun: 0,
};
const run = (...steps: object[]) =>
  ({ state: "failed", created: "2026-01-02T12:00:00Z", steps: steps.map((step) => ({ ...STEP, ...step })) }) as never;

const JOB = { name: "ship", steps: [] };
const RELEASE = { ...JOB, release: true };
const PART = { retry_failed_refusal: "no" };
const BOTH = { ...PART, retry_refusal: "no" };

it.each([
  ["nothing is refused", {}, undefined, ["Retry failed", "Run again"]],
  ["the run has one task", { steps: [{ ...STEP, tasks: [1] }] }, undefined, ["Run again"]],
  ["a part is refused", PART, undefined, ["Run again"]],
  ["all is refused", BOTH, undefined, []],
  ["a release was rolled back", PART, RELEASE, ["Edit and run again"]],
  ["it is an automatic rollback", { ...BOTH, undoes: 4 }, RELEASE, []],
  ["only a new start of the job works", BOTH, JOB, ["Start on failed hosts", "Edit and run again"]],
  ["only a new release works", BOTH, RELEASE, ["Edit and run again"]],
])("offers only the repetitions that work if %s", (_, more, job, ways) => {
  const ended = Object.assign(run({ failed: 1 }), { cause: { type: "trigger" }, ...more });
  expect(repeatsOf(ended, [{ node: "web1", state: "failed" }] as never, job)).toEqual(ways);
});

it("repeats a rollout on the hosts that are not done, also after a rollback", () => {
  const hosts = ["done", "rolled-back"].map((state, at) => ({ node: `web${at}`, state }));
  const rollout = { steps: [0, 1], hosts, to_come: ["web2"] };
  const stopped = Object.assign({ rollout }, run({ failed: 1 }, { when: "failed" }));
  expect(unfinishedHosts(stopped, [{ node: "web1", state: "failed" }] as never)).toEqual(["web1", "web2"]);
});

it("fills the form with a command, unless the form would lose a part of it", () => {
  const filled = (more: object) => {
    const details = { type: "command", script: "restart", timeout: "1h", batch: 2, max_failures: "0%", ...more };
    const step = { action: null, target: "cluster", details };
    return filledForm(Object.assign({ cluster: "web", cause: { type: "person" } }, run(step)));
  };
  const request = (more: object) => requestOf({ ...wantedFrom(new URLSearchParams()), ...filled(more) });
  expect(filled({})).toMatchObject({ cluster: "web", failures: "" });
  expect(request({})).toEqual({ command: "restart", batch: 2, max_failures: "0%" });
  expect(request({ max_failures: "100%" })).toMatchObject({ max_failures: "100%" });
  const named = run({ target: null, nodes: ["a", "b"] });
  expect(filledForm(Object.assign({ cause: { type: "person" } }, named))).toMatchObject({ nodes: ["a", "b"] });
  expect([filled({ env: { A: "1" } }), filled({ script: { file: "x" } })]).toEqual([null, null]);
});

it("finds the actions of a run that were changed after it", () => {
  const actions = ["release", "other"].map((name) => ({ name, updated: "2026-01-02T13:00:00Z" }));
  expect(changedActions(run({}), actions)).toEqual(["release"]);
  expect(changedActions(run({}), [{ name: "release", updated: "2026-01-02T11:00:00Z" }])).toEqual([]);
});

it("warns of hosts whose result was lost, and of no others", () => {
  const failed = { state: "failed", node: "web01" } as const;
  expect(lostText([failed])).toBeNull();
  expect(lostText([failed, { state: "lost", node: "web02" }])).toContain("1 host may have run it already: web02.");
  expect(lostText([{ state: "lost" }])).toContain("It may have run already.");
});

it("warns before a repetition that adds or removes hosts, or that reaches many", () => {
  const risks = (type: string, tasks: number) => riskTexts({ steps: [{ type, tasks: Array(tasks).fill(1) }] } as never);
  expect(risks("command", 49)).toEqual([]);
  expect(risks("command", 50)).toEqual(["This run had 50 tasks."]);
  expect(risks("deploy-node", 1)).toEqual(["This adds another host."]);
  expect(risks("remove-node", 1).join(" ")).toMatch(/deleted with their disks/);
});
