/** The PromQL of a counter's graph, and the counter that a query asks for. */

import type { Schemas } from "../../api/client";
import { isPlain, isReadOn } from "../fleet/fleet";
import { apiSpan, parseSpan } from "../time";
import { BLANK, builtFrom, type Filter, queryOf, selectorOf, WINDOW } from "./builder";

/** PromQL forgets a sample after this time. */
const LOOKBACK_MS = 300_000;

/** The function over time for each way in which samples become one point. */
const FUNCTIONS: Record<string, string> = { avg: "", rate: "rate", min: "min_over_time", max: "max_over_time" };

/** Which series of a counter a graph shows, and how samples become one point. */
export interface CounterPlace {
  cluster: string;
  node: string | null;
  jvm: string | null;
  agg: string;
}

/** The PromQL for what the graph of a counter shows. Without an `interval`, the builder can show it. */
export function counterQuery(
  { name, interval }: Pick<Schemas["Counter"], "name" | "interval">,
  { cluster, node, jvm, agg }: CounterPlace,
): string {
  const filters = Object.entries({ cluster: !node && cluster, jvm }).flatMap<Filter>(([label, value]) =>
    value ? { label, op: "=", values: [value] } : [],
  );
  const show = Object.hasOwn(FUNCTIONS, agg) ? (FUNCTIONS[agg] ?? "") : "";
  const built = { ...BLANK, metric: name, hosts: node ? [node] : [], filters, show };
  const every = parseSpan(interval ?? "") ?? 0;
  return !show && every >= LOOKBACK_MS ? `last_over_time(${selectorOf(built)}[${apiSpan(2 * every)}])` : queryOf(built);
}

export interface Fleet {
  counters: Schemas["Counter"][];
  clusters: Pick<Schemas["Cluster"], "name">[];
  nodes: Pick<Schemas["Node"], "name" | "cluster" | "jvms">[];
}

/** A plain counter in one place. Its graph can be drawn from the stored samples, with its triggers. */
export interface Focus extends CounterPlace {
  counter: Schemas["Counter"];
}

/** The counter that an expression shows, if it shows nothing else, and only on one cluster or host. */
export function focusOf(expr: string, { counters, clusters, nodes }: Fleet): Focus | null {
  const { metric, hosts, filters, show, window, combine, keep } = builtFrom(expr) ?? BLANK;
  const counter = counters.find((one) => one.name === metric && isPlain(one));
  const only = (label: string) =>
    filters.find((one) => one.label === label && one.op === "=" && one.values.length === 1)?.values[0];
  const named = only("cluster");
  const jvm = only("jvm") ?? null;
  const hasOtherFilters = filters.length > [named, jvm].filter(Boolean).length;
  if (!counter || combine || keep || window !== WINDOW || hosts.length > 1 || hasOtherFilters) {
    return null;
  }
  const node = hosts[0] ?? null;
  const ofNode = nodes.find((one) => one.name === node)?.cluster;
  const [cluster, another] = clusters
    .map(({ name }) => name)
    .filter((name) => isReadOn(counter, name) && name === (named ?? name) && (!node || name === ofNode));
  const agg = Object.keys(FUNCTIONS).find((one) => FUNCTIONS[one] === show) ?? "avg";
  return cluster && !another ? { counter, cluster, node, jvm, agg } : null;
}
