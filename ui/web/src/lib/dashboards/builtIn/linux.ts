/** Parts of expressions over the metrics of Linux hosts. */

import { meanRate } from "./panels";

/** Traffic over loopback and to containers does not leave the host. */
export const NETWORK_DEVICES = 'device!~"lo|veth.*"';

/** For totals. What passes through a bond, a bridge, a VLAN or a tunnel is counted again at the device below it. */
export const LOWEST_NETWORK_DEVICES =
  'device!~"lo|(veth|bond|team|br|virbr|vmbr|docker|cni|cali|flannel|lxc|vnet|vlan|vxlan|tun|tap|wg).*|.+[.][0-9]+"';

/** The same for mapped disks, software RAID and caches. */
export const LOWEST_DISKS = 'device!~"(dm-|md|drbd|bcache|zd)[0-9].*"';

export const REAL_DISKS = 'fstype!~"tmpfs|ramfs|squashfs|iso9660|erofs"';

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
