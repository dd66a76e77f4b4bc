import { isPlain, isReadOn } from "../fleet/fleet";
import { QUERIES_MAX, queriesIn } from "./address";
import { counterQuery, type Fleet, focusOf } from "./ofCounter";

/** The parameters that name a counter and its place. A query takes their place once somebody edits it. */
export const COUNTER_KEYS = ["counter", "cluster", "node", "jvm", "agg", "tab"];

/**
 * What Explore's address asks for. A counter may be named by `counter` or by a query: both give the same `queries` and `focus`.
 */
export function exploredIn(params: URLSearchParams, fleet: Fleet) {
  const node = params.get("node");
  const asked = params.get("cluster") || fleet.nodes.find((one) => one.name === node)?.cluster;
  const cluster = asked ?? fleet.clusters[0]?.name ?? "";
  const place = { cluster, node, jvm: params.get("jvm") };
  // Addresses of earlier releases can have both a query and a counter, and say in `tab` which is meant.
  const typed = params.get("tab") === "counters" ? [] : queriesIn(params).slice(0, QUERIES_MAX);
  const [first, second] = typed.filter(({ expr }) => expr.trim());
  const counter = fleet.counters.find((one) => one.name === params.get("counter") && isReadOn(one, cluster));
  if (!first && counter && isPlain(counter)) {
    const focus = { ...place, counter, agg: params.get("agg") ?? "avg" };
    return { place, focus, queries: [{ expr: counterQuery({ name: counter.name }, focus) }] };
  }
  return { place, focus: first && !second && !first.legend ? focusOf(first.expr, fleet) : null, queries: typed };
}
