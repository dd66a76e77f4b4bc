//! The groups of metrics: what each reads on the host, and what parses it.

use crate::output::Output;
use crate::samples::Samples;
use crate::{DEFAULT_GROUPS, clock, filesystem, hardware, hwmon, network, storage, system, text_files};

#[derive(Debug)]
pub(crate) struct Group {
    pub(crate) name: &'static str,
    /// Shell patterns for the files that the group reads. One process prints the files of all groups, except those that may block.
    pub(crate) files: &'static str,
    /// Whether reading its files may block, because a driver has to query a device for them.
    pub(crate) may_block: bool,
    /// Shell code that prints parts of files with counters. It runs directly after the quick files are read.
    pub(crate) excerpts: &'static str,
    /// Shell code that prints further sections.
    pub(crate) commands: &'static str,
    pub(crate) parse: fn(&Output<'_>, &mut Samples<'_>),
}

const fn group(name: &'static str, parse: fn(&Output<'_>, &mut Samples<'_>), files: &'static str) -> Group {
    Group { name, files, may_block: false, excerpts: "", commands: "", parse }
}

/// Creates a group whose commands and samples depend on earlier readings. The plan leaves such a group to the [`crate::History`].
const fn remembered(name: &'static str) -> Group {
    group(name, |_, _| (), "")
}

impl Group {
    const fn and(self, commands: &'static str) -> Group {
        Group { commands, ..self }
    }

    const fn with_excerpts(self, excerpts: &'static str) -> Group {
        Group { excerpts, ..self }
    }

    const fn of_devices(self) -> Group {
        Group { may_block: true, ..self }
    }
}

/// The default groups, and those that `collect` names.
pub(crate) fn chosen(collect: &[impl AsRef<str>]) -> impl Iterator<Item = &'static Group> {
    let is_named =
        |name: &str| collect.iter().any(|wanted| wanted.as_ref() == name || wanted.as_ref() == "all");
    GROUPS.iter().filter(move |group| DEFAULT_GROUPS.contains(&group.name) || is_named(group.name))
}

/// Groups that can be large come late, so that the limits of a reading cut them first.
static GROUPS: &[Group] = &[
    group("uname", system::uname, UNAME)
        .and("[ -r proc/sys/kernel/arch ] || { section proc/sys/kernel/arch; uname -m; }"),
    group("os", system::os, "etc/os-release usr/lib/os-release"),
    group("timex", clock::parse, "").and(include_str!("clock.sh")),
    group("time", system::time, "").and(r#"[ -n "${has_time-}" ] || { section time; date +%s.%N; }"#),
    remembered("systemd"),
    group("stat", system::stat, "proc/stat"),
    group("loadavg", system::loadavg, "proc/loadavg"),
    group("memory", system::memory, "proc/meminfo").and(ZFS_CACHE),
    group("pressure", system::pressure, "proc/pressure/*"),
    group("filefd", system::filefd, "proc/sys/fs/file-nr"),
    group("cpu", system::cpu, "proc/stat"),
    group("filesystem", filesystem::parse, ""),
    group("diskstats", storage::diskstats, "proc/diskstats"),
    group("netdev", network::netdev, "proc/net/dev"),
    remembered("programs"),
    remembered("cgroups"),
    group("meminfo", system::meminfo, "proc/meminfo"),
    group("vmstat", system::vmstat, "").with_excerpts(VMSTAT),
    group("entropy", system::entropy, "proc/sys/kernel/random/entropy_avail proc/sys/kernel/random/poolsize"),
    group("processes", system::processes, "proc/sys/kernel/pid_max proc/sys/kernel/threads-max")
        .and(PROCESSES),
    group("netstat", network::netstat, "proc/net/netstat proc/net/snmp proc/net/snmp6"),
    group("sockstat", network::sockstat, "proc/net/sockstat proc/net/sockstat6")
        .and("section page; grep -m 1 KernelPageSize /proc/self/smaps"),
    group("conntrack", network::conntrack, CONNTRACK),
    group("arp", network::arp, "proc/net/arp"),
    group("tcpstat", network::tcpstat, "").and(TCP),
    group("udp_queues", network::udp_queues, "").and(UDP),
    group(
        "bonding",
        network::bonding,
        "sys/class/net/*/bonding/slaves sys/class/net/*/bonding_slave/mii_status",
    ),
    group("mdadm", storage::mdadm, "proc/mdstat"),
    group("edac", hardware::edac, EDAC),
    group("thermal_zone", hardware::thermal_zone, THERMAL).of_devices(),
    group(
        "powersupplyclass",
        hardware::power_supplies,
        "sys/class/power_supply/*/uevent sys/class/power_supply/*/type",
    )
    .of_devices(),
    group("hwmon", hwmon::parse, HWMON).of_devices().and(HWMON_DEVICES),
    group("cpufreq", hardware::cpufreq, "sys/devices/system/cpu/cpu[0-9]*/cpufreq/*_freq").of_devices(),
    group("schedstat", system::schedstat, "").with_excerpts("section schedstat; grep ^cpu proc/schedstat"),
    group("softnet", network::softnet, "proc/net/softnet_stat"),
    group("netclass", network::netclass, NETCLASS).of_devices(),
    group("interrupts", hardware::interrupts, "proc/interrupts"),
    group("textfile", text_files::parse, "").and(include_str!("text_files.sh")),
];

const UNAME: &str =
    "proc/sys/kernel/arch proc/sys/kernel/domainname proc/sys/kernel/hostname proc/sys/kernel/osrelease
    proc/sys/kernel/version";
const CONNTRACK: &str = "proc/sys/net/netfilter/nf_conntrack_count proc/sys/net/netfilter/nf_conntrack_max";
const EDAC: &str = "sys/devices/system/edac/mc/mc*/?e_*count sys/devices/system/edac/mc/mc*/csrow*/?e_count";
const THERMAL: &str = "sys/class/thermal/*/type sys/class/thermal/*/temp sys/class/thermal/*/???_state";
const HWMON: &str = "sys/class/hwmon/*/name sys/class/hwmon/*/*[0-9]_* sys/class/hwmon/*/pwm[0-9]
    sys/class/hwmon/*/device/[cefhipt]*[0-9]_* sys/class/hwmon/*/device/pwm[0-9]";
const NETCLASS: &str = "sys/class/net/*/addr_assign_type sys/class/net/*/address sys/class/net/*/broadcast
    sys/class/net/*/carrier* sys/class/net/*/dev_id sys/class/net/*/dormant sys/class/net/*/duplex sys/class/net/*/flags
    sys/class/net/*/if* sys/class/net/*/link_mode sys/class/net/*/mtu sys/class/net/*/name_assign_type
    sys/class/net/*/netdev_group sys/class/net/*/operstate sys/class/net/*/speed sys/class/net/*/statistics/rx_nohandler
    sys/class/net/*/tx_queue_len sys/class/net/*/type";

/// Prints the size of the ZFS cache, except in a container with its own `/proc/meminfo`. Such a container sees the cache of the whole
/// machine, which is not part of its memory.
const ZFS_CACHE: &str =
    "if [ -r proc/spl/kstat/zfs/arcstats ] && ! grep -q ' /proc/meminfo ' proc/self/mounts; then
    section arcstats; grep -E '^(size|c_min|c_max) ' proc/spl/kstat/zfs/arcstats
fi";
/// Prints only the fields that node_exporter has. The others would be two fifths of a reading's bytes.
const VMSTAT: &str = "section vmstat; grep -E '^(oom_kill|pgpg|pswp|pg[a-z_]*fault)' proc/vmstat";

/// Prints where the link `device` of each chip leads. It uses `cd`, which needs no process for each link.
const HWMON_DEVICES: &str = r#"(
    for chip in "$PWD"/sys/class/hwmon/*; do
        cd -P "$chip/device" && section "sys/class/hwmon/${chip##*/}/device" && echo "$PWD"
    done
)"#;

// The host counts processes and sockets itself, because there can be too many to send.

/// Counts the processes and threads in each state, unless the login sees only its own processes. `cat` reads the files because, unlike
/// awk, it continues if a process has ended.
const PROCESSES: &str = r#"section processes
    [ -r proc/1/stat ] && cat proc/[0-9]*/stat | awk 'sub(/.*\) /, "") && NF > 30 { count[$1]++; threads[$1] += $18 }
        END { for (state in count) print state, count[state], threads[state] }'"#;

/// Code for awk that sums up a table of sockets: `tx` and `rx` are the queued bytes, other rows the sockets in a state.
macro_rules! sockets {
    () => {
        r#"'function hex(text, i, n) {
            if (text != "00000000") for (i = 1; i <= 8; i++) n = n * 16 + index("123456789ABCDEF", substr(text, i, 1))
            return n
        }
        $1 != "sl" { sum[$4]++; sum["tx"] += hex(substr($5, 1, 8)); sum["rx"] += hex(substr($5, 10, 8)) }
        END { if (NR) { sum["tx"] += 0; sum["rx"] += 0 }; for (key in sum) printf "%s %.0f\n", key, sum[key] }'"#
    };
}
const TCP: &str = concat!("section tcp; cat proc/net/tcp proc/net/tcp6 | awk ", sockets!());
const UDP: &str =
    concat!("for table in udp udp6; do section $table; awk ", sockets!(), " proc/net/$table; done");
