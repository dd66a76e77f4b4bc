import type { Resolved } from "../dashboards/variables";
import type { Labels } from "../promql/quote";

/** More names would not fit into an address. */
const NAMES_MAX = 100;

/**
 * The clusters and hosts whose marks a dashboard shows: the values of its variables for these labels, or else its own `cluster`.
 * Without any of these, the series that are `drawn` tell. It is `null` until that is known.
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
  const scope = { cluster: chosen(clusterVariable) ?? cluster, node: chosen(hostVariable) };
  if (scope.cluster || scope.node) {
    return scope;
  }
  const seen = (label: string) => listed([...new Set(drawn.flatMap((one) => one[label] ?? []))].sort());
  return drawn.length === 0 ? null : seen("cluster") ? { cluster: seen("cluster") } : { node: seen("node") };
}
