import { expect, it } from "vitest";
import { EXAMPLES } from "./examples";
import { isComplete, isCondition } from "./parts";

it.each(EXAMPLES.slice(0, -1))("$title measures, and leaves the comparison to the form", ({ expr }) => {
  expect([isComplete(expr), isCondition(expr)]).toEqual([true, false]);
});
