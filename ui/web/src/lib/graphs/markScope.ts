import type { Resolved } from "../dashboards/variables";
import type { Labels } from "../promql/quote";

/** More names would not fit into an address. */
const NAMES_MAX = 100;

/**
 * The clusters and hosts whose marks a dashboard shows: the chosen ones, or else those of the series that are `drawn`. It is `null`
 * while none is known. `host` is set if the dashboard shows only that one.
 */
export function markScope({ states, bindings }: Resolved, cluster: string | undefined, drawn: readonly Labels[]) {
  const nameFor = (label: string) =>
    states.find(({ variable }) => (variable.label || variable.name) === label)?.variable.name;
  const clusterVariable = nameFor("cluster");
  const hostVariable = nameFor("node") ?? nameFor("instance");
  if ([clusterVariable, hostVariable].some((name) => name && !bindings.has(name))) {
    return null;
  }
  const listed = (names: string[]) => (names.length > NAMES_MAX ? undefined : names.join() || undefined);
  const chosen = (name = "") => {
    const { values = [], isAll } = bindings.get(name) ?? {};
    // The `instance` of an exporter has its port.
    return isAll ? undefined : listed(values.map((value) => value.replace(/:\d+$/, "")));
  };
  const seen = (label: string) => [...new Set(drawn.flatMap((one) => one[label] ?? []))].sort();
  const node = chosen(hostVariable) ?? listed(seen("node"));
  const own = chosen(clusterVariable) ?? cluster;
  if (!own && !node && seen("node").length + seen("cluster").length === 0) {
    return null;
  }
  // The value of `instance` may be an address.
  const hosts = nameFor("node") && chosen(hostVariable) ? node?.split(",") : seen("node");
  const host = hosts?.length === 1 ? hosts[0] : undefined;
  return { cluster: own ?? (node ? undefined : listed(seen("cluster"))), node, host };
}
