import { queryOptions } from "@tanstack/react-query";
import type { Schemas } from "./client";
import { page } from "./queries";

/** The first alerts, those that fire before the others. The key makes them follow the states of triggers. */
export function alerts(filter: { trigger?: string; selector?: string }, limit: number) {
  return queryOptions({
    queryKey: ["trigger-state", "list", "alerts", filter, limit],
    queryFn: () => page<Schemas["Alert"]>("/api/v1/alerts", filter, limit),
    // Values change more often than states.
    refetchInterval: 10_000,
  });
}
