import { readdirSync, readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { parseAllDocuments } from "yaml";
import { begunWith, comparedIn, HAS_RESULT, isComplete, isCondition, joined, partsOf } from "./parts";

it.each([
  ["up == 0", true],
  ["(a > 1 and on (node) b) # why", true],
  ["absent_over_time(up[5m])", true],
  ["count by (node) (up == 0)", false],
  ["a / (b > 0)", false],
  ["topk(3, a)", false],
  ["a > bool 1", false],
  ['a{mode!="x > 1"}', false],
])("knows whether %s is a condition", (expr, condition) => {
  expect(isCondition(expr)).toBe(condition);
});

it("notices an expression that is not complete", () => {
  expect(["rate(a[1m]", "a) or (b", "", "a"].map(isComplete)).toEqual([false, false, false, true]);
});

it("takes a comparison with a number apart", () => {
  expect(comparedIn("a / b >= -0.5")).toEqual({ measured: "a / b", op: ">=", threshold: -0.5 });
  const others = [
    "a > b",
    "a * 2",
    "a > 1 or b",
    "a and b > 1",
    "a > 2 ** 3",
    "a > bool 1",
    "a > 1 # why",
    "a >",
    "a > 5m",
  ];
  expect(others.map(comparedIn)).toEqual(others.map(() => null));
});

it.each([
  ["a / b", "a / b > 5"],
  ["a or b", "(a or b) > 5"],
  ["a unless b", "(a unless b) > 5"],
  ["a # why", "(a # why\n) > 5"],
])("compares all of %s, and finds the threshold again", (measured, expr) => {
  expect(joined({ measured, op: ">", threshold: 5 })).toBe(expr);
  expect(partsOf(expr).threshold).toBe(5);
  expect(joined(partsOf(expr))).toBe(expr);
});

it("changes a threshold that further conditions follow, and keeps these", () => {
  const parts = partsOf("a / (b > 0) < 6 * 3600\n  and c > 1 unless on (node) d # why");
  expect(parts).toMatchObject({ measured: "a / (b > 0)", op: "<", threshold: 21600 });
  expect(joined({ ...parts, threshold: 60 })).toBe("a / (b > 0) < 60\n  and c > 1 unless on (node) d # why");
});

it("finds the threshold of each shipped trigger that has one", () => {
  const folder = "../../api/documents/packs";
  const triggers = readdirSync(folder)
    .filter((file) => file.endsWith(".yaml"))
    .flatMap((file) => parseAllDocuments(readFileSync(`${folder}/${file}`, "utf8")).map((one) => one.toJS()))
    .filter(({ kind }) => kind === "trigger");
  // `$` begins a named measure, which the peer replaces by its formula.
  const lacking = triggers.filter(({ expr }) => !comparedIn(expr.replaceAll("$", "")));
  // A service that is down has no limit, and the other two have one for each of two measures.
  const others = lacking.map(({ name }) => name).filter((name) => !name.endsWith("-down"));
  expect(others).toEqual(["containers-restarting", "not-running"]);
});

it("keeps a typed comparison as it is, so that its alerts have the measured value", () => {
  expect(joined(begunWith("queue_depth > 1000"))).toBe("queue_depth > 1000");
  expect(begunWith("queue_depth")).toEqual({ measured: "queue_depth", op: ">" });
});

it("writes a threshold for single hosts into the expression, and reads it back", () => {
  const exceptions = [
    { node: "db.1", threshold: 95 },
    { node: "db2", threshold: 80 },
  ];
  const host = 'label_replace(vector(1), "node", "db2", "", "")';
  expect(joined({ measured: "full", op: ">", threshold: 90, exceptions: exceptions.slice(1) })).toBe(
    `full > 90\n  unless on (node) ${host}\nor full > 80\n  and on (node) ${host}`,
  );
  for (const parts of [
    { measured: "full", op: ">", threshold: 90, exceptions },
    { measured: "(a or b)", op: "<=", threshold: -1, exceptions },
    { measured: "(a\nor b)", op: ">", threshold: 1, exceptions },
    { measured: "a / b", op: ">", threshold: 90, rest: "\n  unless on (node) spare # a comment", exceptions },
  ]) {
    expect(partsOf(joined(parts))).toEqual(parts);
  }
});

it("shows an expression with exceptions as a whole after somebody has changed one of its conditions", () => {
  const written = joined({ measured: "full", op: ">", threshold: 90, exceptions: [{ node: "db", threshold: 95 }] });
  const edited = written.replace("or full", "or inodes");
  expect(partsOf(edited)).toEqual({ measured: edited, op: HAS_RESULT });
});

it("keeps the name of a host as text", () => {
  const expr = joined({ measured: "a", op: ">", threshold: 1, exceptions: [{ node: 'x") or $1', threshold: 2 }] });
  expect(expr).toContain('"node", "x\\") or $$1", "", "")');
});
