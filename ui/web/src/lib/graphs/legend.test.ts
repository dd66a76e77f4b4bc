import { expect, it } from "vitest";
import { hiddenAfter, hiddenIn, nearestFirst, withHidden, zerosLast } from "./legend";

const labels = ["a", "b", "c"];

it("shows a series alone with the first click, and all with the second", () => {
  const alone = hiddenAfter(new Set(), labels, "b", false);
  expect([...alone]).toEqual(["a", "c"]);
  expect([...hiddenAfter(alone, labels, "b", false)]).toEqual([]);
  expect([...hiddenAfter(alone, labels, "a", false)]).toEqual(["b", "c"]);
});

it("hides and shows a single series", () => {
  const without = hiddenAfter(new Set(), labels, "b", true);
  expect([...without]).toEqual(["b"]);
  expect([...hiddenAfter(without, labels, "b", true)]).toEqual([]);
});

it("keeps the shorter list in the address, and shows all if the chosen series is gone", () => {
  const all = ["a", "b,c", "d"];
  const alone = withHidden(new URLSearchParams("from=-5m&hide=a"), all, new Set(["a", "d"]));
  expect(String(alone)).toBe("from=-5m&only=b%2Cc");
  expect([...hiddenIn(alone, all)]).toEqual(["a", "d"]);
  expect([...hiddenIn(alone, ["x"])]).toEqual([]);
  expect(String(withHidden(alone, all, new Set(["d"])))).toBe("from=-5m&hide=d");
});

it("lists lines that are always zero last", () => {
  expect(zerosLast([0, 1, 2, 3], [[0, null], [0, -1], [null], [2]])).toEqual([1, 3, 0, 2]);
});

it("names first the series that are nearest to firing, and last those without a value", () => {
  const order = (op: string) => nearestFirst([0, 1, 2, 3], [5, null, 9, 0], op).join("");
  expect([">", "<=", "=="].map(order)).toEqual(["2031", "3021", "3021"]);
});
