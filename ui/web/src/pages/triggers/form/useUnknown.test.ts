import { expect, test } from "vitest";
import { isException } from "./useUnknown";

test("only what directly follows `unless` may find nothing without a warning", () => {
  const expr = "used > 98\n  unless on (node, mountpoint) duplicate or other";
  expect(["used", "duplicate", "other"].map((it) => isException(it, expr))).toEqual([false, true, false]);
  expect(isException("used", "used > 1 unless used > 5")).toBe(false);
});
