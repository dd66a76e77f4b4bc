import { useQuery } from "@tanstack/react-query";
import type { Schemas } from "../../api/client";
import { objects, oneNode } from "../../api/queries";

/** Tells whether a counter deserves a graph in a place. Those for the JVMs of all clusters don't if the place has no JVM. */
export function useIsMeasured({ cluster, node }: { cluster: string; node: string | null }) {
  const one = useQuery({ ...oneNode(node ?? ""), enabled: Boolean(node) }).data;
  const all = useQuery({ ...objects("node"), enabled: !node }).data;
  const hosts = node ? (one ? [one] : []) : (all?.filter((each) => each.cluster === cluster) ?? []);
  // Without hosts there may still be the samples of former ones.
  const mayHaveJvms = hosts.length === 0 || hosts.some(({ jvms }) => jvms?.length);
  return ({ type, clusters }: Schemas["Counter"]) => type !== "jmx" || mayHaveJvms || clusters.includes(cluster);
}
