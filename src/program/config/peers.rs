//! The setting `peers`: the addresses of all peers, and which of them this one is.

use std::net::{IpAddr, SocketAddr, ToSocketAddrs, UdpSocket};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use rscaler_replication::peer::declared::Declaration;
use rscaler_ssh::Secret;

use super::error::InvalidValue;
use super::read::host_port;

/// A control plane can have at most this many peers.
pub(super) const PEERS_MAX: usize = 32;
/// Where the package and the image keep the data.
const SYSTEM_DIR: &str = "/var/lib/rscaler";

/// The declared peers.
#[derive(Clone, Debug)]
pub(crate) struct Peers {
    /// `host:port` of each, in lower case.
    pub addrs: Vec<String>,
    /// The one of `addrs` that is this peer.
    pub own: String,
    /// Absent if its file can't be read by a command that needs no secret, such as `doctor`.
    pub secret: Option<Secret>,
}

/// The settings by which this peer finds its own entry in `peers`.
pub(super) struct OwnSettings<'a> {
    pub(super) listen: Option<&'a str>,
    pub(super) advertise: Option<&'a str>,
    /// The setting `name`, or else the machine's host name.
    pub(super) name: &'a str,
}

impl Peers {
    pub(crate) fn declaration(&self) -> Option<Declaration> {
        Some(Declaration::new(&self.addrs, &self.own, self.secret.as_ref()?.expose()))
    }

    /// Returns the default of the setting `peer`. It never listens on the address that a host name resolves to, because Debian gives a
    /// machine's own name a loopback address, and a container's name may have no address yet.
    pub(super) fn listen(&self) -> String {
        let (host, port) = split(&self.own);
        if host == "localhost" || self.own.parse::<SocketAddr>().is_ok() {
            return self.own.clone();
        }
        format!("0.0.0.0:{port}")
    }

    /// Returns the default of the setting `name`: the shortest form of the address that is unique among the peers. The host name is not
    /// used, because a container's may change at each start.
    pub(super) fn name(&self) -> String {
        let forms: [fn(&str) -> &str; 2] = [short_host, |addr| split(addr).0];
        let name = forms
            .into_iter()
            .find(|form| self.is_unique(*form))
            .map_or(self.own.as_str(), |form| form(&self.own));
        let words = name.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
        words.collect::<Vec<_>>().join("-").chars().take(63).collect()
    }

    /// Whether this peer's address differs from all others when `form` has shortened them.
    fn is_unique(&self, form: fn(&str) -> &str) -> bool {
        self.addrs.iter().filter(|addr| form(addr) == form(&self.own)).count() == 1
    }
}

/// The default of `data_dir`. It must not depend on the working directory, or a start from elsewhere would count as a lost disk.
pub(super) fn default_data_dir() -> Option<PathBuf> {
    let owner = Path::new(SYSTEM_DIR).metadata().ok().map(|dir| dir.uid());
    data_dir_of(rustix::process::geteuid().as_raw(), owner, std::env::home_dir())
}

fn data_dir_of(user: u32, owner_of_system_dir: Option<u32>, home: Option<PathBuf>) -> Option<PathBuf> {
    if user == 0 || owner_of_system_dir == Some(user) {
        return Some(PathBuf::from(SYSTEM_DIR));
    }
    Some(home.filter(|home| home.is_absolute())?.join(".local/state/rscaler/peer"))
}

/// Parses addresses with commas between them.
pub(super) fn list(text: &str) -> Result<Vec<String>, InvalidValue> {
    let mut addrs = Vec::new();
    for item in text.split(',') {
        let addr = host_port(item.trim())?.to_lowercase();
        let (host, port) = split(&addr);
        if ip_of(host).is_some_and(|ip| ip.is_unspecified()) || port.parse::<u16>() == Ok(0) {
            return Err(InvalidValue::WildcardPeer(addr));
        }
        if addrs.contains(&addr) {
            return Err(InvalidValue::DuplicatePeer(addr));
        }
        addrs.push(addr);
    }
    if addrs.len() > PEERS_MAX {
        return Err(InvalidValue::TooManyPeers);
    }
    Ok(addrs)
}

/// Finds this peer among `addrs`. DNS is asked last, because it may not know the names yet.
pub(super) fn own_address(addrs: &[String], own: &OwnSettings<'_>) -> Result<String, InvalidValue> {
    if let Some(advertise) = own.advertise {
        return find_listed(addrs, advertise)
            .ok_or_else(|| InvalidValue::AdvertisedAddressNotListed(advertise.to_string()));
    }
    if let Some(addr) = own.listen.and_then(|listen| find_listed(addrs, listen)) {
        return Ok(addr);
    }
    let has_port = |addr: &&str| own.listen.is_none_or(|listen| split(listen).1 == split(addr).1);
    let candidates: Vec<&str> = addrs.iter().map(String::as_str).filter(has_port).collect();
    let is_named = |addr: &&str| [split(addr).0, short_host(addr)].contains(&own.name);
    let mut found: Vec<&str> = candidates.iter().copied().filter(is_named).collect();
    if found.is_empty() {
        let listen_ip =
            own.listen.and_then(|listen| ip_of(split(listen).0)).filter(|ip| !ip.is_unspecified());
        found = candidates.into_iter().filter(|addr| resolves_to_this_machine(addr, listen_ip)).collect();
    }
    match found.as_slice() {
        [one] => Ok(one.to_string()),
        [] => Err(InvalidValue::OwnAddressNotListed),
        many => Err(InvalidValue::OwnAddressAmbiguous(many.iter().map(ToString::to_string).collect())),
    }
}

fn find_listed(addrs: &[String], wanted: &str) -> Option<String> {
    addrs.iter().find(|addr| addr.eq_ignore_ascii_case(wanted)).cloned()
}

/// Whether `addr` resolves to `listen_ip` or, without that, to any address of this machine.
fn resolves_to_this_machine(addr: &str, listen_ip: Option<IpAddr>) -> bool {
    let mut ips = addr.to_socket_addrs().into_iter().flatten().map(|addr| addr.ip());
    ips.any(|ip| listen_ip.map_or_else(|| UdpSocket::bind((ip, 0)).is_ok(), |own| own == ip))
}

/// The host and the port.
fn split(addr: &str) -> (&str, &str) {
    addr.rsplit_once(':').unwrap_or((addr, ""))
}

fn ip_of(host: &str) -> Option<IpAddr> {
    host.trim_matches(['[', ']']).parse().ok()
}

/// The host without its domain. An IP address stays whole.
fn short_host(addr: &str) -> &str {
    let host = split(addr).0;
    if ip_of(host).is_some() { host } else { host.split('.').next().unwrap_or(host) }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    /// The own address, the default of `peer` and that of `name`.
    fn read(
        text: &str,
        listen: Option<&str>,
        advertise: Option<&str>,
        name: &str,
    ) -> Result<String, InvalidValue> {
        let addrs = list(text)?;
        let own = own_address(&addrs, &OwnSettings { listen, advertise, name })?;
        let peers = Peers { addrs, own, secret: None };
        Ok(format!("{} {} {}", peers.own, peers.listen(), peers.name()))
    }

    #[test]
    fn a_peer_finds_itself_in_the_list() {
        let table = [
            ("a:1, B:2", None, None, "b", "b:2 0.0.0.0:2 b"),
            ("r-0.r.ns.svc:1,r-1.r.ns.svc:1", Some("0.0.0.0:1"), None, "r-1", "r-1.r.ns.svc:1 0.0.0.0:1 r-1"),
            ("p.eu:1,p.us:1", None, None, "p.us", "p.us:1 0.0.0.0:1 p-us"),
            ("a:1,b:1", Some("0.0.0.0:9"), Some("a:1"), "b", "a:1 0.0.0.0:1 a"),
            ("127.0.0.1:1,127.0.0.2:1", Some("127.0.0.2:1"), None, "x", "127.0.0.2:1 127.0.0.2:1 127-0-0-2"),
            ("127.0.0.1:1,127.0.0.1:2", Some("0.0.0.0:2"), None, "x", "127.0.0.1:2 127.0.0.1:2 127-0-0-1-2"),
            ("localhost:1,127.0.0.2:1", Some("127.0.0.1:1"), None, "x", "localhost:1 localhost:1 localhost"),
        ];
        for (text, listen, advertise, name, expected) in table {
            assert_eq!(read(text, listen, advertise, name).unwrap(), expected, "{text}");
        }
    }

    #[test]
    fn only_root_and_the_owner_keep_their_data_in_the_directory_of_the_package() {
        let dir = |user, owner, home: &str| data_dir_of(user, owner, Some(home.into()));
        assert_eq!(
            [dir(0, None, "/root"), dir(7, Some(7), "/")],
            [Some(SYSTEM_DIR.into()), Some(SYSTEM_DIR.into())]
        );
        assert_eq!(dir(1000, Some(7), "/home/ada"), Some("/home/ada/.local/state/rscaler/peer".into()));
        assert_eq!(dir(1000, None, "."), None);
    }

    #[test]
    fn an_invalid_or_ambiguous_list_of_peers_is_refused() {
        let table = [
            ("a:1,A:1", None, None, "`a:1` is listed twice"),
            ("a:1,b", None, None, "`b` is not host:port"),
            ("a:1,0.0.0.0:1", None, None, "other peers can't connect to `0.0.0.0:1`"),
            ("a:1,b:0", None, None, "other peers can't connect to `b:0`"),
            ("a:1,b:1", None, Some("c:1"), "it must have this peer's `peer_advertise`"),
            ("127.0.0.1:1,127.0.0.2:1", None, None, "127.0.0.1:1, 127.0.0.2:1 all lead to this machine"),
            ("127.0.0.1:1,127.0.0.2:1", Some("127.0.0.3:1"), None, "none of these addresses"),
        ];
        for (text, listen, advertise, expected) in table {
            let message = read(text, listen, advertise, "x").unwrap_err().to_string();
            assert!(message.starts_with(expected), "{text}: {message}");
        }
    }
}
