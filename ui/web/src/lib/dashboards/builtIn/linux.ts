/** Expressions over the metrics of Linux hosts. Each takes the matchers that choose the hosts, and gives percent. */

import { rate } from "./panels";

export const REAL_DISKS = 'fstype!~"tmpfs|ramfs|squashfs|iso9660|erofs"';

/**
 * Idle time is divided by all time, not by the clock's. A rate is too low while a host is younger than the window, and
 * `1 - rate(idle)` would show a new host as busy.
 */
export function cpuUsed(hosts: string, by = "node"): string {
  const sum = (modes: string) => `sum by (${by}) (${rate(`node_cpu_seconds_total{${hosts}${modes}}`)})`;
  return `100 * (1 - ${sum(', mode="idle"')} / ${sum("")})`;
}

export function memoryUsed(hosts: string, by = "node"): string {
  const sum = (what: string) => `sum by (${by}) (node_memory_${what}_bytes{${hosts}})`;
  return `100 * (1 - ${sum("MemAvailable")} / ${sum("MemTotal")})`;
}

/** Space that only root may use counts as used. */
export function diskUsed(hosts: string, by = "node"): string {
  const bytes = (what: string) => `node_filesystem_${what}_bytes{${hosts}, ${REAL_DISKS}}`;
  return `100 * max by (${by}) (1 - ${bytes("avail")} / (${bytes("size")} > 0))`;
}
