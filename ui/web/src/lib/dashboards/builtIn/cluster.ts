import type { Dashboard } from "../types";
import { cpuOfMany, diskUsed, LOWEST_DISKS, LOWEST_NETWORK_DEVICES, memoryUsed, whileRead } from "./linux";
import { bars, graph, HOW_FULL, meanRate, NONE_IS_GOOD, number, PERCENT, row } from "./panels";

const CLUSTER = 'cluster="$cluster"';
const IDLE = `node_cpu_seconds_total{${CLUSTER}, mode="idle"}`;
const BUSY = cpuOfMany(CLUSTER, "$__rate_interval", "cluster, node");

const READ = `group by (cluster, node) (node_memory_MemTotal_bytes{${CLUSTER}})`;

/** Some `up` of a dead host may still be 1, such as that of a slow counter. A failing exporter on a live host does not count. */
const DOWN = `group by (cluster, node) (up{${CLUSTER}, node!=""} == 0) unless ${READ}`;

const spread = (each: string) => ({
  average: `avg by (cluster) (${each})`,
  "highest host": `max by (cluster) (${each})`,
});
const top = (each: string) => ({ "{{node}}": `sort_desc(topk(10, ${each}))` });
const total = (name: string, more = "") =>
  `sum by (cluster) (${whileRead(meanRate(`node_${name}_bytes_total{${CLUSTER}${more}}`), CLUSTER)})`;
const NETWORK = `, ${LOWEST_NETWORK_DEVICES}`;
const DISKS = `, ${LOWEST_DISKS}`;

/** No panel has a series for each host, so it stays readable with thousands of them. */
export const cluster: Dashboard = {
  name: "cluster",
  title: "Cluster",
  description: "Totals of a cluster's Linux hosts, and the ten busiest.",
  variables: [{ name: "cluster", title: "Cluster", label: "cluster", of: "node_memory_MemTotal_bytes" }],
  rows: [
    row({}, [
      number("Hosts read", "", `count by (cluster) (${READ})`),
      number("Hosts down", "", `count by (cluster) (${DOWN}) or 0 * count by (cluster) (${READ})`, NONE_IS_GOOD),
      number("CPU used", "%", `avg by (cluster) (${BUSY})`, HOW_FULL),
      number("Memory used", "%", memoryUsed(CLUSTER, "cluster"), HOW_FULL),
      number("Fullest disk", "%", diskUsed(CLUSTER, "cluster"), HOW_FULL),
      number("Processors", "", `count by (cluster) (count by (cluster, node, cpu) (${IDLE}))`),
      graph("CPU", "%", spread(BUSY), PERCENT),
      graph("Memory", "%", spread(memoryUsed(CLUSTER, "cluster, node")), PERCENT),
      graph("Disk space", "%", spread(diskUsed(CLUSTER, "cluster, node")), PERCENT),
      graph(
        "Network",
        "bits/s",
        { in: `8 * ${total("network_receive", NETWORK)}`, out: `8 * ${total("network_transmit", NETWORK)}` },
        { min: 0 },
      ),
    ]),
    row({ title: "Top ten hosts" }, [
      bars("By CPU", "%", top(BUSY), HOW_FULL),
      bars("By memory", "%", top(memoryUsed(CLUSTER)), HOW_FULL),
      bars("By fullest disk", "%", top(diskUsed(CLUSTER)), HOW_FULL),
    ]),
    row({ title: "Disks and load", collapsed: true }, [
      graph(
        "Disk throughput",
        "bytes/s",
        { read: total("disk_read", DISKS), written: total("disk_written", DISKS) },
        { min: 0 },
      ),
      graph("Load", "", spread(`node_load1{${CLUSTER}}`), { min: 0 }),
    ]),
  ],
};
