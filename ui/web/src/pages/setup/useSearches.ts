import { useQueries } from "@tanstack/react-query";
import { useId } from "react";
import type { Schemas } from "../../api/client";
import { takingTurns } from "../../lib/promql/turns";

export const HOSTS_MAX = 12;
/** Browsers open six connections to a peer, and the graphs need some. */
const inTurn = takingTurns(2);

/** Searches the newest of the hosts that have SSH, each once. */
export function useSearches<Found>(
  nodes: readonly Schemas["Node"][],
  search: (node: Schemas["Node"], signal: AbortSignal) => Promise<Found[]>,
) {
  const newestFirst = nodes
    .filter((node) => node.ssh_profile)
    .sort((a, b) => (b.created ?? "").localeCompare(a.created ?? ""));
  const hosts = newestFirst.slice(0, HOSTS_MAX);
  const id = useId();
  const queries = useQueries({
    queries: hosts.map((node) => ({
      queryKey: ["services", node.name, id],
      queryFn: ({ signal }: { signal: AbortSignal }) => inTurn(() => search(node, signal), signal),
      // It runs scripts on the host, so only a person repeats it.
      staleTime: "static" as const,
      retry: false,
      gcTime: 0,
    })),
  });
  return {
    searches: queries.map((query, at) => ({ ...query, node: hosts[at] as Schemas["Node"] })),
    isCut: newestFirst.length > HOSTS_MAX,
  };
}
