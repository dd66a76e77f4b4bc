/** No object's name has a `+`, so these never hide a stored dashboard. */
export const NEW_DASHBOARD = "/dashboards/+new";
export const IMPORT_DASHBOARD = "/dashboards/+import";

/** The built-in dashboards with a page of their own. Those of a host and a cluster are part of their pages. */
export const BUILT_IN_TITLES = { jvm: "JVM", "control-plane": "Control plane" };

export type BuiltInName = keyof typeof BUILT_IN_TITLES | "host" | "cluster";

export function dashboardPath(name: string): string {
  return `/dashboards/${encodeURIComponent(name)}`;
}

export function builtInPath(name: string): string {
  return `/dashboards/built-in/${name}`;
}

/** The name of a variable in the address. It is the same as in Grafana. */
export function parameterOf(variable: string): string {
  return `var-${variable}`;
}

/** Selects what every watched JVM has: from a counter of type `jvm`, or from those of `rscaler jmx starter-counters`. */
export const JVM_HEAP = '__name__=~"jvm_memory_used_bytes|jvm-heap-used"';
