/** How busy and how full hosts are, in percent, as PromQL. `hosts` are the matchers that choose them. */

import { cpuOfMany, diskUsed, memoryUsed } from "../dashboards/builtIn/linux";

export function cpuNow(hosts: string): string {
  return cpuOfMany(hosts, "3m");
}

export const USAGES = [
  { title: "CPU", expression: cpuNow },
  { title: "Memory", expression: memoryUsed },
  { title: "Disk", expression: diskUsed },
];
