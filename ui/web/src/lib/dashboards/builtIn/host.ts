import { formulaOf, measured, NAMED } from "../../promql/measures";
import type { Dashboard } from "../types";
import { NETWORK_DEVICES, REAL_DISKS, stillRead, whileRead } from "./linux";
import { graph, HOW_FULL, meanRate, number, PERCENT, row } from "./panels";

const HOST = 'node="$node"';

const metric = (name: string, ...matchers: string[]) => `node_${name}{${[HOST, ...matchers].join(", ")}}`;
const mean = (name: string, ...matchers: string[]) => meanRate(metric(`${name}_total`, ...matchers));
const perSecond = (name: string, ...matchers: string[]) => whileRead(mean(name, ...matchers), HOST);
const bothWays = (what: string) =>
  whileRead(`(${mean(`network_receive_${what}`, NETWORK_DEVICES)} + ${mean(`network_transmit_${what}`)})`, HOST);
const memory = (name: string) => metric(`memory_${name}_bytes`);
const cpu = (modes: string) =>
  `100 * sum by (node) (${mean("cpu_seconds", `mode=~"${modes}"`)}) / sum by (node) (${mean("cpu_seconds")}) and on (node) ${stillRead(HOST)}`;
const below = (word: string) => ({ styles: [{ pattern: `.* ${word}$`, negative: true }] });
/** Many hosts have network devices that were never used. */
const traffic = (way: string) =>
  `8 * ${perSecond(`network_${way}_bytes`, NETWORK_DEVICES)} and ${metric(`network_${way}_bytes_total`)} > 0`;
const PROCESSORS = measured(NAMED.processors, HOST);
const USED = `${formulaOf(NAMED.memory, HOST)} / 100 * ${memory("MemTotal")}`;

export const host: Dashboard = {
  name: "host",
  title: "Host",
  description: "CPU, memory, disks and network of one Linux host.",
  variables: [
    { name: "cluster", title: "Cluster", label: "cluster", of: "node_memory_MemTotal_bytes" },
    { name: "node", title: "Host", label: "node", of: 'node_memory_MemTotal_bytes{cluster="$cluster"}' },
  ],
  rows: [
    row({}, [
      number("CPU used", "%", measured(NAMED.cpu, HOST), HOW_FULL),
      number("Memory used", "%", measured(NAMED.memory, HOST), HOW_FULL),
      number("Fullest disk", "%", measured(NAMED.disk, HOST, "node"), HOW_FULL),
      number("Processors", "", PROCESSORS),
      number("Total memory", "bytes", `max by (node) (${memory("MemTotal")})`, { decimals: 1 }),
      number("Uptime", "s", `max by (node) (${metric("time_seconds")} - ${metric("boot_time_seconds")})`, {
        decimals: 1,
      }),
      graph(
        "CPU",
        "%",
        { user: cpu("user|nice"), system: cpu("system|irq|softirq"), iowait: cpu("iowait"), steal: cpu("steal") },
        { ...PERCENT, stack: "normal" },
      ),
      graph(
        "Memory",
        "bytes",
        {
          used: USED,
          cache: `clamp_min(${memory("MemTotal")} - ${USED} - ${memory("MemFree")}, 0)`,
          total: memory("MemTotal"),
        },
        { min: 0, stack: "normal", styles: [{ series: "total", color: "gray", dashed: true, unstacked: true }] },
      ),
      graph("Disk space", "%", { "{{mountpoint}}": measured(NAMED.disk, HOST) }, PERCENT),
      graph(
        "Network",
        "bits/s",
        {
          "{{device}} in": traffic("receive"),
          "{{device}} out": traffic("transmit"),
        },
        below("out"),
      ),
    ]),
    row({ title: "Load and pressure", collapsed: true }, [
      graph(
        "Load",
        "",
        { "1 min": metric("load1"), "5 min": metric("load5"), "15 min": metric("load15"), processors: PROCESSORS },
        { min: 0, styles: [{ series: "processors", color: "gray", dashed: true }] },
      ),
      graph(
        "Pressure",
        "%",
        {
          CPU: `100 * ${perSecond("pressure_cpu_waiting_seconds")}`,
          memory: `100 * ${perSecond("pressure_memory_waiting_seconds")}`,
          "I/O": `100 * ${perSecond("pressure_io_waiting_seconds")}`,
        },
        {
          min: 0,
          description: "The share of time in which some process waited for it. Not every kernel measures this.",
        },
      ),
      graph("Processes", "", { running: metric("procs_running"), blocked: metric("procs_blocked") }, { min: 0 }),
      graph(
        "Swap",
        "bytes",
        { used: `${memory("SwapTotal")} - ${memory("SwapFree")}`, total: memory("SwapTotal") },
        { min: 0 },
      ),
    ]),
    row({ title: "Disks", collapsed: true }, [
      graph(
        "Throughput",
        "bytes/s",
        { "{{device}} read": perSecond("disk_read_bytes"), "{{device}} written": perSecond("disk_written_bytes") },
        below("written"),
      ),
      graph(
        "Operations",
        "/s",
        {
          "{{device}} reads": perSecond("disk_reads_completed"),
          "{{device}} writes": perSecond("disk_writes_completed"),
        },
        below("writes"),
      ),
      graph("Busy time", "%", { "{{device}}": `100 * ${perSecond("disk_io_time_seconds")}` }, PERCENT),
      graph(
        "Inodes used",
        "%",
        {
          "{{mountpoint}}": `100 * (1 - ${metric("filesystem_files_free", REAL_DISKS)} / (${metric("filesystem_files")} > 0))`,
        },
        PERCENT,
      ),
    ]),
    row({ title: "Packets and kernel", collapsed: true }, [
      graph(
        "Packets",
        "/s",
        {
          "{{device}} in": perSecond("network_receive_packets", NETWORK_DEVICES),
          "{{device}} out": perSecond("network_transmit_packets", NETWORK_DEVICES),
        },
        below("out"),
      ),
      graph(
        "Errors and drops",
        "/s",
        {
          "{{device}} errors": bothWays("errs"),
          "{{device}} drops": bothWays("drop"),
        },
        { min: 0 },
      ),
      graph("Context switches and interrupts", "/s", {
        switches: perSecond("context_switches"),
        interrupts: perSecond("intr"),
      }),
      graph("Open files", "", { open: metric("filefd_allocated") }, { min: 0 }),
    ]),
  ],
};
