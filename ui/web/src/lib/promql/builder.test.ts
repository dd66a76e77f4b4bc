import { expect, it } from "vitest";
import { BLANK, type Built, builtFrom, likelyTitle, likelyUnit, MEASURES, queryOf } from "./builder";

it.each<[Partial<Built>, string]>([
  [{}, ""],
  [{ metric: "rate" }, "rate"],
  [{ metric: "x", show: "max_over_time" }, "max_over_time(x[$__rate_interval])"],
  [{ metric: "inf" }, '{"inf"}'],
  [{ metric: "jvm.heap-used", hosts: ["a.b", "c|d"] }, String.raw`{"jvm.heap-used", node=~"a\\.b|c\\|d"}`],
  [{ metric: "up", filters: [{ label: "a.b", op: "!=", values: ['"} or x'] }] }, String.raw`up{"a.b"!="\"} or x"}`],
  [
    { metric: "x", show: "rate", window: "5m", combine: "sum", by: ["node"], keep: "topk" },
    "sum by (node) (rate(x[5m])) and topk(5, sum by (node) (rate(x[5m] @ end())))",
  ],
])("writes %j and reads it back", (choices, expr) => {
  expect(queryOf({ ...BLANK, ...choices })).toBe(expr);
  expect(builtFrom(expr)).toEqual({ ...BLANK, ...choices });
});

it.each(["a / b", "1", 'a{b=~"c.*|d"}', "a offset 1d", "topk(5, a)", "a # why", 'a{b="', 'a{b="\\x41"}', "sum by ("])(
  "leaves %s to the editor",
  (expr) => expect(builtFrom(expr)).toBeNull(),
);

it("guesses a unit only if it is certain for all queries", () => {
  const unit = (...exprs: string[]) => likelyUnit(exprs, { heap: "MiB" });
  expect([unit("heap"), unit("rate(a_bytes_total[1m])"), unit("rate(a_seconds_total[1m])")]).toEqual([
    "MiB",
    "bytes/s",
    "ratio",
  ]);
  expect([unit("heap", "a_bytes"), unit("a_bytes / b_bytes"), unit("count(a_bytes)"), unit("constructor")]).toEqual([
    "",
    "",
    "",
    "",
  ]);
});

it("knows each measure again, with its hosts, unit and title", () => {
  for (const measure of MEASURES) {
    for (const hosts of [[], ["web01"], ["db.a", "db.b"]]) {
      const expr = queryOf({ ...BLANK, measure, hosts });
      expect(builtFrom(expr)).toEqual({ ...BLANK, measure, hosts });
      expect([likelyUnit([expr], {}), likelyTitle([expr])]).toEqual([measure.unit, measure.title]);
    }
  }
});

it.each([{ combine: "avg" }, { keep: "topk" }, { combine: "max", by: ["cluster"], keep: "bottomk" }])(
  "knows each measure again with %j",
  (choices) => {
    for (const measure of MEASURES) {
      const built = { ...BLANK, measure, ...choices };
      expect(builtFrom(queryOf(built))).toEqual(built);
    }
  },
);
