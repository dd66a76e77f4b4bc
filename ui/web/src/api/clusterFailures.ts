import { queryOptions } from "@tanstack/react-query";
import { api, must } from "./client";

/** The counters that are read once for a cluster, and fail there. */
export const clusterFailures = queryOptions({
  queryKey: ["cluster-failures"],
  queryFn: async () => (await must(api.GET("/api/v1/cluster-failures"))).items,
  refetchInterval: 10_000,
});
