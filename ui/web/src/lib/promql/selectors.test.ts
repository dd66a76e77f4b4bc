import { expect, it } from "vitest";
import { selectorsIn } from "./selectors";

it("finds the selectors that a sum hides", () => {
  const exprs = ['sum by (code) (rate(requests{job="a}"}[$__rate_interval])) / sum(up)', "max(up)"];
  expect(selectorsIn(exprs)).toEqual(['requests{job="a}"}', "up"]);
});
