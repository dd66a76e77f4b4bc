/** Expressions over the metrics of Linux hosts. Each takes the matchers that choose the hosts, and gives percent. */

import { meanRate } from "./panels";

/** Traffic over loopback and to containers does not leave the host. */
export const NETWORK_DEVICES = 'device!~"lo|veth.*"';

/** For totals. What passes through a bond, a bridge, a VLAN or a tunnel is counted again at the device below it. */
export const LOWEST_NETWORK_DEVICES =
  'device!~"lo|(veth|bond|team|br|virbr|vmbr|docker|cni|cali|flannel|lxc|vnet|vlan|vxlan|tun|tap|wg).*|.+[.][0-9]+"';

/** The same for mapped disks, software RAID and caches. */
export const LOWEST_DISKS = 'device!~"(dm-|md|drbd|bcache|zd)[0-9].*"';

export const REAL_DISKS = 'fstype!~"tmpfs|ramfs|squashfs|iso9660|erofs"';

/**
 * Idle time is divided by all time, not by the clock's. A rate is too low while a host is younger than the window, and
 * `1 - rate(idle)` would show a new host as busy.
 */
export function cpuUsed(hosts: string): string {
  const sum = (modes: string) => `sum by (node) (${meanRate(`node_cpu_seconds_total{${hosts}${modes}}`)})`;
  return `100 * (1 - ${sum(', mode="idle"')} / ${sum("")}) and on (node) ${hasBusyModes(hosts)}`;
}

/**
 * Like `cpuUsed`, for many hosts and between their last two readings. All modes of all processors would be more series than a query
 * may read, so the modes of the first processor tell how much time has passed. Timestamps can't tell: a reading that is stamped
 * late would show as load. They are used only for a host that stores nothing but idle time.
 */
export function cpuOfMany(hosts: string, window: string, by = "node"): string {
  const perSecond = (matcher: string) => `irate(node_cpu_seconds_total{${hosts}, ${matcher}}[${window}])`;
  const idle = `avg by (${by}) (${perSecond('mode="idle"')})`;
  // Two counters may read the same host.
  const all = `sum by (${by}) (avg by (${by}, mode) (${perSecond('cpu="0"')}))`;
  const passed = `(${all} and on (${by}) ${hasBusyModes(hosts)} or group by (${by}) (${stillRead(hosts)}))`;
  return `100 * clamp_min(1 - ${idle} / ${passed} and on (${by}) ${stillRead(hosts)}, 0)`;
}

/** Like `stillRead`, without the hosts whose agents drop all modes but idle to save series. */
function hasBusyModes(hosts: string): string {
  return `node_cpu_seconds_total{${hosts}, mode="user", cpu="0"}`;
}

/** In bytes, as in the suggested trigger. The kernel counts the cache of ZFS as used, although it can shrink to its minimum. */
export function memoryAvailable(hosts = ""): string {
  const only = hosts && `{${hosts}}`;
  const available = `node_memory_MemAvailable_bytes${only}`;
  return `(${available} + clamp_min(node_zfs_arc_size${only} - node_zfs_arc_c_min${only}, 0) or ${available})`;
}

export function memoryUsed(hosts: string, by = "node"): string {
  return `100 * (1 - sum by (${by}) ${memoryAvailable(hosts)} / sum by (${by}) (node_memory_MemTotal_bytes{${hosts}}))`;
}

/**
 * As in `df` and the suggested trigger: used / (used + available), so space that only root may use is neither. It is written so
 * that each series is read once, for the sake of large fleets. What can't be written to is left out.
 */
export function diskUsed(hosts: string, by = "node"): string {
  const [size, free, avail] = ["size", "free", "avail"].map((what) => `node_filesystem_${what}_bytes{${hosts}}`);
  return `max by (${by}) (100 / (1 + ${avail} / (${size} - ${free})) >= 0 unless node_filesystem_readonly{${hosts}} == 1)`;
}

/** One series for each of these hosts whose processors were read at the last attempt. */
export function stillRead(hosts: string): string {
  return `node_cpu_seconds_total{${hosts}, mode="idle", cpu="0"}`;
}

/**
 * Makes mean rates true for new hosts, and leaves out dead and removed ones. The rate of a host's clock is the share of the window in
 * which the host was read. This costs less than `rate` of the other dashboards, which reads each series four times.
 */
export function whileRead(meanRates: string, hosts: string): string {
  const clock = `node_time_seconds{${hosts}}`;
  const share = `max by (node) (clamp_max(${meanRate(clock)}, 1) and ${clock}) or group by (node) (${stillRead(hosts)})`;
  return `${meanRates} / on (node) group_left () (${share})`;
}
