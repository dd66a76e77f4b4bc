import { expect, it } from "vitest";
import { groupMarks, type Mark, markFrom, marksOfHistory } from "./marks";

it("marks the history of a host, and repeats at their first and last time", () => {
  const [first, at] = ["1970-01-01T00:00:01Z", "1970-01-01T00:00:02Z"];
  const marks = marksOfHistory("web01", [
    { at, first, count: 9, type: "run", title: "tidy", text: "schedule/s ran `tidy`", state: "failed", run: 7 },
    { at, first: at, count: 1, type: "reboot", title: "", text: "the host rebooted" },
  ]);
  expect(marks.map(({ at, to, tone }) => [at, to, tone])).toEqual([
    [2000, "/runs/7", "pending"],
    [1000, "/hosts/web01?view=history", "pending"],
    [2000, "/hosts/web01?view=history", "recovering"],
  ]);
});

it("leads from a mark to its incident, trigger, run or cluster, and does not show a failed release as a good one", () => {
  const base = { id: 1, at: "1970-01-01T00:00:01Z", name: "web", message: "", text: "release of `ship`" };
  const marks = [
    markFrom({ ...base, type: "firing" }),
    markFrom({ ...base, type: "release", run: 7, state: "succeeded" }),
    markFrom({ ...base, type: "release", run: 8, state: "failed" }),
    markFrom({ ...base, type: "scaling" }),
    markFrom({ ...base, type: "release", run: 9, state: "running" }),
    markFrom({ ...base, type: "firing", incident: 4 }),
  ];
  expect(marks.map(({ to, tone }) => [to, tone])).toEqual([
    [expect.stringMatching(/^\/triggers\/web\?from=-?\d+&to=\d+$/), "firing"],
    ["/runs/7", "ok"],
    ["/runs/8", "pending"],
    ["/clusters/web?view=scaling", "busy"],
    ["/runs/9", "idle"],
    ["/incidents/4", "firing"],
  ]);
  expect(marks[2]?.title).toBe("Release of ship: failed");
});

it("makes one of marks that are close together, and leaves out those beyond the graph", () => {
  const marks = [900, 100, 110, 5000].map((at) => ({ at, id: at }) as Mark);
  const groups = groupMarks(marks, 0, 1000, 1000);
  expect(groups.map((group) => [group.left, group.marks.length])).toEqual([
    [100, 2],
    [900, 1],
  ]);
});

it("keeps each colour of the marks in a group, in the order of time", () => {
  const tones = ["busy", "ok", "firing", "ok"];
  const marks = tones.map((tone, at) => ({ at, id: at, tone }) as Mark).toReversed();
  expect(groupMarks(marks, 0, 1000, 1000).map((group) => group.tones)).toEqual([["busy", "ok", "firing"]]);
});
