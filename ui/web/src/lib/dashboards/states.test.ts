import { expect, it } from "vitest";
import { stripsOf } from "./states";

it("joins equal neighbours, but not across a gap", () => {
  const data = { times: [0, 1, 2, 3, 4], values: [[1, 1, null, 1, 0]] };
  const { strips, states } = stripsOf(data, { texts: { "0": "down", "1": "up" } });
  expect(strips[0]?.map(({ text, from, to }) => `${text} ${from} ${to}`)).toEqual([
    "up 0 2000",
    "up 3000 4000",
    "down 4000 5000",
  ]);
  expect(new Set(states.map(({ colour }) => colour)).size).toBe(2);
});

it("makes one state of all values between two thresholds, if there are many", () => {
  const times = [...Array(20).keys()];
  const thresholds = [{ color: "green" }, { from: 15, color: "red" }];
  const { strips } = stripsOf({ times, values: [times] }, { thresholds });
  expect(strips[0]?.map(({ text }) => text)).toEqual(["0 to 14", "15 to 19"]);
});

it("shows a state that came and went between two points", () => {
  const data = { times: [0, 10], values: [[1, 1]], extremes: [[undefined, { min: 0, max: 1 }]] };
  const { strips } = stripsOf(data, {});
  expect(strips[0]?.map(({ text, from }) => `${text} ${from}`)).toEqual(["1 0", "0 5000", "1 10000"]);
});
