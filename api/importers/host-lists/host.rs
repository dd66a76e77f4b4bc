//! A host as any of the formats describes it.

use std::collections::{BTreeMap, BTreeSet};

use clap::ValueEnum;

use super::address::Address;
use super::error::Error;
use super::notes::Notes;
use super::secrets::{Secret, is_secret_name, is_secret_value};

/// Limit (Inventories): The number of hosts in one inventory or import, including those that the field `group` filters out.
pub(super) const HOSTS_MAX: usize = 15_000;
/// The control plane accepts a chain of at most this many jump hosts.
pub(super) const JUMPS_MAX: usize = 8;
/// Why a host with more jump hosts is left out.
pub(super) const TOO_MANY_JUMPS: &str = "its jump hosts form a loop, or there are more than 8 in a row";
/// The prefix of the labels that name the groups of a host.
pub const GROUP_LABEL: &str = "group.";
/// Limit (Inventories): The number of labels of an imported host. A host of a followed inventory may have one less. Further labels are
/// left out.
///
/// The control plane accepts no more.
pub const LABELS_MAX: usize = 64;
/// Limit (Inventories): The length of a label's name. A label with a longer name is left out.
const LABEL_KEY_BYTES_MAX: usize = 63;
/// Limit (Inventories): The length of a label's value. A label with a longer value is left out.
pub(super) const LABEL_VALUE_BYTES_MAX: usize = 255;
const SSH_PORT: u16 = 22;

/// What a file says about a host. Nothing is checked yet, and no default is filled in.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Host {
    pub name: String,
    pub hostname: String,
    pub port: Option<u16>,
    pub login: Login,
    pub cluster: Option<String>,
    /// If there are too many, the first ones are kept.
    pub labels: Vec<(String, String)>,
    pub description: Option<String>,
}

/// How to log in to a host.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Login {
    /// An SSH profile that exists already, and replaces all other fields.
    pub profile: Option<String>,
    pub user: Option<String>,
    pub key: Option<Secret>,
    pub certificate: Option<Secret>,
    pub passphrase: Option<Secret>,
    pub password: Option<Secret>,
    pub sudo_password: Option<Secret>,
    pub host_key: Option<HostKey>,
    pub legacy_algorithms: Vec<&'static str>,
    pub jump: Option<Box<Host>>,
}

/// Which host keys are trusted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub enum HostKey {
    /// Only those that were recorded with `rscaler host-keys scan` or `set`
    Strict,
    /// Also the one that a host shows at the first connection
    AcceptNew,
}

impl HostKey {
    /// Returns the policy that is closest to a value of OpenSSH's `StrictHostKeyChecking`.
    pub(super) fn of_openssh(checking: &str) -> HostKey {
        let trusts =
            ["accept-new", "no", "off", "false"].iter().any(|word| checking.eq_ignore_ascii_case(word));
        if trusts { HostKey::AcceptNew } else { HostKey::Strict }
    }
}

/// Hosts with the same route are one host under several names.
pub type Route<'a> = (&'a str, u16, &'a Login);

impl Host {
    /// Returns the host's name, unless the name is only its address or `user@address`.
    pub fn alias(&self) -> Option<&str> {
        (self.name.rsplit('@').next() != Some(self.hostname.as_str())).then_some(self.name.as_str())
    }

    /// The groups that its labels name.
    pub fn groups(&self) -> BTreeSet<&str> {
        self.labels.iter().filter_map(|(key, _)| key.strip_prefix(GROUP_LABEL)).collect()
    }

    /// Returns the first `most` labels that the control plane accepts and that do not look like secrets. Every viewer can read labels.
    pub fn safe_labels(&self, most: usize, notes: &mut Notes) -> BTreeMap<String, String> {
        let mut labels: BTreeMap<String, String> = BTreeMap::new();
        for (key, value) in &self.labels {
            let why = if key.is_empty()
                || key.len() > LABEL_KEY_BYTES_MAX
                || key.contains([' ', ',', '=', '!'])
            {
                format!(
                    "the name of a label has 1 to {LABEL_KEY_BYTES_MAX} bytes, and no blank, comma, `=` or `!`"
                )
            } else if value.len() > LABEL_VALUE_BYTES_MAX {
                format!("the value of a label has at most {LABEL_VALUE_BYTES_MAX} bytes")
            } else if !key.starts_with(GROUP_LABEL) && is_secret_name(key) || is_secret_value(value) {
                "it may be a secret, and every viewer can read labels".to_string()
            } else if labels.get(key).is_some_and(|first| first != value) {
                "a host has two values for it, and the first is kept".to_string()
            } else if labels.len() == most {
                format!("a host has at most {LABELS_MAX} labels")
            } else {
                labels.insert(key.clone(), value.clone());
                continue;
            };
            notes.leave_out(&format!("label {key}"), &why);
        }
        labels
    }

    /// Returns the host's port, or 22 if it has none.
    pub fn port_or_default(&self) -> u16 {
        self.port.unwrap_or(SSH_PORT)
    }

    /// Returns the route by which the host is reached.
    pub fn route(&self) -> Route<'_> {
        (&self.hostname, self.port_or_default(), &self.login)
    }

    /// Makes `hops` its jump hosts, the outermost first.
    pub(super) fn jump_through(&mut self, hops: Vec<Host>) {
        self.login.jump = hops.into_iter().fold(None, |outer, mut hop| {
            hop.login.jump = outer;
            Some(Box::new(hop))
        });
    }

    /// Returns whether the jump host `hop` can be this host: it names no different port, user or key, and has no jump host of its own.
    fn agrees_with(&self, hop: &Host) -> bool {
        hop.port.is_none_or(|port| port == self.port_or_default())
            && (hop.login.user.is_none() || hop.login.user == self.login.user)
            && (hop.login.key.is_none() || hop.login.key == self.login.key)
            && hop.login.jump.is_none()
    }
}

impl From<Address> for Host {
    fn from(Address { user, host, port }: Address) -> Host {
        let login = Login { user, ..Login::default() };
        Host { name: host.clone(), hostname: host, port, login, ..Host::default() }
    }
}

/// Fails if an import has too many hosts. `place` is the location of the last host that was read, for the error message.
pub(super) fn check_count(hosts: usize, place: &str) -> Result<(), Error> {
    if hosts > HOSTS_MAX {
        return Err(Error::TooManyHosts { place: place.to_string(), max: HOSTS_MAX });
    }
    Ok(())
}

/// Keeps the first of the hosts that have the same name and port.
pub(super) fn without_repeated(hosts: Vec<(String, Host)>, notes: &mut Notes) -> Vec<Host> {
    let mut places = BTreeMap::new();
    let mut kept = Vec::new();
    for (place, host) in hosts {
        let key = (host.name.to_lowercase(), host.port_or_default());
        if let Some(first) = places.get(&key) {
            notes.leave_out(&place, &format!("{} is listed already, at {first}", host.name));
        } else {
            places.insert(key, place);
            kept.push(host);
        }
    }
    kept
}

/// Replaces each jump host by the listed host with this name or address, if there is one.
pub(super) fn link_jumps(hosts: &[Host], notes: &mut Notes) -> Vec<Host> {
    let mut listed: BTreeMap<String, &Host> = BTreeMap::new();
    let by_name = hosts.iter().map(|host| (&host.name, host));
    for (name, host) in by_name.chain(hosts.iter().map(|host| (&host.hostname, host))) {
        listed.entry(name.to_lowercase()).or_insert(host);
    }
    let mut linked_hosts = Vec::new();
    for host in hosts {
        match linked(host, &listed, 0) {
            Some(host) => linked_hosts.push(host),
            None => notes.leave_out(&host.name, TOO_MANY_JUMPS),
        }
    }
    linked_hosts
}

fn linked(host: &Host, listed: &BTreeMap<String, &Host>, depth: usize) -> Option<Host> {
    if depth > JUMPS_MAX {
        return None;
    }
    let mut linked = host.clone();
    if let Some(hop) = linked.login.jump.take() {
        let named = listed.get(&hop.hostname.to_lowercase()).copied().filter(|named| named.agrees_with(&hop));
        // A jump host that is set for all hosts also applies to the jump host itself. That hop is dropped.
        if named != Some(host) {
            linked.login.jump = Some(Box::new(self::linked(named.unwrap_or(&hop), listed, depth + 1)?));
        }
    }
    Some(linked)
}
