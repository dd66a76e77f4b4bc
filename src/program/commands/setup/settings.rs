//! Decides the name and the addresses of an installed peer, and adds them to its settings file. Settings that are already in the file are
//! not changed.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, ToSocketAddrs, UdpSocket};

use rscaler_cli::failure::Failure;

const API_PORT: u16 = 7700;
pub(super) const PEER_PORT: u16 = 7701;
const DATA_DIR: &str = "/var/lib/rscaler";

type Settings = Vec<(&'static str, String)>;

/// Returns the text of the settings with the missing ones appended. `find_address` is called if neither the text nor `address` gives an
/// address.
pub(super) fn complete(
    text: &str,
    name: Option<&str>,
    address: Option<&str>,
    find_address: impl FnOnce() -> Result<IpAddr, Failure>,
) -> Result<String, Failure> {
    let present: Option<BTreeMap<String, serde_norway::Value>> = serde_norway::from_str(text)
        .map_err(|error| Failure::Usage(format!("the settings must be a mapping: {error}")))?;
    let present = present.unwrap_or_default();
    let mut wanted: Settings = name.map(|name| ("name", name.to_string())).into_iter().collect();
    wanted.extend(address.map(addresses).transpose()?.unwrap_or_default());
    for (key, value) in &wanted {
        if present.get(*key).is_some_and(|present| present.as_str() != Some(value)) {
            return Err(Failure::Usage(format!(
                "the settings have another `{key}` than {value}: change it there, or leave out the option"
            )));
        }
    }
    if address.is_none() && !(present.contains_key("api") && present.contains_key("peer")) {
        wanted.extend(listening_on(find_address()?));
    }
    wanted.push(("data_dir", DATA_DIR.to_string()));
    let mut text = text.to_string();
    for (key, value) in wanted.into_iter().filter(|(key, _)| !present.contains_key(*key)) {
        if !text.is_empty() && !text.ends_with('\n') {
            text.push('\n');
        }
        text += &serde_norway::to_string(&BTreeMap::from([(key, value)])).map_err(anyhow::Error::from)?;
        if serde_norway::from_str::<serde_norway::Value>(&text).is_err() {
            return Err(Failure::Usage(format!(
                "`{key}` can't be added to the settings: write them without braces, as one `name: value` on each line"
            )));
        }
    }
    Ok(text)
}

/// The settings for `--address`.
fn addresses(address: &str) -> Result<Settings, Failure> {
    if let Ok(ip) = address.trim_matches(['[', ']']).parse::<IpAddr>() {
        if ip.is_unspecified() || UdpSocket::bind((ip, 0)).is_err() {
            return Err(Failure::Usage(format!(
                "{ip} is not an address of this machine: `ip address` lists them. Behind NAT, give a host name, or write `api`, \
                 `peer` and `peer_advertise` into the settings"
            )));
        }
        return Ok(listening_on(ip));
    }
    let found: Vec<SocketAddr> = (address, 0).to_socket_addrs().map(Iterator::collect).map_err(|error| {
        Failure::Usage(format!(
            "--address takes an IP address or a host name, without a port: `{address}`: {error}"
        ))
    })?;
    // On the machine itself, its host name often resolves to a loopback address. So the peer listens on all addresses.
    let everywhere = if found.iter().any(SocketAddr::is_ipv4) {
        Ipv4Addr::UNSPECIFIED.into()
    } else {
        IpAddr::from([0u16; 8])
    };
    Ok([listening_on(everywhere), vec![("peer_advertise", format!("{address}:{PEER_PORT}"))]].concat())
}

fn listening_on(ip: IpAddr) -> Settings {
    vec![
        ("api", SocketAddr::new(ip, API_PORT).to_string()),
        ("peer", SocketAddr::new(ip, PEER_PORT).to_string()),
    ]
}

/// The address from which this machine reaches `target`. No packet is sent.
pub(super) fn address_towards(target: impl ToSocketAddrs) -> std::io::Result<IpAddr> {
    let tried = target.to_socket_addrs()?.map(source_address).reduce(Result::or);
    tried.unwrap_or_else(|| Err(std::io::Error::other("it has no address")))
}

/// Asks the kernel from which address it would send to `target`. No packet is sent.
fn source_address(target: SocketAddr) -> std::io::Result<IpAddr> {
    let socket = UdpSocket::bind(if target.is_ipv4() { "0.0.0.0:0" } else { "[::]:0" })?;
    socket.connect(target)?;
    Ok(socket.local_addr()?.ip())
}

/// The address of this machine on its default route.
pub(super) fn default_address() -> Result<IpAddr, Failure> {
    let routes = std::fs::read_to_string("/proc/net/route").unwrap_or_default();
    default_gateway(&routes).and_then(|gateway| address_towards((gateway, PEER_PORT)).ok()).ok_or_else(|| {
        Failure::Usage(
            "this machine has no default gateway, so its address is not clear: give --address".to_string(),
        )
    })
}

/// The gateway of the default route with the lowest metric, in the text of `/proc/net/route`.
fn default_gateway(routes: &str) -> Option<Ipv4Addr> {
    routes.lines().filter_map(default_route).min().map(|(_, gateway)| gateway)
}

/// The metric and the gateway in a line of `/proc/net/route`, if it is a default route with a gateway.
fn default_route(line: &str) -> Option<(u32, Ipv4Addr)> {
    let columns: Vec<_> = line.split_whitespace().collect();
    let [_, "00000000", gateway, _, _, _, metric, "00000000", ..] = columns[..] else { return None };
    let gateway = u32::from_str_radix(gateway, 16).ok().filter(|gateway| *gateway != 0)?;
    Some((metric.parse().ok()?, Ipv4Addr::from(gateway.to_ne_bytes())))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn the_default_route_with_the_lowest_metric_counts() {
        let hex = |ip: [u8; 4]| format!("{:08X}", u32::from_ne_bytes(ip));
        let routes = format!(
            "Iface Destination Gateway Flags RefCnt Use Metric Mask MTU Window IRTT\n\
             wlan0 00000000 {} 0003 0 0 600 00000000 0 0 0\n\
             eth0 00000000 {} 0003 0 0 100 00000000 0 0 0\n\
             docker0 000011AC 00000000 0001 0 0 0 0000FFFF 0 0 0\n",
            hex([10, 0, 0, 1]),
            hex([192, 168, 1, 1])
        );
        assert_eq!(default_gateway(&routes), Some(Ipv4Addr::new(192, 168, 1, 1)));
        assert_eq!(default_gateway(routes.lines().last().unwrap()), None);
    }

    #[test]
    fn only_what_the_file_lacks_is_added() {
        let completed = |text, address| complete(text, None, address, || Ok([10, 0, 0, 1].into())).unwrap();
        assert_eq!(
            completed("# mine\napi: 10.0.0.1:443", None),
            "# mine\napi: 10.0.0.1:443\npeer: 10.0.0.1:7701\ndata_dir: /var/lib/rscaler\n"
        );
        assert_eq!(
            completed("data_dir: /srv\n", Some("localhost")),
            "data_dir: /srv\napi: 0.0.0.0:7700\npeer: 0.0.0.0:7701\npeer_advertise: localhost:7701\n"
        );
        let refused = complete("{data_dir: /srv}", None, None, || Ok([10, 0, 0, 1].into())).unwrap_err();
        assert!(refused.message().unwrap().contains("without braces"));
    }
}
