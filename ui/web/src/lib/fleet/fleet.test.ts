import { expect, it } from "vitest";
import type { Schemas } from "../../api/client";
import { unitsOf } from "./fleet";

it("has a unit for each counter, even if it is empty", () => {
  expect(unitsOf([{ name: "heap", unit: "bytes" }, { name: "up" }] as Schemas["Counter"][])).toEqual({
    heap: "bytes",
    up: "",
  });
});
