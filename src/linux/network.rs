//! Network devices, protocols and sockets.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use crate::output::{Output, hexadecimal, number, rows};
use crate::samples::Samples;

/// The metrics of the columns of `/proc/net/dev`.
static DEVICE_COLUMNS: LazyLock<Vec<String>> = LazyLock::new(|| {
    let receive = ["bytes", "packets", "errs", "drop", "fifo", "frame", "compressed", "multicast"];
    let transmit = ["bytes", "packets", "errs", "drop", "fifo", "colls", "carrier", "compressed"];
    let receive = receive.map(|column| format!("network_receive_{column}_total"));
    let transmit = transmit.map(|column| format!("network_transmit_{column}_total"));
    [receive, transmit].concat()
});

pub(crate) fn netdev(output: &Output<'_>, samples: &mut Samples<'_>) {
    for (device, numbers) in output.text("proc/net/dev").lines().filter_map(|line| line.rsplit_once(':')) {
        let labels = [("device", device.trim())];
        for (name, word) in DEVICE_COLUMNS.iter().zip(numbers.split_ascii_whitespace()) {
            samples.add(name, &labels, number(word));
        }
    }
}

/// Files of a device in `/sys/class/net`, and their metrics.
const CLASS_FILES: &[(&str, &str)] = &[
    ("addr_assign_type", "network_address_assign_type"),
    ("carrier", "network_carrier"),
    ("carrier_changes", "network_carrier_changes_total"),
    ("carrier_down_count", "network_carrier_down_changes_total"),
    ("carrier_up_count", "network_carrier_up_changes_total"),
    ("dev_id", "network_device_id"),
    ("dormant", "network_dormant"),
    ("flags", "network_flags"),
    ("ifindex", "network_iface_id"),
    ("iflink", "network_iface_link"),
    ("link_mode", "network_iface_link_mode"),
    ("mtu", "network_mtu_bytes"),
    ("name_assign_type", "network_name_assign_type"),
    ("netdev_group", "network_net_dev_group"),
    ("statistics/rx_nohandler", "network_receive_nohandler_total"),
    ("tx_queue_len", "network_transmit_queue_length"),
    ("type", "network_protocol_type"),
];

pub(crate) fn netclass(output: &Output<'_>, samples: &mut Samples<'_>) {
    for (name, files) in output.folders("sys/class/net/") {
        let device = ("device", name);
        for (file, metric) in CLASS_FILES {
            samples.add(metric, &[device], files.number(file));
        }
        samples.add(
            "network_speed_bytes",
            &[device],
            files.number("speed").map(|megabits| megabits * 125_000.0),
        );
        samples.add("network_up", &[device], f64::from(files.text("operstate") == "up"));
        let admin =
            files.number("flags").map_or("unknown", |flags| if flags % 2.0 == 1.0 { "up" } else { "down" });
        let texts =
            ["address", "broadcast", "duplex", "ifalias", "operstate"].map(|file| (file, files.text(file)));
        samples.add("network_info", &[&texts[..], &[device, ("adminstate", admin)]].concat(), 1.0);
    }
}

pub(crate) fn bonding(output: &Output<'_>, samples: &mut Samples<'_>) {
    let devices = output.folders("sys/class/net/");
    for (master, files) in &devices {
        if let Some(slaves) = files.0.get("bonding/slaves").map(|slaves| slaves.split_ascii_whitespace()) {
            samples.add("bonding_slaves", &[("master", master)], slaves.clone().count() as f64);
            let active = slaves
                .filter_map(|slave| devices.get(slave))
                .filter(|files| files.text("bonding_slave/mii_status") == "up");
            samples.add("bonding_active", &[("master", master)], active.count() as f64);
        }
    }
}

pub(crate) fn netstat(output: &Output<'_>, samples: &mut Samples<'_>) {
    for file in ["proc/net/netstat", "proc/net/snmp"] {
        // Each protocol has a line of names, followed by a line of values.
        let mut rows = rows(output.text(file));
        while let (Some((protocol, fields)), Some((_, words))) = (rows.next(), rows.next()) {
            for (field, word) in fields.zip(words) {
                add_netstat(protocol.trim_end_matches(':'), field, word, samples);
            }
        }
    }
    for (key, mut words) in rows(output.text("proc/net/snmp6")) {
        if let (Some((protocol, field)), Some(word)) =
            (key.find('6').map(|at| key.split_at(at + 1)), words.next())
        {
            add_netstat(protocol, field, word, samples);
        }
    }
}

fn add_netstat(protocol: &str, field: &str, word: &str, samples: &mut Samples<'_>) {
    // Long protocol names are skipped, to limit the work for a line with many fields.
    if protocol.len() < 32 && is_wanted(protocol, field) {
        samples.add(&format!("netstat_{protocol}_{field}"), &[], number(word));
    }
}

/// Returns whether a field is read. Of several hundred fields, these are the ones that node_exporter reads by default, and `MaxConn`,
/// which dashboards show.
fn is_wanted(protocol: &str, field: &str) -> bool {
    let fields: &[&str] = match protocol {
        "Ip" => &["Forwarding"],
        "Ip6" | "IpExt" => &["InOctets", "OutOctets"],
        "Icmp" | "Icmp6" => &["InMsgs", "OutMsgs"],
        "Tcp" => &[
            "ActiveOpens",
            "CurrEstab",
            "InSegs",
            "MaxConn",
            "OutRsts",
            "OutSegs",
            "PassiveOpens",
            "RetransSegs",
        ],
        "TcpExt" if field.starts_with("Listen") || field.starts_with("Syncookies") => return true,
        "TcpExt" => &["TCPOFOQueue", "TCPRcvQDrop", "TCPSynRetrans", "TCPTimeouts"],
        "Udp" | "Udp6" => &["InDatagrams", "NoPorts", "OutDatagrams", "RcvbufErrors", "SndbufErrors"],
        _ => &[],
    };
    fields.contains(&field) || matches!(field, "InErrors" | "InErrs")
}

pub(crate) fn sockstat(output: &Output<'_>, samples: &mut Samples<'_>) {
    let page = output.text("page").split_ascii_whitespace().nth(1).and_then(number).map(|kib| kib * 1024.0);
    let all = rows(output.text("proc/net/sockstat")).chain(rows(output.text("proc/net/sockstat6")));
    for (protocol, mut words) in all.filter(|(protocol, _)| protocol.len() < 32) {
        let protocol = protocol.trim_end_matches(':');
        while let (Some(field), Some(value)) = (words.next(), words.next().and_then(number)) {
            samples.add(&format!("sockstat_{protocol}_{field}"), &[], value);
            if field == "mem" {
                samples.add(&format!("sockstat_{protocol}_mem_bytes"), &[], page.map(|page| page * value));
            }
        }
    }
}

pub(crate) fn softnet(output: &Output<'_>, samples: &mut Samples<'_>) {
    let columns = [
        (0, "softnet_processed_total"),
        (1, "softnet_dropped_total"),
        (2, "softnet_times_squeezed_total"),
        (8, "softnet_cpu_collision_total"),
        (9, "softnet_received_rps_total"),
        (10, "softnet_flow_limit_count_total"),
        (11, "softnet_backlog_len"),
    ];
    for (row, line) in output.text("proc/net/softnet_stat").lines().enumerate() {
        // Processors that are offline have no row, and only newer kernels print the number of the processor.
        let cpu = hex_column(line, 12).unwrap_or(row as f64).to_string();
        for (at, name) in columns {
            samples.add(name, &[("cpu", &cpu)], hex_column(line, at));
        }
    }
}

fn hex_column(line: &str, index: usize) -> Option<f64> {
    line.split(' ').nth(index).and_then(hexadecimal)
}

pub(crate) fn conntrack(output: &Output<'_>, samples: &mut Samples<'_>) {
    samples.add(
        "nf_conntrack_entries",
        &[],
        number(output.text("proc/sys/net/netfilter/nf_conntrack_count")),
    );
    samples.add(
        "nf_conntrack_entries_limit",
        &[],
        number(output.text("proc/sys/net/netfilter/nf_conntrack_max")),
    );
}

pub(crate) fn arp(output: &Output<'_>, samples: &mut Samples<'_>) {
    let mut entries = BTreeMap::new();
    for device in rows(output.text("proc/net/arp")).skip(1).filter_map(|(_, words)| words.last()) {
        *entries.entry(device).or_insert(0.0) += 1.0;
    }
    for (device, count) in entries {
        samples.add("arp_entries", &[("device", device)], count);
    }
}

/// Returns the sum named `key` from the script's summary of a socket table.
fn sum(text: &str, key: &str) -> Option<f64> {
    number(rows(text).find(|(found, _)| *found == key)?.1.next()?)
}

pub(crate) fn tcpstat(output: &Output<'_>, samples: &mut Samples<'_>) {
    let text = output.text("tcp");
    if text.is_empty() {
        return;
    }
    // The states are listed in the order of the kernel's numbers, which begin with 1.
    let states = [
        "established",
        "syn_sent",
        "syn_recv",
        "fin_wait1",
        "fin_wait2",
        "time_wait",
        "close",
        "close_wait",
        "last_ack",
        "listen",
        "closing",
    ];
    for (code, state) in (1..).zip(states) {
        samples.add(
            "tcp_connection_states",
            &[("state", state)],
            sum(text, &format!("{code:02X}")).unwrap_or(0.0),
        );
    }
    samples.add("tcp_connection_states", &[("state", "rx_queued_bytes")], sum(text, "rx"));
    samples.add("tcp_connection_states", &[("state", "tx_queued_bytes")], sum(text, "tx"));
}

pub(crate) fn udp_queues(output: &Output<'_>, samples: &mut Samples<'_>) {
    for (ip, table) in [("v4", "udp"), ("v6", "udp6")] {
        for queue in ["rx", "tx"] {
            samples.add("udp_queues", &[("ip", ip), ("queue", queue)], sum(output.text(table), queue));
        }
    }
}
