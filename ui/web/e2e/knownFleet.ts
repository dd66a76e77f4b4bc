/** Hosts, JVMs and peers whose values are known, for the test of the built-in dashboards. */

import type { Series } from "./remoteWrite";

export const GIB = 2 ** 30;
export const INTERVAL_S = 15;

/** A value at a time, in seconds after the end of the range. All times are therefore 0 or less. */
type Course = (seconds: number) => number;

/** Metrics by their name and labels, such as `node_load1` or `node_disk_read_bytes_total device=sda`. */
type Metrics = Record<string, number | Course>;

/** A total that began long ago. */
const growing =
  (perSecond: number): Course =>
  (seconds) =>
    perSecond * (1e6 + seconds);

/** When a source was read for the first and the last time. If it `fails` then, its next reading ends its series. */
interface Life {
  first?: number;
  last?: number;
  fails?: boolean;
  /** By how many seconds the values of a reading are older than its timestamp. */
  lag?: Course;
}

export function seriesOf(metrics: Metrics, labels: Series["labels"], end: number, life: Life = {}): Series[] {
  const { first = -1200, last = 0, fails = false, lag = () => 0 } = life;
  return Object.entries(metrics).map(([text, course]) => {
    const [name = "", ...pairs] = text.split(" ");
    const samples: Series["samples"] = [];
    for (let seconds = first; seconds <= last; seconds += INTERVAL_S) {
      samples.push([end + 1000 * seconds, typeof course === "number" ? course : course(seconds - lag(seconds))]);
    }
    if (fails) {
      samples.push([end + 1000 * (last + INTERVAL_S), name === "up" ? 0 : null]);
    }
    const own = Object.fromEntries(pairs.map((pair) => pair.split("=")));
    return { labels: { __name__: name, ...labels, ...own }, samples };
  });
}

/** Two processors. Besides the seconds of `user`, they spend 5 % in the kernel, 3 % waiting and 2 % stolen. */
function processors(user: Course): Metrics {
  const modes = {
    user,
    system: growing(0.05),
    iowait: growing(0.03),
    steal: growing(0.02),
    idle: (seconds: number) => growing(0.9)(seconds) - user(seconds) + 1e6,
  };
  const each = Object.entries(modes).flatMap(([mode, course]) =>
    [0, 1].map((cpu) => [`node_cpu_seconds_total cpu=${cpu} mode=${mode}`, course]),
  );
  return Object.fromEntries(each);
}

function filesystem(labels: string, size: number, free: number, available: number, readonly = 0): Metrics {
  const values = { size_bytes: size, free_bytes: free, avail_bytes: available, readonly, files: 1000, files_free: 900 };
  return Object.fromEntries(
    Object.entries(values).map(([name, value]) => [`node_filesystem_${name} ${labels}`, value]),
  );
}

/** A host with 8 GiB of memory and a disk of 105 GiB, of which 5 are reserved for root. The figures are percentages. */
export function linuxHost(end: number, { user = growing(0.2), memory = 25, disk = 40 } = {}): Metrics {
  const total = (name: string, perSecond: number) => ({
    [`node_${name.replace(/ |$/, "_total$&")}`]: growing(perSecond),
  });
  return {
    up: 1,
    node_time_seconds: (seconds) => end / 1000 + seconds,
    node_boot_time_seconds: end / 1000 - 86_400,
    ...processors(user),
    node_memory_MemTotal_bytes: 8 * GIB,
    node_memory_MemAvailable_bytes: 8 * GIB * (1 - memory / 100),
    node_memory_MemFree_bytes: 0.5 * GIB,
    node_memory_SwapTotal_bytes: 4 * GIB,
    node_memory_SwapFree_bytes: 3 * GIB,
    ...filesystem("mountpoint=/ fstype=ext4", 105 * GIB, (105 - disk) * GIB, (100 - disk) * GIB),
    ...filesystem("mountpoint=/snap fstype=squashfs", GIB, 0, 0, 1),
    node_load1: 1.5,
    node_load5: 1,
    node_load15: 0.5,
    node_procs_running: 3,
    node_procs_blocked: 1,
    node_filefd_allocated: 900,
    ...total("context_switches", 400),
    ...total("intr", 300),
    ...total("pressure_cpu_waiting_seconds", 0.1),
    ...total("pressure_memory_waiting_seconds", 0.02),
    ...total("pressure_io_waiting_seconds", 0.05),
    ...total("disk_read_bytes device=sda", 4000),
    ...total("disk_read_bytes device=dm-0", 4000),
    ...total("disk_written_bytes device=sda", 6000),
    ...total("disk_reads_completed device=sda", 4),
    ...total("disk_writes_completed device=sda", 6),
    ...total("disk_io_time_seconds device=sda", 0.25),
    ...total("network_receive_bytes device=eth0", 1000),
    ...total("network_receive_bytes device=bond0", 1000),
    ...total("network_receive_bytes device=lo", 9000),
    ...total("network_receive_bytes device=unused", 0),
    ...total("network_transmit_bytes device=eth0", 500),
    ...total("network_receive_packets device=eth0", 10),
    ...total("network_transmit_packets device=eth0", 5),
    ...total("network_receive_errs device=eth0", 1),
    ...total("network_transmit_errs device=eth0", 2),
    ...total("network_receive_drop device=eth0", 3),
    ...total("network_transmit_drop device=eth0", 4),
  };
}

/** Five programs, a unit and a container. */
export const CONSUMERS: Metrics = {
  ...Object.fromEntries(
    [1, 2, 3, 4, 5].flatMap((at) => [
      [`node_program_cpu_cores program=p${at}`, at / 100],
      [`node_program_memory_bytes program=p${at}`, at * 0.125 * GIB],
    ]),
  ),
  "node_cgroup_cpu_seconds_total kind=unit name=web": growing(0.1),
  "node_cgroup_cpu_seconds_total kind=container name=web": growing(0.4),
  "node_cgroup_memory_bytes kind=unit name=web": GIB,
};
export const HOG: Metrics = {
  "node_program_cpu_cores program=java": 1,
  "node_program_memory_bytes program=java": 4 * GIB,
};

/** A cache of 3 GiB, of which 2 can shrink. */
export const ZFS: Metrics = { node_zfs_arc_size: 3 * GIB, node_zfs_arc_c_min: GIB };

/** The time of `user` on a host that went from 10 % to 90 % of CPU two minutes ago. */
export const SUDDEN_LOAD: Course = (seconds) => 0.8 * Math.max(0, seconds + 120) + 1000;
export const FULL_LOAD = growing(0.9);

export function tomcat(end: number): Metrics {
  return {
    "jvm_memory_used_bytes area=heap": GIB,
    "jvm_memory_committed_bytes area=heap": 2 * GIB,
    "jvm_memory_max_bytes area=heap": 4 * GIB,
    "jvm_memory_used_bytes area=nonheap": 0.25 * GIB,
    "jvm_memory_pool_used_bytes pool=Eden": 0.5 * GIB,
    "jvm_gc_collection_seconds_sum gc=young": growing(0.02),
    "jvm_gc_collection_seconds_sum gc=old": growing(0.01),
    "jvm_gc_collection_seconds_count gc=young": growing(2),
    "jvm_gc_collection_seconds_count gc=old": growing(0.1),
    jvm_threads_current: 27,
    jvm_threads_daemon: 20,
    jvm_threads_deadlocked: 0,
    "jvm_threads_state state=BLOCKED": 2,
    jvm_classes_currently_loaded: 5000,
    process_open_fds: 80,
    process_cpu_seconds_total: growing(0.5),
    process_start_time_seconds: end / 1000 - 7200,
    "tomcat_requestcount_total port=8080": growing(50),
    "tomcat_errorcount_total port=8080": growing(1),
    "tomcat_processingtime_total port=8080": growing(600),
    "tomcat_threadpool_currentthreadcount port=8080": 10,
    "tomcat_threadpool_currentthreadsbusy port=8080": 4,
    "tomcat_threadpool_maxthreads port=8080": 200,
    "tomcat_session_activesessions host=localhost context=/shop": 12,
    "hikaricp_connections_active pool=orders": 3,
    "hikaricp_connections_idle pool=orders": 7,
    "hikaricp_connections_max pool=orders": 20,
  };
}

/** One of three peers. The third is dead, which the others have noticed, but its own last samples don't tell. */
export function controlPlanePeer(isDead: boolean): Metrics {
  const metrics: Metrics = {
    peers_alive: isDead ? 3 : 2,
    steadiness_warning: Number(isDead),
    nodes_unassigned: 0,
    tasks_open: isDead ? 9 : 4,
    series: 2000,
    series_max: 10_000,
    series_memory_bytes: 30,
    series_memory_max_bytes: 100,
    series_index_reserved_bytes: 5,
    series_index_max_bytes: 100,
    samples_bytes: GIB,
    samples_bytes_max: 0,
    "kept_bytes what=events": 60,
    "kept_bytes_max what=events": 100,
    collector_nodes: 50,
    collector_checks_total: growing(10),
    collector_checks_failed_total: growing(1),
    collector_checks_overrun_total: growing(0.25),
    collector_checks_shed_total: growing(0.5),
    collector_samples_proposed_total: growing(700),
    "api_requests_total status=200": growing(5),
    "api_request_seconds_bucket le=0.1": growing(4),
    "api_request_seconds_bucket le=1.1": growing(5),
    "api_request_seconds_bucket le=+Inf": growing(5),
    raft_applied_index: growing(8),
    steadiness_elections_total: (seconds) => (seconds > -200 ? 4 : 3),
    steadiness_sessions_lost_total: 1,
    steadiness_cpu_wait_ms_total: growing(20),
    steadiness_slow_disk_seconds_total: growing(0.01),
  };
  return Object.fromEntries(Object.entries(metrics).map(([name, course]) => [`rscaler_${name}`, course]));
}
