/** What the form of a trigger must know about a PromQL expression. */

import { parser } from "@prometheus-io/lezer-promql";

type Node = ReturnType<typeof parser.parse>["topNode"];

const COMPARISONS = ["Eql", "Neq", "Gtr", "Gte", "Lss", "Lte"];

function nodesOf(expr: string): Node[] {
  const nodes: Node[] = [];
  parser.parse(expr).iterate({ enter: ({ node }) => void nodes.push(node) });
  return nodes;
}

export function isComplete(expr: string): boolean {
  return !nodesOf(expr).some((node) => node.type.isError);
}

function filters(node: Node): boolean {
  if (node.name === "FunctionCall") {
    return Boolean(node.firstChild?.firstChild?.name.startsWith("Absent"));
  }
  const compares = COMPARISONS.some((name) => node.getChild(name)) && !node.getChild("BoolModifier");
  return node.name === "BinaryExpr" && (compares || node.getChild("Unless") !== null);
}

/** Whether it is a condition by itself, as in a rule of Prometheus: it has a result only while something is wrong. */
export function isCondition(expr: string): boolean {
  const is = (node: Node): boolean => {
    const joins = ["PromQL", "ParenExpr"].includes(node.name) || node.getChild("And") || node.getChild("Or");
    return joins ? node.getChildren("Expr").some(is) : filters(node);
  };
  return is(parser.parse(expr).topNode);
}

/** Whether a series can leave the result although its metric is still collected. */
export function comesAndGoes(expr: string): boolean {
  return nodesOf(expr).some((node) => filters(node) || ["Topk", "Bottomk", "And"].includes(node.name));
}

/** The expression as a counter of this cluster evaluates it: each selector finds only the cluster's series. */
export function withinCluster(expr: string, cluster: string): string {
  const matcher = `cluster=${JSON.stringify(cluster)}`;
  return nodesOf(expr)
    .filter((node) => node.name === "VectorSelector")
    .reduceRight((text, node) => {
      const braces = node.getChild("LabelMatchers");
      const at = braces ? braces.from + 1 : node.to;
      return text.slice(0, at) + (braces ? `${matcher},` : `{${matcher}}`) + text.slice(at);
    }, expr);
}

/** The parts of a comparison with a plain number, such as `up == 0`; `null` for any other expression. */
export function comparedIn(expr: string): { left: string; op: string; value: number } | null {
  const top = parser.parse(expr).topNode.getChild("BinaryExpr");
  const [left, right] = top?.getChildren("Expr") ?? [];
  if (!top || !left || !right || !filters(top)) {
    return null;
  }
  const value = Number(expr.slice(right.from, right.to));
  const op = expr.slice(left.to, right.from).trim();
  return Number.isFinite(value) ? { left: expr.slice(left.from, left.to), op, value } : null;
}
