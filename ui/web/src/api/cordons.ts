import { api, must, type Schemas } from "./client";

/** Takes a host out of service. */
export function cordon(name: string, body: Schemas["Cordon"]): Promise<Schemas["NodeState"]> {
  return must(api.POST("/api/v1/nodes/{name}/cordon", { params: { path: { name } }, body }));
}

/** Ends the cordon of a host. */
export function uncordon(name: string): Promise<Schemas["NodeState"]> {
  return must(api.POST("/api/v1/nodes/{name}/uncordon", { params: { path: { name } } }));
}
