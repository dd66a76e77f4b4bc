import { memoryAvailable, REAL_DISKS } from "../../dashboards/builtIn/linux";

/** Expressions to begin with, on the metrics of a counter of type `linux`. */
export const EXAMPLES = [
  // A rate is too low while a host is younger than its window, so `1 - rate(idle)` would fire on each new host.
  {
    title: "CPU",
    summary: 'CPU is {{ $value | printf "%.0f" }} % busy',
    unit: "%",
    expr: '100 * (1 - sum by (node, cluster) (rate(node_cpu_seconds_total{mode="idle"}[5m])) / sum by (node, cluster) (rate(node_cpu_seconds_total[5m])))',
  },
  {
    title: "Memory",
    summary: 'memory is {{ $value | printf "%.0f" }} % used',
    unit: "%",
    expr: `100 * max by (node, cluster) (1 - ${memoryAvailable()} / node_memory_MemTotal_bytes)`,
  },
  {
    title: "Disk",
    summary: '{{ $labels.mountpoint }} is {{ $value | printf "%.0f" }} % full',
    unit: "%",
    // As `df` counts: the space that is reserved for root is neither used nor available.
    expr: `max by (node, cluster, mountpoint) (100 / (1 + node_filesystem_avail_bytes{${REAL_DISKS}} / (node_filesystem_size_bytes - node_filesystem_free_bytes)))`,
  },
  {
    title: "Load",
    summary: "load is {{ $value | humanize }}",
    unit: "load",
    expr: "max by (node, cluster) (node_load1)",
  },
  {
    title: "Host down",
    summary: "none of its counters can be read",
    unit: "",
    expr: "max by (node, cluster) (up) == 0",
  },
];

/** A trigger has no unit, so only that of an example is known. */
export function unitOf(measured: string): string {
  return EXAMPLES.find(({ expr }) => expr === measured)?.unit ?? "";
}
