/** How busy and how full hosts are, in percent, as PromQL. `hosts` are the matchers that choose them. */

import { diskUsed, memoryUsed, stillRead } from "../dashboards/builtIn/linux";

/**
 * Only idle time is read, because all eight modes of a large fleet are more series than a query may have. `irate`, unlike
 * `rate`, is also right for a host that is younger than the window. A host that is no longer read does not count.
 */
export function cpuNow(hosts: string): string {
  return `100 * clamp_min(1 - avg by (node) (irate(node_cpu_seconds_total{${hosts}, mode="idle"}[3m])) and on (node) ${stillRead(hosts)}, 0)`;
}

export const USAGES = [
  { title: "CPU", expression: cpuNow },
  { title: "Memory", expression: memoryUsed },
  { title: "Disk", expression: diskUsed },
];
