import { expect, it } from "vitest";
import { forTrigger, withRange } from "./timing";

const EXPR = `$__rate_interval \${__interval} $__interval_ms $__range_s "$__range" $__other`;

it("fills in the range, but not within strings", () => {
  expect(withRange(EXPR, 3_600_000)).toBe(EXPR.replace("$__range_s", "3600"));
});

it("gives a trigger a window of four intervals, and of at least a minute", () => {
  expect(forTrigger(EXPR, 3_600_000, 10_000)).toBe('60s 15s 15000 3600 "$__range" $__other');
  expect(forTrigger("$__rate_interval", 86_400_000, 300_000)).toBe("1200s");
});
