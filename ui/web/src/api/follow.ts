import { queryOptions } from "@tanstack/react-query";
import { api, must, type Schemas } from "./client";

/** What a cluster has last found in its inventory. Peers tell of that as of a change of its scaling. */
export function followState(cluster: string) {
  return queryOptions({
    queryKey: ["scaling", cluster, "follow"],
    queryFn: () => must(api.GET("/api/v1/clusters/{name}/follow", { params: { path: { name: cluster } } })),
    // Deleting a missing host by hand changes it without such a notice.
    refetchInterval: 15_000,
  });
}

/** Deletes hosts that a doubted inventory lacks. */
export function acceptMissing(cluster: string, hosts: string[]): Promise<Schemas["FollowState"]> {
  const params = { path: { name: cluster } };
  return must(api.POST("/api/v1/clusters/{name}/follow/accept", { params, body: { hosts } }));
}
