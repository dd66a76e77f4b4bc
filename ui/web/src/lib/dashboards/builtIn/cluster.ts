import { latest, measured, NAMED } from "../../promql/measures";
import type { Dashboard } from "../types";
import { LOWEST_DISKS, LOWEST_NETWORK_DEVICES, whileRead } from "./linux";
import { bars, graph, HOW_FULL, meanRate, NONE_IS_GOOD, number, PERCENT, row } from "./panels";

const CLUSTER = 'cluster="$cluster"';
const BUSY = latest(NAMED.cpu, CLUSTER, "$__rate_interval");
const MEMORY = latest(NAMED.memory, CLUSTER);
const DISK = latest(NAMED.disk, CLUSTER);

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
      number("Memory used", "%", `avg by (cluster) (${MEMORY})`, HOW_FULL),
      number("Fullest disk", "%", `max by (cluster) (${DISK})`, HOW_FULL),
      number("Processors", "", `sum by (cluster) (${measured(NAMED.processors, CLUSTER)})`),
      graph("CPU", "%", spread(BUSY), PERCENT),
      graph("Memory", "%", spread(MEMORY), PERCENT),
      graph("Disk space", "%", spread(DISK), PERCENT),
      graph(
        "Network",
        "bits/s",
        { in: `8 * ${total("network_receive", NETWORK)}`, out: `8 * ${total("network_transmit", NETWORK)}` },
        { min: 0 },
      ),
    ]),
    row({ title: "Top ten hosts at the end of the range" }, [
      bars("By CPU", "%", top(BUSY), HOW_FULL),
      bars("By memory", "%", top(MEMORY), HOW_FULL),
      bars("By fullest disk", "%", top(DISK), HOW_FULL),
    ]),
    row({ title: "Disks and load", collapsed: true }, [
      graph(
        "Disk throughput",
        "bytes/s",
        { read: total("disk_read", DISKS), written: total("disk_written", DISKS) },
        { min: 0 },
      ),
      graph("Load", "", spread(latest(NAMED.load, CLUSTER)), { min: 0 }),
    ]),
  ],
};
