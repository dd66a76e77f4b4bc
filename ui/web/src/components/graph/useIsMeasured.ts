import type { Schemas } from "../../api/client";
import { useHostsAt } from "../hosts/usePlace";

/** Tells whether a counter deserves a graph in a place. Those for the JVMs of all clusters don't if the place has no JVM. */
export function useIsMeasured({ cluster, node }: { cluster: string; node: string | null }) {
  const hosts = useHostsAt({ cluster, node }) ?? [];
  // Without hosts there may still be the samples of former ones.
  const mayHaveJvms = hosts.length === 0 || hosts.some(({ jvms }) => jvms?.length);
  return ({ type, clusters }: Schemas["Counter"]) => type !== "jmx" || mayHaveJvms || clusters.includes(cluster);
}
