/** Which clusters a trigger watches. One with conditions has a single `cluster`, one with an expression has `clusters`. */

import type { Schemas } from "../../api/client";
import { listText } from "../graphs/value";

type Watching = Pick<Schemas["Trigger"], "cluster" | "clusters">;

/** Stands for all clusters, also for those that are made later. */
export const ALL_CLUSTERS = "*";

export function clustersOf({ cluster, clusters }: Watching): string[] {
  return cluster ? [cluster] : (clusters ?? [ALL_CLUSTERS]);
}

export function watches(trigger: Watching, cluster: string): boolean {
  return clustersOf(trigger).some((one) => one === cluster || one === ALL_CLUSTERS);
}

/** Whether a trigger can fire on a host. The offered triggers for JVMs watch all clusters, but only hosts that have a JVM. */
export function watchesHost(
  trigger: Watching & Pick<Schemas["Trigger"], "labels">,
  { cluster, jvms }: Pick<Schemas["Node"], "cluster" | "jvms">,
): boolean {
  const needsJvm = trigger.labels?.["suggestion"]?.startsWith("jvm-");
  return watches(trigger, cluster) && (!needsJvm || Boolean(jvms?.length));
}

/** The cluster of a trigger that watches no other. */
export function onlyCluster(trigger: Watching): string | undefined {
  const [first, ...others] = clustersOf(trigger);
  return others.length === 0 && first !== ALL_CLUSTERS ? first : undefined;
}

export function clustersText(trigger: Watching): string {
  const clusters = clustersOf(trigger);
  return clusters.includes(ALL_CLUSTERS) ? "all clusters" : listText(clusters);
}
