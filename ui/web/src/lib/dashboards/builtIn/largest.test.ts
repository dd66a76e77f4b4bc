import { expect, it } from "vitest";
import { largestOf } from "./largest";

it("adds what the listed programs do not explain, unless they share more than that", () => {
  const one = (labels: object, value: number) => ({ labels, points: [[0, value]] }) as never;
  const last = (percent: number) =>
    largestOf([one({}, 8), one({ program: "java" }, 2), one({ used: "%" }, percent)])?.programs.at(-1);
  expect([last(75), last(20)]).toMatchObject([{ name: "all other", value: 4, share: 0.5 }, { name: "java" }]);
});
