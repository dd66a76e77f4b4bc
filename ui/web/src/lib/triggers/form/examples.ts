import { REAL_DISKS } from "../../dashboards/builtIn/linux";

/** Expressions to begin with, on the metrics of a counter of type `linux`. */
export const EXAMPLES = [
  // A rate is too low while a host is younger than its window, so `1 - rate(idle)` would fire on each new host.
  {
    title: "CPU",
    unit: "%",
    expr: '100 * (1 - sum by (node) (rate(node_cpu_seconds_total{mode="idle"}[5m])) / sum by (node) (rate(node_cpu_seconds_total[5m])))',
  },
  {
    title: "Memory",
    unit: "%",
    expr: "100 * max by (node) (1 - node_memory_MemAvailable_bytes / node_memory_MemTotal_bytes)",
  },
  {
    title: "Disk",
    unit: "%",
    // As `df` counts: the space that is reserved for root is neither used nor available.
    expr: `max by (node, mountpoint) (100 / (1 + node_filesystem_avail_bytes{${REAL_DISKS}} / (node_filesystem_size_bytes - node_filesystem_free_bytes)))`,
  },
  { title: "Load", unit: "load", expr: "max by (node) (node_load1)" },
  { title: "Host down", unit: "", expr: "max by (node) (up) == 0" },
];
