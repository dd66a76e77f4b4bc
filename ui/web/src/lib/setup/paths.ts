import { pathWith } from "../navigation/paths";

/** No host can have these names. */
export const ADD_HOSTS = "/hosts/+add";
export const WATCH = "/hosts/+watch";
export const ADD_JVM = "/hosts/+add-jvm";
export const WATCH_JVM = "/hosts/+watch-jvm";
export const ADD_WEBSITE = "/hosts/+add-website";
export const ADD_SERVER = "/hosts/+add-server";

/** The range of the first graphs is short, because there is no past yet. */
const FIRST_MINUTES = { from: "-5m", refresh: "5s" };

export function addHostsPath(cluster?: string): string {
  return pathWith(ADD_HOSTS, { cluster });
}

/** The first graphs of a cluster or of its one new host, with the suggested triggers. */
export function watchPath(cluster: string, node?: string): string {
  return pathWith(WATCH, { cluster, node, ...FIRST_MINUTES });
}

/** The form "Add a JVM", with these choices made. */
export function addJvmPath(chosen: Partial<Record<"node" | "cluster" | "profile", string | undefined>>): string {
  return pathWith(ADD_JVM, chosen);
}

/** The first graphs of a JVM, with the suggested triggers. */
export function watchJvmPath({ node, jvm }: { node: string; jvm: string }): string {
  return pathWith(WATCH_JVM, { node, jvm, ...FIRST_MINUTES });
}
