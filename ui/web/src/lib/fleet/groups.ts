import { groupsOf, sorted } from "../sort";
import type { Host } from "./nodes";

/** However many clusters there are, each shows at least so many hosts. */
const SHOWN_MIN = 3;

export interface Group<C> {
  cluster: C;
  hosts: Host[];
  /** How many further hosts of the cluster there is no room for. */
  more: number;
}

/** `hosts` are ordered, the worst first, and so are the groups. They share about `rows` rows, so that no cluster hides another. */
export function byCluster<C extends { name: string }>(clusters: readonly C[], hosts: readonly Host[], rows: number) {
  const ofCluster = new Map(groupsOf(hosts, ({ node }) => node.cluster).map((own) => [own[0].node.cluster, own]));
  const order = new Map([...ofCluster.keys()].map((name, at) => [name, at]));
  const each = hosts.length <= rows ? rows : Math.max(SHOWN_MIN, Math.floor(rows / ofCluster.size));
  return sorted(clusters, ({ name }) => order.get(name), false).map((cluster): Group<C> => {
    const own = ofCluster.get(cluster.name) ?? [];
    return { cluster, hosts: own.slice(0, each), more: Math.max(0, own.length - each) };
  });
}
