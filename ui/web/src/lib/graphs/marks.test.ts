import { expect, it } from "vitest";
import type { Schemas } from "../../api/client";
import { groupMarks, type Mark, markFrom, marksOf } from "./marks";

it("marks runs on a node by how they went there, and not in the colours of firings or releases", () => {
  const run = (id: number, more: object) =>
    ({
      id,
      state: "failed",
      created: "1970-01-01T00:00:01Z",
      steps: [{ summary: "uptime" }],
      cause: {},
      ...more,
    }) as never;
  const runs = [run(1, { node: "web01" }), run(2, { node: "web02" }), run(3, { cluster: "web" })];
  const tasks = [
    { run: 3, state: "succeeded" },
    { run: 1, state: "failed" },
  ] as Schemas["Task"][];
  const marks = marksOf(runs, "web01", tasks);
  expect(marks.map(({ to, tone }) => [to, tone])).toEqual([
    ["/runs/1", "pending"],
    ["/runs/3", "recovering"],
  ]);
  expect(marks[1]?.title).toContain("failed; succeeded on web01");
  expect(marksOf(runs, null, undefined)).toHaveLength(3);
});

it("leads from a mark to its trigger, run or cluster, and does not show a failed release as a good one", () => {
  const base = { id: 1, at: "1970-01-01T00:00:01Z", name: "web", message: "release of `ship`" };
  const marks = [
    markFrom({ ...base, type: "firing" }),
    markFrom({ ...base, type: "release", run: 7, state: "succeeded" }),
    markFrom({ ...base, type: "release", run: 8, state: "failed" }),
    markFrom({ ...base, type: "scaling" }),
    markFrom({ ...base, type: "release", run: 9, state: "running" }),
  ];
  expect(marks.map(({ to, tone }) => [to, tone])).toEqual([
    [expect.stringMatching(/^\/triggers\/web\?from=-?\d+&to=\d+$/), "firing"],
    ["/runs/7", "ok"],
    ["/runs/8", "pending"],
    ["/clusters/web?view=scaling", "busy"],
    ["/runs/9", "idle"],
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
