/** How busy and how full hosts are, in percent, as PromQL. `hosts` are the matchers that choose them. */

import { diskUsed, memoryUsed } from "../dashboards/builtIn/linux";

/**
 * Only idle time is read, because all eight modes of a large fleet are more series than a query may have. `irate`, unlike
 * `rate`, is also right for a host that is younger than the window.
 */
export function cpuNow(hosts: string): string {
  return `100 * clamp_min(1 - avg by (node) (irate(node_cpu_seconds_total{${hosts}, mode="idle"}[3m])), 0)`;
}

export const USAGES = [
  { title: "CPU", expression: cpuNow },
  { title: "Memory", expression: memoryUsed },
  { title: "Disk", expression: diskUsed },
];
