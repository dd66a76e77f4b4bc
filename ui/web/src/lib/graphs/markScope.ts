import type { Resolved } from "../dashboards/variables";

/** More names would not fit into an address. */
const NAMES_MAX = 100;

/**
 * The clusters and hosts whose marks a dashboard shows: the values of its variables for these labels, or else its own `cluster`.
 * It is `null` until those values are known.
 */
export function markScope({ states, bindings }: Resolved, cluster: string | undefined) {
  const nameFor = (label: string) =>
    states.find(({ variable }) => (variable.label || variable.name) === label)?.variable.name;
  const clusterVariable = nameFor("cluster");
  const hostVariable = nameFor("node") ?? nameFor("instance");
  if ([clusterVariable, hostVariable].some((name) => name && !bindings.has(name))) {
    return null;
  }
  const chosen = (name = "") => {
    const { values = [], isAll } = bindings.get(name) ?? {};
    // The `instance` of an exporter has its port.
    const names = values.map((value) => value.replace(/:\d+$/, ""));
    return isAll || names.length > NAMES_MAX ? undefined : names.join() || undefined;
  };
  return { cluster: chosen(clusterVariable) ?? cluster, node: chosen(hostVariable) };
}
