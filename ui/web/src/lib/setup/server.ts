/** Turns the form "Add a database" into an entry of a cluster's `services`. */

import type { Schemas } from "../../api/client";
import { pathWith } from "../navigation/paths";
import { advisedValues } from "./commands";
import { CLUSTER } from "./jvm";
import { secretName } from "./key";
import { ADD_SERVER } from "./paths";
import { SERVER_TYPES } from "./serverTypes";

type Entry = Schemas["NamedServer"];

/** Marks the secrets that this form has made. It replaces no other secret. */
export const SECRET_DESCRIPTION = "A server's password, entered in the form “Add a database”.";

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

/** The entry for a server that one host reads, or without a `node`, that each host of the cluster reads. */
export function findEntry(entries: readonly Entry[], wanted: Pick<Entry, "pack" | "server" | "node">) {
  const keyOf = ({ pack, server, node }: typeof wanted) => JSON.stringify([pack, server, node]);
  return entries.find((entry) => keyOf(entry) === keyOf(wanted));
}

/** The form that corrects a server, filled in from its entry and its reason. `undefined` if the form can't help. */
export function serverFormPath(service: Schemas["ServiceStatus"], entries: readonly Entry[]): string | undefined {
  const { pack, server, node, cluster, state, reason } = service;
  const advice = advisedValues(reason ?? "");
  const isServer = SERVER_TYPES.some(({ value }) => value === pack);
  if (!advice && !(isServer && state === "unreadable")) {
    return undefined;
  }
  const entry = findEntry(entries, service) ?? findEntry(entries, { pack, server });
  const place = entry && !entry.node ? { cluster } : { node };
  return pathWith(ADD_SERVER, { pack, server, ...place, user: entry?.user, tls: entry?.tls ? "tls" : null, ...advice });
}

/** The secret that a new password replaces: this form has made it for the entry, and no other entry uses it. */
export function replaceableSecret(
  entry: Entry | undefined,
  clusters: readonly Pick<Schemas["Cluster"], "services">[],
  secrets: readonly Schemas["Secret"][],
): string | undefined {
  const name = secretName(entry?.password);
  const entries = clusters.flatMap(({ services }) => services ?? []);
  const uses = entries.filter(({ password }) => secretName(password) === name).length;
  const isMadeHere = secrets.find((secret) => secret.name === name)?.description === SECRET_DESCRIPTION;
  return isMadeHere && uses === 1 ? name : undefined;
}

/** A reading from before the change says nothing about the new entry, so its server still waits for one. */
export function sinceChange(service: Schemas["ServiceStatus"], changedAt: string): Schemas["ServiceStatus"] {
  const isOlder = Date.parse(service.read_at ?? "") < Date.parse(changedAt);
  return isOlder ? { ...service, state: "pending", reason: null, grant: null } : service;
}
