import { useQuery } from "@tanstack/react-query";
import type { Schemas } from "../../api/client";
import { checks, objects, oneNode } from "../../api/queries";

/** A cluster, or one host of it. */
interface Place {
  cluster: string | null | undefined;
  node?: string | null | undefined;
}

/** The hosts of a place; `undefined` while they are read. For a single host, the list of all hosts is not read. */
export function useHostsAt({ cluster, node }: Place): Schemas["Node"][] | undefined {
  const one = useQuery({ ...oneNode(node ?? ""), enabled: Boolean(node), select: (host) => [host ?? []].flat() }).data;
  const all = useQuery({ ...objects("node"), enabled: !node }).data;
  return node ? one : all?.filter((host) => host.cluster === cluster);
}

/** The last readings in a place. Without a cluster and a host, those of all hosts. */
export function checksAt({ cluster, node }: Place, filter: { counter?: string; failing?: string }) {
  return checks({ ...filter, ...(node ? { node } : { cluster: cluster ?? undefined }) });
}
