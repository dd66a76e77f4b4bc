import { infiniteQueryOptions, queryOptions } from "@tanstack/react-query";
import { type Range, resolve } from "../lib/graphs/range";
import type { Schemas } from "./client";
import { page } from "./queries";

type Change = Schemas["HostChange"];

/** The most entries of a history that graphs mark. */
const MARKED_MAX = 200;

function pathOf(node: string): string {
  return `/api/v1/nodes/${encodeURIComponent(node)}/history`;
}

/** What was done on a host, and its reboots, page by page. */
export function hostHistory(node: string, limit: number) {
  return infiniteQueryOptions({
    queryKey: ["event", "history", node, limit],
    queryFn: ({ pageParam, signal }) => page<Change>(pathOf(node), {}, pageParam ? 100 : limit, pageParam, signal),
    initialPageParam: "",
    getNextPageParam: (last) => last.next ?? undefined,
    select: (data) => data.pages.flatMap((one) => one.items),
    // Neither a reboot nor the start of a task is an event.
    refetchInterval: 15_000,
  });
}

/** The same within a range. The key begins with `samples`, so that "Read again" finds it. */
export function hostHistoryIn(node: string, range: Range) {
  return queryOptions({
    queryKey: ["samples", "history", node, range],
    queryFn: ({ signal }) => {
      const { from, to } = resolve(range, Date.now());
      const times = { from: String(Math.floor(from)), to: String(Math.ceil(to)) };
      return page<Change>(pathOf(node), times, MARKED_MAX, undefined, signal);
    },
    placeholderData: (previous, query) => (query?.queryKey[2] === node ? previous : undefined),
  });
}
