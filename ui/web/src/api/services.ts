import { queryOptions } from "@tanstack/react-query";
import { findEntry } from "../lib/setup/server";
import { all, api, must, type Once, type Schemas, send } from "./client";

export type Service = Schemas["ServiceStatus"];
type Entry = Schemas["NamedServer"];

/** The servers and JVMs of a host. The reason of one can change while its check stays as it is. */
export function servicesOn(node: string) {
  return queryOptions({
    queryKey: ["check", "services", node],
    queryFn: () => all<Service>("/api/v1/services", { node }),
    refetchInterval: 5000,
  });
}

/** The entries of a cluster after a service was ignored on its host, or is watched again. `null` if another entry ignores it. */
export function withIgnored(entries: Entry[], { pack, server, node }: Service, ignore: boolean): Entry[] | null {
  const own = findEntry(entries, { pack, server, node });
  if (!own) {
    return ignore ? [...entries, { pack, server, node, ignore }] : null;
  }
  // Without its entry, a server at an address would be forgotten, and any other would lose its login.
  const isFound = !server || pack === "jvm" || /^(\d+$|\/|container\/|unknown$)/.test(server);
  const isNeeded = ignore || own.user || own.password || own.tls || !isFound;
  return entries.flatMap((one) => (one !== own ? one : isNeeded ? { ...one, ignore } : []));
}

export async function setIgnored(service: Service, ignore: boolean): Promise<void> {
  const path = `/api/v1/clusters/${encodeURIComponent(service.cluster)}`;
  const cluster = await send<{ services?: Entry[]; version: number }>("GET", path);
  const services = withIgnored(cluster.services ?? [], service, ignore);
  if (!services) {
    throw new Error(`It is ignored on each host. Edit the services of the cluster ${service.cluster}.`);
  }
  await send("PUT", path, { ...cluster, services }, { "If-Match": `"${cluster.version}"` });
}

/** Starts the run that makes a service readable. */
export function runGrant({ node, pack, server, grant }: Service, once: Once) {
  const body = { command: `# Grant for ${pack}:${server}: ${grant?.title}\n${grant?.script}`, sudo: true };
  return once.ask([node, body], (header) =>
    api.POST("/api/v1/nodes/{name}/run", { params: { path: { name: node }, header }, body }),
  );
}

export function readNow(name: string) {
  return must(api.POST("/api/v1/nodes/{name}/read-now", { params: { path: { name } } }));
}
