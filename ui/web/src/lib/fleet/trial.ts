type Value = Record<string, unknown>;

export function clustersOf({ clusters }: Value): unknown[] {
  return [clusters ?? []].flat();
}

/**
 * The request that tries the counter of a form, which may still lack its name and its clusters. `null` if nothing says where
 * to read it. `known` are the names of all clusters.
 */
export function trialOf(counter: Value, host: { name: string; cluster: string } | undefined, known: readonly string[]) {
  const own = clustersOf(counter);
  const clusters = own.length > 0 ? own : host ? [host.cluster] : known.length === 1 ? known : null;
  const place = host && { node: host.name, cluster: host.cluster };
  return clusters && { counter: { name: "unnamed", ...counter, clusters }, ...place };
}
