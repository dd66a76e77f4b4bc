/** Conditions in PromQL. A trigger only reads counters, so each expression is saved as a counter of type `query`. */

import type { Schemas } from "../../../api/client";
import { type Document, writable } from "../../../api/kinds";
import { freeName } from "../names";

type Value = Record<string, unknown>;

export interface Query {
  expr: string;
  unit: string;
  /** Whether each result fires, whatever its value. The counter then has 1 for a result, and 0 when that has gone. */
  isAny: boolean;
  /** The value of a series that has left the result. It is a text while it is no number. */
  fallback?: number | string | undefined;
  /** The saved counter, as it was when its editing began. */
  stored?: Document | undefined;
}

/** By the name that conditions use. A new query has a temporary one, because its real name comes from the trigger's. */
export type Queries = ReadonlyMap<string, Query>;

/** A condition that is being typed. */
export type Condition = Partial<Schemas["Condition"]>;

/** How a condition compares the counter of a query that `isAny`. */
export const ANY = { op: ">", threshold: 0, recover: undefined } as const;

const INTERVAL = "15s";
// The line break ends a comment.
const COUNTED = /^count without \(\) \(\n(.*)\n\)$/s;

/** The conditions of a document. YAML that somebody has typed may have anything there. */
export function conditionsOf({ when }: Value): Condition[] {
  return Array.isArray(when) ? when.map((one) => (one !== null && typeof one === "object" ? one : {})) : [];
}

export function isAnyComparison({ op, threshold }: Condition): boolean {
  return op === ANY.op && threshold === ANY.threshold;
}

/** What the form shows of a counter of type `query` that a condition reads. */
export function queryOf(counter: Document, condition: Condition): Query {
  const text = String(counter["query"]);
  const fallback = (counter["default"] ?? undefined) as number | undefined;
  const counted = fallback === 0 && isAnyComparison(condition) ? COUNTED.exec(text)?.[1] : undefined;
  const unit = String(counter["unit"] ?? "");
  return counted ? { expr: counted, unit, isAny: true } : { expr: text, unit, isAny: false, fallback };
}

/** The queries that were saved with this trigger. The form changes no other counter. */
export function ownQueries(trigger: Document, counters: readonly Document[]): Queries {
  const own = counters.filter((one) => one["type"] === "query" && one.labels?.["trigger"] === trigger.name);
  return new Map(
    conditionsOf(trigger).flatMap((condition) => {
      const stored = own.find(({ name }) => name === condition.counter);
      return stored ? [[stored.name, { ...queryOf(stored, condition), stored }] as const] : [];
    }),
  );
}

export function counterOf(name: string, { expr, unit, isAny, fallback, stored }: Query, cluster: string): Document {
  const clusters = (stored?.["clusters"] ?? []) as string[];
  return {
    ...(stored ? writable(stored) : { type: "query", interval: INTERVAL }),
    name,
    query: isAny ? `count without () (\n${expr.trim()}\n)` : expr.trim(),
    unit: isAny ? "" : unit.trim(),
    default: isAny ? 0 : fallback,
    // Others may read it on the clusters that it has.
    clusters: clusters.includes(cluster) || clusters.includes("*") ? clusters : [...clusters, cluster],
  };
}

/** The queries that the conditions read, each once. */
export function usedQueries(value: Value, queries: Queries): [string, Query][] {
  return [...queries].filter(([name]) => conditionsOf(value).some(({ counter }) => counter === name));
}

/**
 * The trigger, followed by the counters of `usedQueries`. A new object has version 0, so that it never replaces one of the same name.
 * `taken` are the names of all counters.
 */
export function documentsOf(value: Value, version: number | undefined, queries: Queries, taken: string[]): Value[] {
  const trigger = String(value["name"] ?? "");
  const names = new Map<string | undefined, string>();
  const counters = usedQueries(value, queries).map(([key, query]) => {
    // The name is also that of a metric. With the prefix, a trigger `up` does not add series to the metric `up`.
    const wanted = `alert_${trigger.replace(/[.-]/g, "_")}`;
    const name = query.stored?.name ?? freeName(wanted, [...taken, ...names.values()], "_");
    names.set(key, name);
    const counter = counterOf(name, query, String(value["cluster"]));
    return { labels: { trigger }, ...counter, kind: "counter", version: query.stored?.version ?? 0 };
  });
  const when = conditionsOf(value).map((one) => ({ ...one, counter: names.get(one.counter) ?? one.counter }));
  return [{ ...value, when, kind: "trigger", version: version ?? 0 }, ...counters];
}

/** The place in the form of what the API refuses in these documents. An error in a counter belongs to its condition. */
export function placeIn(documents: readonly Value[], pointer: string): string {
  const [, index = "0", rest = ""] = /^\/(\d+)(.*)$/s.exec(pointer) ?? [];
  const at = conditionsOf(documents[0] ?? {}).findIndex(
    ({ counter }) => counter === documents[Number(index)]?.["name"],
  );
  return index === "0" ? rest : `/when/${at}/counter`;
}
