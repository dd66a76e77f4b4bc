/** Addresses of hosts, as people write them for ssh and Ansible. */

import type { Schemas } from "../../api/client";

/** A host of a pasted text. */
export type Listed = Schemas["ListedHost"];

export function isUser(text: string): boolean {
  return /^\w[\w.@\\$-]*$/.test(text);
}

export function addressText(address: { hostname: string; port?: number | null; user?: string | null }): string {
  const { hostname, port, user } = address;
  const place = !port ? hostname : hostname.includes(":") ? `[${hostname}]:${port}` : `${hostname}:${port}`;
  return user ? `${user}@${place}` : place;
}
