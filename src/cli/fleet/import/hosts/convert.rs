//! Turns hosts into documents, with the clusters and SSH profiles that the hosts need. Hosts with the same login share a profile.

use std::collections::BTreeMap;

use clap::Args;
use rscaler_host_lists::{Host, HostKey, LABELS_MAX, Notes, Route, Secret, is_secret_value, local};
use rscaler_model::InvalidName;
use rscaler_types::{Cluster, Kind, Name, Node, SshProfile};
use serde_json::{Value, json};

use crate::fleet::import::documents::{DocumentError, Import, check};
use crate::values;

/// The cluster of a host if neither the file nor an option names one.
const DEFAULT_CLUSTER: &str = "imported";
/// The name of the secret that holds the key of all hosts whose key is unknown.
const DEFAULT_KEY: &str = "ssh-key";
/// The control plane accepts descriptions of at most this many bytes.
const DESCRIPTION_BYTES_MAX: usize = 4096;

/// The options of all imports of hosts.
#[derive(Args, Debug)]
pub(super) struct Options {
    /// Put all hosts into this cluster. Default: the group that the file names, or else `imported`
    #[arg(long, value_parser = values::name)]
    cluster: Option<Name>,
    /// Give all hosts this SSH profile, which exists already, and print no profiles
    #[arg(long, value_name = "NAME", value_parser = values::name, conflicts_with_all = ["user", "key", "host_key"])]
    ssh_profile: Option<Name>,
    /// The user of hosts for which the file names none
    #[arg(long)]
    pub(super) user: Option<String>,
    /// The private key of hosts for which the file names no key and no password. Default: the key that OpenSSH would use
    #[arg(long, value_name = "FILE")]
    key: Option<String>,
    /// Which host keys the profiles trust. Default: `strict`, unless the file turns `StrictHostKeyChecking` off
    #[arg(long, value_enum, value_name = "POLICY")]
    host_key: Option<HostKey>,
    /// Print only this part of the documents, if they are more than the 10,000 that one `apply` takes
    #[arg(long, value_name = "N", value_parser = values::count)]
    pub(super) part: Option<u32>,
}

/// Returns the documents for all hosts. Each document comes after those that it refers to.
pub(super) fn convert(hosts: &[Host], options: &Options, local_user: Option<&str>, notes: Notes) -> Import {
    let mut converter = Converter {
        options,
        local_user,
        default_key: local::default_key(),
        import: Import::default(),
        notes,
        known: Known::default(),
    };
    // The listed hosts get their names first, before any jump hosts that are not listed.
    for host in hosts {
        converter.known.names.insert(host, converter.import.reserve(Kind::Node, &host.name));
        converter.known.routes.entry(host.route()).or_insert(host);
    }
    for host in hosts {
        converter.node(host);
    }
    let Converter { mut import, notes, .. } = converter;
    import.left_out.extend(notes.left_out());
    import.differences.extend(notes.remarks());
    import
}

/// Why a host gets no document.
#[derive(Debug, thiserror::Error)]
enum HostError {
    #[error(transparent)]
    Document(#[from] DocumentError),
    #[error("ssh_profile: {0}")]
    ProfileName(InvalidName),
    #[error("its jump host {jump_host} has no user: list it with one, or give --user")]
    JumpHostWithoutUser { jump_host: String },
    #[error("its jump host {jump_host} was left out")]
    JumpHostLeftOut { jump_host: String },
}

struct Converter<'a> {
    options: &'a Options,
    local_user: Option<&'a str>,
    default_key: Option<&'static str>,
    import: Import,
    notes: Notes,
    known: Known<'a>,
}

/// The hosts, clusters, profiles and secrets that have already been given a name.
#[derive(Default)]
struct Known<'a> {
    names: BTreeMap<&'a Host, Name>,
    routes: BTreeMap<Route<'a>, &'a Host>,
    /// `None` for hosts that were left out.
    nodes: BTreeMap<&'a Host, Option<Name>>,
    /// The first host at each address, port and jump host.
    machines: BTreeMap<(&'a str, u16, Option<Name>), Name>,
    clusters: BTreeMap<String, Name>,
    /// The names of the SSH profiles, keyed by the profile's fields as JSON.
    profiles: BTreeMap<String, Name>,
    /// The names of the secrets. The key leaves out a secret's origin, so that equal secrets share a name.
    secrets: BTreeMap<Secret, Name>,
}

impl<'a> Converter<'a> {
    /// The name of the document for a host, or `None` if it is left out.
    fn node(&mut self, host: &'a Host) -> Option<Name> {
        if let Some(node) = self.known.nodes.get(host) {
            return node.clone();
        }
        let node = self.add_node(host).map_err(|why| self.notes.leave_out(&host.name, &why.to_string())).ok();
        self.known.nodes.insert(host, node.clone());
        node
    }

    fn add_node(&mut self, host: &'a Host) -> Result<Name, HostError> {
        // Check the host first, so that no cluster, profile or secret is created for a host that is left out.
        check::<Node>(&json!({"cluster": DEFAULT_CLUSTER, "hostname": host.hostname}))?;
        let (profile, jump) = match (&self.options.ssh_profile, &host.login.profile) {
            (Some(profile), _) => (Some(self.given_profile(host, profile.clone())), None),
            (None, Some(profile)) => {
                let profile = Name::new(&profile.to_lowercase()).map_err(HostError::ProfileName)?;
                (Some(self.given_profile(host, profile)), None)
            }
            (None, None) => {
                let jump = host.login.jump.as_deref().map(|hop| self.jump(hop)).transpose()?;
                (self.profile(host, jump.as_ref())?, jump)
            }
        };
        let name = self.known.names.remove(host).unwrap_or_else(|| {
            self.notes.remark(&host.name, "it is imported because other hosts are reached through it");
            self.import.reserve(Kind::Node, &host.name)
        });
        let fields = json!({
            "cluster": self.cluster(host), "hostname": host.hostname, "port": host.port, "ssh_profile": profile,
            "labels": self.labels(host), "description": self.description(host),
        });
        self.import.add_as::<Node>(&name, fields)?;
        self.import.report_if_renamed(Kind::Node, &host.name, &name);
        let machine = (host.hostname.as_str(), host.port_or_default(), jump);
        let first = self.known.machines.entry(machine).or_insert_with(|| name.clone());
        if *first != name {
            let text = format!("it has the address of host {first}, so a command for both runs there twice");
            self.notes.remark(name.as_str(), &text);
        }
        Ok(name)
    }

    /// The name of the document for a jump host.
    fn jump(&mut self, hop: &'a Host) -> Result<Name, HostError> {
        let hop = *self.known.routes.entry(hop.route()).or_insert(hop);
        if hop.login.profile.is_none() && self.user(hop).is_none() {
            return Err(HostError::JumpHostWithoutUser { jump_host: hop.name.clone() });
        }
        self.node(hop).ok_or_else(|| HostError::JumpHostLeftOut { jump_host: hop.name.clone() })
    }

    fn user(&self, host: &'a Host) -> Option<&'a str> {
        host.login.user.as_deref().or(self.options.user.as_deref()).or(self.local_user)
    }

    fn given_profile(&mut self, host: &Host, profile: Name) -> Name {
        let login = &host.login;
        if login.user.is_some() || login.key.is_some() || login.password.is_some() || login.jump.is_some() {
            let text =
                format!("ssh-profile {profile} replaces the user, key, password and jump host of the file");
            self.notes.remark(&host.name, &text);
        }
        profile
    }

    /// The profile for the login of a host, or `None` if its user is unknown.
    fn profile(&mut self, host: &'a Host, jump: Option<&Name>) -> Result<Option<Name>, DocumentError> {
        let login = &host.login;
        let Some(user) = self.user(host) else {
            let text = "no user is named, so there is no SSH profile and no command runs; give --user or --ssh-profile";
            self.notes.remark(&host.name, text);
            return Ok(None);
        };
        check::<SshProfile>(&json!({"user": user, "password": {"secret": "any"}}))?;
        if login.user.is_none() && self.options.user.is_none() {
            self.notes.remark(
                &host.name,
                &format!("no user is named, so your own user {user} is used; --user names another"),
            );
        }
        let key = self.key(host);
        let passphrase = key.as_ref().and(login.passphrase.as_ref());
        let certificate =
            key.as_ref().and_then(|key| login.certificate.clone().or_else(|| certificate_beside(key)));
        let fields = json!({
            "user": user,
            "legacy_algorithms": Some(&login.legacy_algorithms).filter(|names| !names.is_empty()),
            "jump": jump,
            "host_key": self.host_key(host),
            "key": key.as_ref().map(|key| self.secret(key, &format!("{user}-key"))),
            "certificate": certificate.map(|file| self.secret(&file, &format!("{user}-certificate"))),
            "passphrase": passphrase.map(|secret| self.secret(secret, &format!("{user}-passphrase"))),
            "password": login.password.as_ref().map(|secret| self.secret(secret, &format!("{user}-password"))),
            "sudo_password": login.sudo_password.as_ref().map(|secret| self.secret(secret, &format!("{user}-sudo"))),
        });
        let identity = fields.to_string();
        if let Some(name) = self.known.profiles.get(&identity) {
            return Ok(Some(name.clone()));
        }
        let wanted = jump.map_or(user.to_string(), |jump| format!("{user}-via-{jump}"));
        let name = self.import.reserve(Kind::SshProfile, &wanted);
        self.import.add_as::<SshProfile>(&name, fields)?;
        self.known.profiles.insert(identity, name.clone());
        Ok(Some(name))
    }

    fn key(&mut self, host: &Host) -> Option<Secret> {
        if host.login.key.is_some() || host.login.password.is_some() {
            return host.login.key.clone();
        }
        if let Some(path) = &self.options.key {
            return Some(Secret::File(path.clone()));
        }
        let Some(path) = self.default_key else {
            let origin = "the private key, which the file does not name".to_string();
            return Some(Secret::UnknownFile { identity: String::new(), origin });
        };
        self.notes.remark(&host.name, &format!("no key is named, so {path} is used; --key names another"));
        Some(Secret::File(path.to_string()))
    }

    fn host_key(&mut self, host: &Host) -> &'static str {
        if self.options.host_key.or(host.login.host_key) == Some(HostKey::AcceptNew) {
            return "accept-new";
        }
        self.notes.remark(
            &host.name,
            "after `apply`, check and record the host keys with `rscaler host-keys scan`",
        );
        "strict"
    }

    /// Returns the reference to a secret. If the secret is new, it also adds the command that stores it.
    fn secret(&mut self, secret: &Secret, wanted: &str) -> Value {
        let name = self.known.secrets.entry(secret.without_origin()).or_insert_with(|| {
            let file_name = match secret {
                Secret::File(path) => path.rsplit(['/', '\\']).next(),
                Secret::UnknownFile { identity, .. } if identity.is_empty() => Some(DEFAULT_KEY),
                Secret::Typed { .. } | Secret::UnknownFile { .. } => None,
            };
            let name = self.import.reserve(Kind::Secret, file_name.unwrap_or(wanted));
            self.import.commands.push(secret.command(&name));
            name
        });
        json!({"secret": name})
    }

    fn cluster(&mut self, host: &Host) -> Option<Name> {
        let wanted = self.options.cluster.as_ref().map(Name::as_str).or(host.cluster.as_deref());
        let wanted = wanted.unwrap_or(DEFAULT_CLUSTER);
        let lower = wanted.to_lowercase();
        if let Some(name) = self.known.clusters.get(&lower) {
            return Some(name.clone());
        }
        let name = self.import.add::<Cluster>(wanted, json!({}))?;
        self.known.clusters.insert(lower, name.clone());
        Some(name)
    }

    fn labels(&mut self, host: &Host) -> Option<BTreeMap<String, String>> {
        Some(host.safe_labels(LABELS_MAX, &mut self.notes)).filter(|labels| !labels.is_empty())
    }

    fn description(&mut self, host: &'a Host) -> Option<&'a str> {
        let text = host.description.as_deref()?;
        let why = if text.len() > DESCRIPTION_BYTES_MAX {
            format!("it has more than {DESCRIPTION_BYTES_MAX} bytes")
        } else if is_secret_value(text) {
            "it may contain a secret, and every viewer can read it".to_string()
        } else {
            return Some(text);
        };
        self.notes.leave_out(&format!("the description of {}", host.name), &why);
        None
    }
}

/// Returns the certificate that OpenSSH would find next to the key, based on the key's file name.
fn certificate_beside(key: &Secret) -> Option<Secret> {
    let Secret::File(key) = key else { return None };
    Some(format!("{key}-cert.pub")).filter(|path| local::path(path).is_file()).map(Secret::File)
}
