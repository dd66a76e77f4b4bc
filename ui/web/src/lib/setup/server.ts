/** Turns the form "Add a database" into an entry of a cluster's `services`. */

import type { Schemas } from "../../api/client";
import { CLUSTER } from "./jvm";

/** The packs that read servers at an address, with an example of such an address. */
export const SERVER_TYPES = [
  { value: "postgresql", label: "PostgreSQL", example: "db.example.org:5432" },
  { value: "mysql", label: "MySQL or MariaDB", example: "db.example.org:3306" },
  { value: "redis", label: "Redis or Valkey", example: "cache.example.org:6379" },
  { value: "nginx", label: "nginx", example: "http://127.0.0.1:8080/stub_status" },
  { value: "haproxy", label: "HAProxy", example: "http://127.0.0.1:8404/stats" },
  { value: "spring-boot", label: "Spring Boot", example: "127.0.0.1:8080" },
];

export interface ServerForm {
  pack: string;
  server: string;
  /** The name of a host, or of a cluster after `CLUSTER`. */
  place: string;
  user: string;
  password: string;
  tls: boolean;
  ca: string;
  timeout: string;
  owner: string;
}

/** The cluster whose entry it is, and the host that reads the server, unless each of its hosts does. */
export function readerOf(place: string, nodes: readonly Schemas["Node"][]) {
  const host = nodes.find(({ name }) => name === place);
  return { cluster: host?.cluster ?? place.replace(CLUSTER, ""), node: host?.name };
}

/** Empty fields are left out, so that an entry for the same server keeps its values. The password is not part of it. */
export function entryOf({ pack, server, user, tls, ca, timeout, owner }: ServerForm): Schemas["NamedServer"] {
  const texts = Object.entries({ server, user, ca, timeout, owner }).map(([field, text]) => [field, text.trim()]);
  return { pack, tls: tls || ca.trim() !== "", ...Object.fromEntries(texts.filter(([, text]) => text)) };
}

/** A reading from before the change says nothing about the new entry, so its server still waits for one. */
export function sinceChange(service: Schemas["ServiceStatus"], changedAt: string): Schemas["ServiceStatus"] {
  const isOlder = Date.parse(service.read_at ?? "") < Date.parse(changedAt);
  return isOlder ? { ...service, state: "pending", reason: null, grant: null } : service;
}
