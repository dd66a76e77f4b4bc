/** The two forms of a trigger's document: with an expression, or with conditions on counters. */

import type { Schemas } from "../../../api/client";

type Value = Record<string, unknown>;

/** A condition that is being typed. */
export type Condition = Partial<Schemas["Condition"]>;

const OF_EXPRESSIONS = [
  "expr",
  "clusters",
  "annotations",
  "interval",
  "keep_firing_for",
  "group",
  "position",
  "query_offset",
  "limit",
];
const OF_COUNTERS = ["cluster", "when", "match", "aggregate", "no_data"];

export function hasExpression({ expr }: Value): boolean {
  return typeof expr === "string";
}

/** The conditions of a document. YAML that somebody has typed may have anything there. */
export function conditionsOf({ when }: Value): Condition[] {
  return Array.isArray(when) ? when.map((one) => (one !== null && typeof one === "object" ? one : {})) : [];
}

/** Whether a field belongs to the form that this document has. */
export function fitsForm(value: Value, field: string): boolean {
  return !(hasExpression(value) ? OF_COUNTERS : OF_EXPRESSIONS).includes(field);
}

/** The fields that both forms share, and those of the form that this document has. `per` has another default in each. */
export function byForm(value: Value): { shared: Value; own: Value } {
  const isOwn = (field: string) => ["per", ...OF_EXPRESSIONS, ...OF_COUNTERS].includes(field);
  const only = (wanted: boolean) =>
    Object.fromEntries(Object.entries(value).filter(([field]) => isOwn(field) === wanted));
  return { shared: only(false), own: only(true) };
}

/** For what a trigger runs its steps: each alert, each node, or once. The default is the same as in the API. */
export function perOf(value: Value): unknown {
  const { per, aggregate, steps } = value;
  const all = Array.isArray(steps) ? steps : [];
  const isByNode = all.length === 0 || all.some((step) => ["firing-node", "other-nodes"].includes(step?.target));
  return per ?? (hasExpression(value) ? "series" : (aggregate ?? "each") === "each" && isByNode ? "node" : "trigger");
}
