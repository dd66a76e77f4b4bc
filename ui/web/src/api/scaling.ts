import { queryOptions } from "@tanstack/react-query";
import type { Preview } from "../lib/scaling/preview";
import { api, fieldErrors, must, type Schemas, send } from "./client";

/** How many hosts a cluster has and should have, and why. */
export function scaling(cluster: string) {
  return queryOptions({
    queryKey: ["scaling", cluster],
    queryFn: () => must(api.GET("/api/v1/clusters/{name}/scaling", { params: { path: { name: cluster } } })),
  });
}

/** Changes how many hosts a cluster should have. */
export function resize(cluster: string, desired: number): Promise<Schemas["ClusterScaling"]> {
  return must(api.POST("/api/v1/clusters/{name}/scale", { params: { path: { name: cluster } }, body: { desired } }));
}

/** Begins to replace all machines of a cluster, or changes how that goes on. */
export function renew(cluster: string, body: Schemas["RenewalRequest"]): Promise<Schemas["ClusterScaling"]> {
  return must(api.POST("/api/v1/clusters/{name}/renew", { params: { path: { name: cluster } }, body }));
}

/** Replaces the machine of one host. */
export function replace(node: string): Promise<Schemas["ClusterScaling"]> {
  return must(api.POST("/api/v1/nodes/{name}/replace", { params: { path: { name: node } } }));
}

/** What a policy would do if it were saved now, and what it would have done last week. */
export function scalingPreview(policy: object) {
  return queryOptions({
    queryKey: ["scaling-preview", policy],
    queryFn: ({ signal }) => {
      const ask = (since?: string) => send<Preview>("POST", "/api/v1/scaling-preview", { policy, since }, {}, signal);
      // What the policy does now is known even if last week cannot be replayed.
      return ask("7d").catch((error) => (fieldErrors(error).has("/since") ? ask() : Promise.reject(error)));
    },
  });
}
