import { plural } from "../../lib/graphs/value";

/** The name of a single host, or else how many there are. */
export function hostsText(hosts: readonly { name: string }[]): string {
  return hosts.length === 1 ? String(hosts[0]?.name) : plural(hosts.length, "host");
}
