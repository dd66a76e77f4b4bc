import { queryOptions } from "@tanstack/react-query";
import { type Range, resolve } from "../lib/graphs/range";
import type { Schemas } from "./client";
import { labelValues } from "./promql";
import { client, page } from "./queries";

/** The most marks of a dashboard. */
const MARKS_MAX = 500;

/** The newest firings, releases and scaling of a range. The key begins with `samples`, so that "Read again" finds it. */
export function marks(filter: Record<string, string | undefined>, range: Range) {
  const what = JSON.stringify(filter);
  return queryOptions({
    queryKey: ["samples", "marks", what, range],
    queryFn: ({ signal }) => {
      const { from, to } = resolve(range, Date.now());
      const times = { from: String(Math.floor(from)), to: String(Math.ceil(to)) };
      return page<Schemas["Mark"]>("/api/v1/marks", { ...filter, ...times }, MARKS_MAX, undefined, signal);
    },
    // The old marks are shown until those of a new range are read, but never those of another host.
    placeholderData: (previous, query) => (query?.queryKey[2] === what ? previous : undefined),
  });
}

/** The hosts whose series these expressions read. The results of sums and the like name none. */
export function hostsReadBy(exprs: string[], range: Range) {
  return queryOptions({
    queryKey: ["labels", "hosts", exprs, range],
    queryFn: async () => {
      const match = (await import("../lib/promql/selectors")).selectorsIn(exprs);
      return match.length > 0 ? client.fetchQuery(labelValues("node", { match, range })) : [];
    },
    enabled: exprs.length > 0,
    placeholderData: (previous) => (exprs.length > 0 ? previous : undefined),
  });
}
