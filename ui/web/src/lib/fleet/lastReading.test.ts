import { expect, it } from "vitest";
import type { Series } from "../promql/answer";
import { findLastReading } from "./lastReading";

const one = (value: number, labels = {}): Series[] => [{ labels, points: [[0, value]] }];

async function search(...answers: Series[][]) {
  const times: number[] = [];
  const found = await findLastReading("web01", 9_000_000, async (_, at) => answers[times.push(at) - 1] ?? []);
  return { found, times };
}

it("reads the usage at the time of the last sample, also if that is more than a day ago", async () => {
  const usage = [...one(40, { usage: "Memory" }), ...one(Number.NaN, { usage: "Disk" })];
  const found = { at: 3_000_500, percents: [undefined, 40, undefined] };
  expect(await search(one(3000.5), usage)).toEqual({ found, times: [9_000_000, 3_000_500] });
  const times = [9_000_000, 9_000_000, 3_600_000, 3_000_500];
  expect(await search([], one(3600), one(3000.5), usage)).toEqual({ found, times });
});

it("finds nothing of a host that was never read", async () => {
  expect(await search()).toEqual({ found: null, times: [9_000_000, 9_000_000] });
});
