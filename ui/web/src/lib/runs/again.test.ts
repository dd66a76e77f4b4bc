import { expect, it } from "vitest";
import { canRepeatFailed, changedActions, failedPartTexts, lostText, riskTexts } from "./again";

const STEP = { action: "release", type: "command", when: "succeeded", tasks: [1, 2, 3, 4], failed: 0, not_begun: 0 };
const run = (...steps: object[]) =>
  ({ state: "failed", created: "2026-01-02T12:00:00Z", steps: steps.map((step) => ({ ...STEP, ...step })) }) as never;

it.each([
  ["a host failed", [{ failed: 1 }], true],
  ["it was cancelled between hosts", [{ not_begun: 2 }], true],
  ["it was cancelled before any task", [{ not_begun: 4 }], false],
  ["a step was rejected", [{}, { tasks: [] }], false],
  ["a step has run after the failure", [{ failed: 1 }, { when: "failed" }], false],
  ["such a step has not run", [{ failed: 1 }, { when: "failed", tasks: [] }], true],
  ["it removes a host", [{ failed: 1 }, { type: "remove-node" }], false],
])("knows whether the failed hosts can be repeated if %s", (_, steps, can) => {
  expect(canRepeatFailed(run(...steps))).toBe(can);
});

it("counts the hosts where it had not begun", () => {
  expect(failedPartTexts(run({ failed: 1, not_begun: 2 }))).toEqual([
    "release runs on 3 hosts: 1 where it failed and 2 where it had not begun.",
  ]);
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
