/** No host can have these names. */
export const ADD_HOSTS = "/hosts/+add";
export const WATCH = "/hosts/+watch";
export const ADD_JVM = "/hosts/+add-jvm";
export const WATCH_JVM = "/hosts/+watch-jvm";

export function addHostsPath(cluster?: string): string {
  return cluster ? `${ADD_HOSTS}?${new URLSearchParams({ cluster })}` : ADD_HOSTS;
}

/** The first graphs of a cluster or of its one new host, with the suggested triggers. The range is short, as there is no past yet. */
export function watchPath(cluster: string, node?: string): string {
  return `${WATCH}?${new URLSearchParams({ cluster, ...(node ? { node } : {}), from: "-5m", refresh: "5s" })}`;
}

/** The form "Add a JVM", with these choices made. */
export function addJvmPath(chosen: Partial<Record<"node" | "cluster" | "profile", string | undefined>>): string {
  const given = Object.entries(chosen).flatMap(([name, value]) => (value ? [[name, value]] : []));
  return given.length > 0 ? `${ADD_JVM}?${new URLSearchParams(given)}` : ADD_JVM;
}

/** The first graphs of a JVM, with the suggested triggers. */
export function watchJvmPath({ node, jvm }: { node: string; jvm: string }): string {
  return `${WATCH_JVM}?${new URLSearchParams({ node, jvm, from: "-5m", refresh: "5s" })}`;
}
