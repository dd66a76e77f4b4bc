/** What the form of a trigger must know about a PromQL expression. */

import { parser } from "@prometheus-io/lezer-promql";
import { matcher } from "../../promql/quote";
import { ALL_CLUSTERS } from "../clusters";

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
}

function nodesOf(expr: string): Node[] {
  const nodes: Node[] = [];
  parser.parse(expr).iterate({ enter: ({ node }) => void nodes.push(node) });
  return nodes;
}

export function isComplete(expr: string): boolean {
  return !nodesOf(expr).some((node) => node.type.isError);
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

/** The selectors that are meant to find series, each once. Those within `absent` are not. */
export function selectorsIn(expr: string): string[] {
  const isExpected = (node: Node | null): boolean => !node || (!isAbsent(node) && isExpected(node.parent));
  const selectors = nodesOf(expr).filter((node) => node.name === "VectorSelector" && isExpected(node));
  return [...new Set(selectors.map(({ from, to }) => expr.slice(from, to)))];
}

/** The expression as a trigger of these clusters evaluates it: each selector finds only their series. */
export function withinClusters(expr: string, clusters: readonly string[]): string {
  return clusters.includes(ALL_CLUSTERS) ? expr : within(expr, matcher("cluster", clusters));
}

/** Adds a matcher to each selector. */
export function within(expr: string, limit: string): string {
  return nodesOf(expr)
    .filter((node) => node.name === "VectorSelector")
    .reduceRight((text, node) => {
      const braces = node.getChild("LabelMatchers");
      const at = braces ? braces.from + 1 : node.to;
      return text.slice(0, at) + (braces ? `${limit},` : `{${limit}}`) + text.slice(at);
    }, expr);
}

/** The parts of a comparison with a plain number, such as `up == 0`; `null` if `joined` could not put them together again. */
export function comparedIn(expr: string): (Parts & { threshold: number }) | null {
  const [left, right] = parser.parse(expr).topNode.getChild("BinaryExpr")?.getChildren("Expr") ?? [];
  if (!left || !right) {
    return null;
  }
  const op = expr.slice(left.to, right.from).trim();
  const threshold = Number(expr.slice(right.from).trim() || Number.NaN);
  return /^([<>]=?|[=!]=)$/.test(op) && Number.isFinite(threshold)
    ? { measured: expr.slice(0, left.to).trim(), op, threshold }
    : null;
}

/** The parts of a trigger's expression. */
export function partsOf(expr: string): Parts {
  return comparedIn(expr) ?? { measured: expr, op: HAS_RESULT };
}

/** The parts of an expression that a new trigger begins with. One that only measures still needs its threshold. */
export function begunWith(expr: string): Parts {
  return isCondition(expr) ? partsOf(expr) : { measured: expr, op: ">" };
}

/** The expression of these parts. While the threshold is no number, it is only what is measured. */
export function joined({ measured, op, threshold }: Parts): string {
  const left = measured.trim();
  if (op === HAS_RESULT || typeof threshold !== "number") {
    return left;
  }
  const plain = `${left} ${op} ${threshold}`;
  // `and`, `or` and `unless` bind less than a comparison. The line break ends a comment.
  return comparedIn(plain)?.measured === left ? plain : `(${left}${left.includes("#") ? "\n" : ""}) ${op} ${threshold}`;
}

/** `%` or `ratio` if an expression plainly yields one of them, so that a threshold may be typed as `80%`. Otherwise empty. */
export function unitOfExpression(expr: string): string {
  const top = parser.parse(expr).topNode.firstChild;
  const parts = top?.getChildren("Expr").map(({ from, to }) => expr.slice(from, to)) ?? [];
  if (top?.name === "VectorSelector") {
    const [, ending] = /^\s*[\w:]+_(ratio|percent)\b/.exec(expr) ?? [];
    return ending === "percent" ? "%" : (ending ?? "");
  }
  const isShare = top?.getChild("Mul") ? parts.includes("100") : top?.getChild("Sub") && parts[0] === "100";
  // `100 * a / b` is `(100 * a) / b`.
  return isShare ||
    (top?.getChild("Div") && unitOfExpression(parts[0] ?? "") === "%" && /^100\s*\*/.test(parts[0] ?? ""))
    ? "%"
    : "";
}
