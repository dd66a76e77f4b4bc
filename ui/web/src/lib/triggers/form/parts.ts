/** The inputs in which a form edits an expression. The peer says what the expression means. */

import { parser } from "@prometheus-io/lezer-promql";
import { quoted } from "../../promql/quote";

type Node = ReturnType<typeof parser.parse>["topNode"];

const COMPARISONS = ["Eql", "Neq", "Gtr", "Gte", "Lss", "Lte"];

/** In place of a comparison: each result of the expression is an alert. */
export const HAS_RESULT = "any";

/** An expression as the form shows it: what is measured, and what that is compared with. */
export interface Parts {
  measured: string;
  /** A comparison such as `>`, or `HAS_RESULT`. */
  op: string;
  /** It is a text while it is no number. */
  threshold?: number | string | undefined;
  /** The further conditions after the threshold, from the space before their first `and` or `unless` on. */
  rest?: string | undefined;
  /** The hosts that have a threshold of their own. */
  exceptions?: HostThreshold[] | undefined;
}

export interface HostThreshold {
  /** It is empty until a host is chosen. */
  node: string;
  threshold?: Parts["threshold"];
}

/** These join the conditions of an expression with exceptions. Their line breaks make it readable, and end comments. */
const UNLESS_ON = "\n  unless on (node) ";
const ONLY_ON = "\n  and on (node) ";
const OR = "\nor ";
/** Finds `UNLESS_ON` or `ONLY_ON` with the series of a host, and captures the host's name. */
const HOST_MATCH = /\n {2}(?:unless|and) on \(node\) label_replace\(vector\(1\), "node", "([^"]*)", "", ""\)/g;

export function isComplete(expr: string): boolean {
  let hasError = false;
  parser.parse(expr).iterate({
    enter: ({ type }) => {
      hasError ||= type.isError;
    },
  });
  return !hasError;
}

function isAbsent(node: Node): boolean {
  return node.name === "FunctionCall" && Boolean(node.firstChild?.firstChild?.name.startsWith("Absent"));
}

function filters(node: Node): boolean {
  const compares = COMPARISONS.some((name) => node.getChild(name)) && !node.getChild("BoolModifier");
  return isAbsent(node) || (node.name === "BinaryExpr" && (compares || node.getChild("Unless") !== null));
}

/** Whether it is a condition by itself, as in a rule of Prometheus: it has a result only while something is wrong. */
export function isCondition(expr: string): boolean {
  const is = (node: Node): boolean => {
    const joins = ["PromQL", "ParenExpr"].includes(node.name) || node.getChild("And") || node.getChild("Or");
    return joins ? node.getChildren("Expr").some(is) : filters(node);
  };
  return is(parser.parse(expr).topNode);
}

/** The value of a number, or of a product such as `6 * 3600`; otherwise NaN. */
function numberOf(text: string): number {
  return text.split("*").reduce((product, factor) => product * Number(factor.trim() || Number.NaN), 1);
}

/**
 * The parts of a comparison with a number, such as `up == 0`, which `and` or `unless` may follow. `null` if `joined` could not put
 * them together again.
 */
export function comparedIn(expr: string): (Parts & { threshold: number }) | null {
  const top = parser.parse(expr).topNode.getChild("BinaryExpr");
  let compared = top;
  while (compared?.getChild("And") || compared?.getChild("Unless")) {
    compared = compared.firstChild;
  }
  const [left, right] = compared?.name === "BinaryExpr" ? compared.getChildren("Expr") : [];
  if (!left || !right) {
    return null;
  }
  const op = expr.slice(left.to, right.from).trim();
  const rest = compared === top ? "" : expr.slice(right.to);
  const threshold = numberOf(expr.slice(right.from, expr.length - rest.length));
  return /^([<>]=?|[=!]=)$/.test(op) && Number.isFinite(threshold)
    ? { measured: expr.slice(0, left.to).trim(), op, threshold, ...(rest && { rest }) }
    : null;
}

/** The parts of a trigger's expression. */
export function partsOf(expr: string): Parts {
  return withExceptionsIn(expr) ?? comparedIn(expr) ?? { measured: expr, op: HAS_RESULT };
}

/** The parts of an expression that `joined` has written with exceptions; `null` for any other. */
function withExceptionsIn(expr: string): Parts | null {
  // Every second piece is the captured name of a host.
  const [general = "", ...further] = expr.split(HOST_MATCH).filter((text, at) => at % 2 === 0 && text !== "");
  const compared = comparedIn(general);
  const hosts = [...expr.matchAll(HOST_MATCH)].map(([, node = ""]) => node);
  const exceptions = further.map((condition, at) => ({
    node: hosts[at] ?? "",
    threshold: comparedIn(condition.slice(OR.length))?.threshold,
  }));
  const parts = compared && { ...compared, exceptions };
  return parts && exceptions.length > 0 && joined(parts) === expr ? parts : null;
}

/** The parts of an expression that a new trigger begins with. One that only measures still needs its threshold. */
export function begunWith(expr: string): Parts {
  return isCondition(expr) ? partsOf(expr) : { measured: expr, op: ">" };
}

/** The expression of these parts. While the threshold is no number, it has no comparison. */
export function joined(parts: Parts): string {
  const condition = (threshold: Parts["threshold"]) => comparison({ ...parts, threshold }) + (parts.rest ?? "");
  const exceptions = exceptionsOf(parts);
  const general = condition(parts.threshold) + exceptions.map(({ node }) => UNLESS_ON + seriesOf(node)).join("");
  return [general, ...exceptions.map(({ node, threshold }) => condition(threshold) + ONLY_ON + seriesOf(node))].join(
    OR,
  );
}

/** The exceptions that count. Those that were typed before the comparison was removed come back with it. */
export function exceptionsOf({ op, exceptions = [] }: Parts): HostThreshold[] {
  return op === HAS_RESULT ? [] : exceptions;
}

/** A series that has only the label of this host. Unlike `up`, it exists however the host is read. */
function seriesOf(node: string): string {
  // In the replacement, a single `$` would refer to a group of the pattern.
  return `label_replace(vector(1), "node", ${quoted(node.split("$").join("$$"))}, "", "")`;
}

function comparison({ measured, op, threshold }: Parts): string {
  const left = measured.trim();
  if (op === HAS_RESULT || typeof threshold !== "number") {
    return left;
  }
  const plain = `${left} ${op} ${threshold}`;
  // `and`, `or` and `unless` bind less than a comparison. The line break ends a comment.
  return comparedIn(plain)?.measured === left ? plain : `(${left}${left.includes("#") ? "\n" : ""}) ${op} ${threshold}`;
}
