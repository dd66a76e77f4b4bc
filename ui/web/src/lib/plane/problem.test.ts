import { expect, it } from "vitest";
import { problemText, tidied } from "./problem";

it("tells a person what to do, and leaves headers and codes to programs", () => {
  const message =
    "it may have happened: no answer. Repeat it under the same Idempotency-Key, or look before you repeat it";
  expect(problemText({ code: "unknown", message })).toContain("Check before you repeat it");
  expect(problemText({ code: "conflict", message: "`web` is there already" })).toBe("`web` is there already");
});

it("rounds what only a machine would count", () => {
  expect(tidied("load1 is 7.279999999999999, > 4 on 10.0.0.1")).toBe("load1 is 7.28, > 4 on 10.0.0.1");
});
