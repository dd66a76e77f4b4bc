/** What people mean by "CPU" or "Memory", as PromQL with one series for each host or JVM. */

import { cpuOfMany, diskUsed, memoryUsed } from "../dashboards/builtIn/linux";

export interface Measure {
  title: string;
  unit: string;
  /** `hosts` are the matchers that choose the hosts. */
  expression: (hosts: string) => string;
}

export const ALL_HOSTS = 'node!=""';

export const CPU: Measure = { title: "CPU", unit: "%", expression: (hosts) => cpuOfMany(hosts, "3m") };
export const MEMORY: Measure = { title: "Memory", unit: "%", expression: (hosts) => memoryUsed(hosts) };
/** The fullest one. */
export const DISK: Measure = { title: "Disk", unit: "%", expression: (hosts) => diskUsed(hosts) };

function heapUsed(hosts: string): string {
  const bytes = (what: string) => `max by (node, jvm) (jvm_memory_${what}_bytes{${hosts}, area="heap"})`;
  return `100 * ${bytes("used")} / (${bytes("max")} > 0)`;
}

export const MEASURES: Measure[] = [
  CPU,
  MEMORY,
  DISK,
  { title: "Load", unit: "load", expression: (hosts) => `max by (node) (node_load1{${hosts}})` },
  { title: "Heap", unit: "%", expression: heapUsed },
];
