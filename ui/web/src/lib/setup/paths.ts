/** No host can have these names. */
export const ADD_HOSTS = "/hosts/+add";
export const WATCH = "/hosts/+watch";

export function addHostsPath(cluster?: string): string {
  return cluster ? `${ADD_HOSTS}?${new URLSearchParams({ cluster })}` : ADD_HOSTS;
}

/** The first graphs of a cluster or of its one new host, with the suggested triggers. The range is short, as there is no past yet. */
export function watchPath(cluster: string, node?: string): string {
  return `${WATCH}?${new URLSearchParams({ cluster, ...(node ? { node } : {}), from: "-5m", refresh: "5s" })}`;
}
