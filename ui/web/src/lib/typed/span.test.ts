import { expect, it } from "vitest";
import { spanText } from "../time";
import { parseSpan, typedSpan } from "./span";

it("writes durations in words as the API takes them", () => {
  const typed = ["5 minutes", "5 min", " 1.5 Hours", "1 day and 2 h", "2 weeks", "0 s", "90s"];
  expect(typed.map(typedSpan)).toEqual(["5m", "5m", "1h30m", "1d2h", "2w", "0s", "90s"]);
});

it.each(["", "5", "1,000 s", "3 months", "3M", "-5 min", "5 min ago", "0.5 ms"])(
  "does not guess what %j means",
  (text) => {
    expect(typedSpan(text)).toBe(text);
  },
);

it.each([250, 90_000, 7_500_000, 90_000_000])("reads %i ms as the page writes it", (ms) => {
  expect(parseSpan(spanText(ms))).toBe(ms);
});
