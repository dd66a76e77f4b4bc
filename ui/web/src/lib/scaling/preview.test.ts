import { expect, it } from "vitest";
import {
  blindText,
  type Draft,
  draftOf,
  nowText,
  type Preview,
  pastOf,
  pastRows,
  pastTitle,
  saveQuestion,
} from "./preview";

const CPU = { type: "target", measure: "cpu", value: 60 } as const;
const POLICY: Draft = { cluster: "web", min: 1, max: 9, deploy: "add", rules: [CPU] };
const PAST = {
  from: "2026-03-01T00:00:00Z",
  to: "2026-03-08T00:00:00Z",
  node_hours: 410.4,
  real_node_hours: 504,
  minutes_above_target: 2.25,
  real_minutes_above_target: 340,
} as NonNullable<Preview["past"]>;
const want = (value: number, nodes: number) => ({ rule: "", value, nodes, no_data: false });
const PREVIEW: Preview = { actual: 3, desired: 6, reason: "`cpu` is high", rules: [want(89.2, 6)], past: PAST };

it("says what is measured now, and what saving does about it", () => {
  expect(nowText(PREVIEW, POLICY)).toBe("CPU is 89 % now: this launches 3 hosts.");
  expect(nowText({ ...PREVIEW, desired: 2 }, { ...POLICY, rules: [] })).toBe("This removes 1 host.");
  expect(nowText(PREVIEW, { ...POLICY, dry_run: true })).toMatch(/this would launch 3 hosts/);
});

it("names the rule that wants the most", () => {
  const rules: Draft["rules"] = [{ type: "forecast" }, CPU, { type: "target", counter: "queue", value: 5 }];
  const preview = { ...PREVIEW, rules: [want(0, 1), want(20, 2), want(10, 6)] };
  expect(nowText(preview, { ...POLICY, rules }, { queue: "jobs" })).toMatch(/^Avg of queue is 10 jobs now/);
});

it("does not promise calm while a rule has no data", () => {
  const blind = { ...PREVIEW, desired: 3, rules: [{ rule: "", no_data: true }] };
  expect(nowText(blind, POLICY)).toBe("CPU is not known yet. For now, this launches nothing.");
  expect(blindText(blind, POLICY)).toBe("Once there are values, the policy may launch up to 6 more hosts.");
  expect(blindText(PREVIEW, POLICY)).toBeNull();
});

it("puts the shortage beside the cost, for the time that has samples", () => {
  expect(pastRows(PAST).map(({ would, was }) => `${would} ${was}`)).toEqual(["410 504", "2.3 340"]);
  expect(pastRows({ ...PAST, minutes_above_target: null })).toHaveLength(1);
  expect(pastOf({ ...PREVIEW, past: { ...PAST, from: "2026-03-07T23:59:00Z" } })).toBeNull();
  expect(pastTitle(PAST)).toBe("Last week");
  expect(pastTitle({ ...PAST, from: "2026-03-07T20:50:00Z" })).toBe("The last 3 h");
});

it("asks only if saving launches or removes machines", () => {
  expect(saveQuestion(PREVIEW, POLICY)).toMatchObject({
    title: "Grow web to 6 hosts?",
    verb: "Save and launch 3 hosts",
  });
  expect(saveQuestion({ ...PREVIEW, desired: 1 }, POLICY)?.text.join(" ")).toMatch(/deleted with their disks/);
  expect(saveQuestion({ ...PREVIEW, desired: 3 }, POLICY)).toBeNull();
  expect(saveQuestion(PREVIEW, { ...POLICY, dry_run: true })).toBeNull();
  expect(draftOf({ ...POLICY, name: "web", description: "x", version: 3 })).toEqual(POLICY);
});
