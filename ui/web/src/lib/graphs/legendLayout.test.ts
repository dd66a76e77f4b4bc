import { expect, it } from "vitest";
import { legendLayout } from "./legendLayout";

const entries = (count: number, width = 130) => Array<number>(count).fill(width);

it("keeps a line of the legend below a short graph", () => {
  expect(legendLayout({ width: 300, height: 108 }, entries(2), false)).toEqual({ place: "below", height: 24 });
});

it("gives a legend more lines in a higher panel", () => {
  const heights = [146, 222, 500].map((height) => legendLayout({ width: 400, height }, entries(40), false).height);
  expect(heights).toEqual([24, 72, 168]);
});

it("puts a legend beside the plot if more of its entries show there", () => {
  const room = { width: 560, height: 222 };
  expect(legendLayout(room, entries(3, 220), true).place).toBe("below");
  expect(legendLayout(room, entries(7, 220), true)).toEqual({ place: "beside", height: 216 });
  expect(legendLayout(room, entries(7, 400), true).place, "the plot would be too narrow").toBe("below");
  expect(legendLayout(room, entries(12), false).place).toBe("below");
  expect(legendLayout({ width: 560, height: 108 }, entries(4, 200), false).place).toBe("beside");
});

it("always puts statistics beside the plot of a wide panel", () => {
  expect(legendLayout({ width: 1100, height: 400 }, entries(1, 600), true).place).toBe("beside");
});

it("leaves a legend out only if it has room nowhere", () => {
  expect(legendLayout({ width: 560, height: 70 }, entries(2), false).place).toBe("beside");
  expect(legendLayout({ width: 200, height: 70 }, entries(2), false).place).toBe("nowhere");
});
