//! The cluster, the SSH profiles and the nodes that `nodes add` creates.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{IsTerminal as _, Read as _, stdin};
use std::path::{Path, PathBuf};

use rscaler_client::{Client, Error, ITEMS_MAX};
use rscaler_host_lists::address::{self, Address};
use rscaler_host_lists::local;
use rscaler_types::{ApplyOptions, Kind};
use serde_json::{Value, json};

use super::{AddArgs, DEFAULT_CLUSTER, Host};
use crate::failure::Failure;
use crate::fleet::import::documents::Import;
use crate::output::field;
use crate::{confirm, prompt};

const HOSTS_MAX: usize = 1000;
/// At most this many bytes are read from a key file. This is more than the control plane accepts, so it refuses a larger file.
const KEY_BYTES_MAX: u64 = 128 << 10;
/// How many times the plan is tried if other users take the same names meanwhile.
const TRIES_MAX: u32 = 8;

pub(super) struct Plan {
    pub(super) hosts: Vec<Host>,
    /// The documents of the new objects. Each comes after the objects that it refers to.
    documents: Vec<Value>,
    /// Used only to choose names that are not taken.
    names: Import,
    /// The existing and the new SSH profiles, by name.
    profiles: BTreeMap<String, Value>,
    /// The existing profiles that have the key of `-i`.
    with_key: BTreeSet<String>,
    /// The profile that was chosen for each user.
    chosen: BTreeMap<String, String>,
}

impl Plan {
    /// Plans and creates what is missing.
    pub(super) async fn carry_out(client: &Client, args: &AddArgs) -> Result<Plan, Failure> {
        for _ in 0..TRIES_MAX {
            let mut plan = Plan::new(client, args).await?;
            if plan.create(client).await? {
                return Ok(plan);
            }
        }
        Err(Failure::Failed("others keep creating objects with the same names: try again".into()))
    }

    async fn new(client: &Client, args: &AddArgs) -> Result<Plan, Failure> {
        let addresses = addresses(args)?;
        let mut names = Import::default();
        let mut nodes = existing(client, Kind::Node, &mut names).await?;
        let profiles = existing(client, Kind::SshProfile, &mut names).await?;
        let has_cluster =
            existing(client, Kind::Cluster, &mut names).await?.contains_key(args.cluster.as_str());
        let with_key = match &args.identity {
            Some(file) => {
                let candidates = profiles.values().filter(|profile| fits_any(profile, &addresses));
                with_key(client, candidates, &read_key(file)?).await
            }
            None => BTreeSet::new(),
        };
        let mut plan = Plan {
            hosts: Vec::new(),
            documents: Vec::new(),
            names,
            profiles,
            with_key,
            chosen: BTreeMap::new(),
        };
        for address in addresses {
            let at_address = nodes.values().find(|node| plan.is_at(node, &address, args));
            let known = at_address.or_else(|| plan.host_named(&nodes, &address, args)).cloned();
            let node = known.clone().map_or_else(|| plan.new_node(&address, args), Ok)?;
            let [name, cluster, profile] = ["name", "cluster", "ssh_profile"].map(|key| field(&node, key));
            if plan.hosts.iter().all(|host| host.name != name) {
                nodes.insert(name.clone(), node);
                plan.hosts.push(Host {
                    name,
                    cluster,
                    known: known.is_some(),
                    profile,
                    failure: Some("it was not tried".into()),
                });
            }
        }
        if !has_cluster && !plan.documents.is_empty() {
            plan.documents.insert(0, json!({"kind": Kind::Cluster.as_str(), "name": args.cluster}));
        }
        // Version 0 asks for a new object, so these documents can't replace objects that others create at the same time.
        plan.documents.iter_mut().for_each(|document| document["version"] = json!(0));
        Ok(plan)
    }

    /// Whether a known host has this address, port and jump host. The same address behind another jump host is a different machine.
    fn is_at(&self, node: &Value, address: &Address, args: &AddArgs) -> bool {
        let node_profile = self.profile_or_null(node["ssh_profile"].as_str());
        let given_profile = self.profile_or_null(args.ssh_profile.as_ref().map(|name| name.as_str()));
        node["hostname"].as_str().is_some_and(|hostname| hostname.eq_ignore_ascii_case(&address.host))
            && ssh_port(node["port"].as_u64(), node_profile)
                == ssh_port(address.port.map(u64::from), given_profile)
            && node_profile["jump"] == given_profile["jump"]
    }

    fn profile_or_null(&self, name: Option<&str>) -> &Value {
        name.and_then(|name| self.profiles.get(name)).unwrap_or(&Value::Null)
    }

    /// Finds the known host whose name was given in place of its address. If the arguments give another name, cluster, port or profile,
    /// they mean a different machine.
    fn host_named<'a>(
        &self,
        nodes: &'a BTreeMap<String, Value>,
        address: &Address,
        args: &AddArgs,
    ) -> Option<&'a Value> {
        let node = nodes.get(&address.host.to_lowercase())?;
        let [name, cluster, profile, hostname] =
            ["name", "cluster", "ssh_profile", "hostname"].map(|key| field(node, key));
        let port = node["port"].as_u64().or(self.profiles.get(&profile)?["port"].as_u64()).unwrap_or(22);
        let is_same = args.name.as_ref().is_none_or(|given| given.as_str() == name)
            && [DEFAULT_CLUSTER, cluster.as_str()].contains(&args.cluster.as_str())
            && address.port.is_none_or(|given| u64::from(given) == port)
            && args.ssh_profile.as_ref().is_none_or(|given| given.as_str() == profile);
        if !is_same {
            return None;
        }
        eprintln!("`{name}` is the known host at {hostname}. To add another machine, give it a --name.");
        Some(node)
    }

    fn new_node(&mut self, address: &Address, args: &AddArgs) -> Result<Value, Failure> {
        let profile = self.profile(address.user.as_deref(), args)?;
        if !args.fingerprints.is_empty()
            && self.profiles.get(&profile).is_some_and(|document| document["host_key"] == "accept-new")
        {
            return Err(Failure::Usage(format!(
                "ssh-profile `{profile}` trusts any new host: --fingerprint needs a strict one, or -i"
            )));
        }
        let name =
            self.names.reserve(Kind::Node, args.name.as_ref().map_or(&address.host, |name| name.as_str()));
        if let Some(taken) = args.name.as_ref().filter(|wanted| **wanted != name) {
            return Err(Failure::Failed(format!(
                "host `{taken}` exists, with another address: choose another --name"
            )));
        }
        let mut node = json!({"kind": Kind::Node.as_str(), "name": name, "cluster": args.cluster});
        (node["hostname"], node["ssh_profile"], node["port"]) =
            (json!(address.host), json!(profile), json!(address.port));
        self.documents.push(node.clone());
        Ok(node)
    }

    fn profile(&mut self, user: Option<&str>, args: &AddArgs) -> Result<String, Failure> {
        if let Some(name) = &args.ssh_profile {
            return match (self.profiles.get(name.as_str()).map(|profile| field(profile, "user")), user) {
                (None, _) => {
                    let similar =
                        crate::suggest::did_you_mean(name.as_str(), self.profiles.keys().map(String::as_str));
                    let similar = similar.map(|hint| format!("; {hint}")).unwrap_or_default();
                    Err(Failure::Failed(format!("there is no ssh-profile `{name}`{similar}")))
                }
                (Some(its), Some(user)) if its != user => {
                    Err(Failure::Usage(format!("ssh-profile `{name}` logs in as `{its}`, not as `{user}`")))
                }
                _ => Ok(name.to_string()),
            };
        }
        let user = user.ok_or_else(|| {
            Failure::Usage("say who logs in: write USER@HOST, or give --ssh-profile".into())
        })?;
        if !self.chosen.contains_key(user) {
            let name = self.profile_of(user, args)?;
            self.chosen.insert(user.to_string(), name);
        }
        Ok(self.chosen[user].clone())
    }

    fn profile_of(&mut self, user: &str, args: &AddArgs) -> Result<String, Failure> {
        let fitting = self.profiles.iter().filter(|(_, profile)| fits(profile, user));
        let fitting = fitting.filter(|(name, _)| args.identity.is_none() || self.with_key.contains(*name));
        let file = match (&args.identity, &fitting.map(|(name, _)| name.as_str()).collect::<Vec<_>>()[..]) {
            (Some(file), []) => file.clone(),
            (None, []) => own_key()?,
            (None, [only]) | (Some(_), [only, ..]) => {
                eprintln!("Logging in with ssh-profile `{only}`.");
                return Ok((*only).to_string());
            }
            (None, several) => {
                let several = several.join(", ");
                return Err(Failure::Usage(format!(
                    "`{user}` has several SSH profiles: choose with --ssh-profile among {several}"
                )));
            }
        };
        let key = read_key(&file)?;
        let name = self.names.reserve(Kind::SshProfile, user).to_string();
        self.documents
            .push(json!({"kind": Kind::SshProfile.as_str(), "name": name, "user": user, "key": key}));
        Ok(name)
    }

    /// Creates the planned objects, and asks for the passphrase of the key if it has one. Returns false if a name was taken meanwhile.
    async fn create(&mut self, client: &Client) -> Result<bool, Failure> {
        if self.documents.is_empty() {
            return Ok(true);
        }
        let mut locked: Vec<_> = self
            .documents
            .iter_mut()
            .filter(|document| document["key"].as_str().is_some_and(rscaler_types::is_encrypted_key))
            .collect();
        if !locked.is_empty() {
            let passphrase = prompt::secret_line("Passphrase of the key")?;
            if passphrase.is_empty() {
                return Err(Failure::Usage(
                    "the key is encrypted: type its passphrase, or give it on standard input".into(),
                ));
            }
            for profile in &mut locked {
                profile["passphrase"] = json!(passphrase);
            }
        }
        self.apply(client).await
    }

    async fn apply(&self, client: &Client) -> Result<bool, Failure> {
        let applied = client.apply_values(&self.documents, &ApplyOptions::default()).await;
        match applied {
            Err(error) if is_conflict(&error) => Ok(false),
            applied => applied
                .map(|_| true)
                .map_err(|error| Failure::from(error).naming(|pointer: &str| self.name_for_error(pointer))),
        }
    }

    /// Names the place of an error for the user: the hostname in the document that `pointer` leads to, or else the field.
    fn name_for_error(&self, pointer: &str) -> String {
        let document = pointer.split('/').find_map(|part| self.documents.get(part.parse::<usize>().ok()?));
        document
            .and_then(|node| node["hostname"].as_str())
            .or(pointer.rsplit('/').next())
            .unwrap_or_default()
            .to_string()
    }

    /// Deletes what was created only for hosts that have failed. Returns the new clusters and profiles that stay.
    pub(super) async fn delete_unused(&self, client: &Client) -> Result<Vec<(Kind, String)>, Failure> {
        let mut kept = Vec::new();
        for document in self.documents.iter().rev() {
            let (Some(kind), name) = (Kind::meant_by(&field(document, "kind")), field(document, "name"))
            else {
                continue;
            };
            if !self.hosts.iter().any(|host| host.failure.is_none() && uses(host, kind, &name)) {
                match client.delete(kind, &name).await {
                    // Hosts that someone else has added use this object by now, so it stays.
                    Err(error) if is_conflict(&error) && kind != Kind::Node => {}
                    deleted => deleted?,
                }
            } else if kind != Kind::Node {
                kept.insert(0, (kind, name));
            }
        }
        Ok(kept)
    }
}

fn uses(host: &Host, kind: Kind, name: &str) -> bool {
    match kind {
        Kind::Node => host.name == name,
        Kind::SshProfile => host.profile == name,
        _ => host.cluster == name,
    }
}

fn ssh_port(own: Option<u64>, profile: &Value) -> u64 {
    own.or(profile["port"].as_u64()).unwrap_or(22)
}

fn fits_any(profile: &Value, addresses: &[Address]) -> bool {
    addresses.iter().any(|address| address.user.as_deref().is_some_and(|user| fits(profile, user)))
}

fn is_conflict(error: &Error) -> bool {
    matches!(error, Error::Problem(problem) if [409, 412].contains(&problem.status))
}

/// Whether a profile logs in as this user, directly and at the usual port.
fn fits(profile: &Value, user: &str) -> bool {
    profile["user"] == user
        && profile["jump"].is_null()
        && profile["port"].as_u64().is_none_or(|port| port == 22)
}

fn read_key(file: &Path) -> Result<String, Failure> {
    let read = File::open(file).and_then(|file| rscaler_util::text::read(file.take(KEY_BYTES_MAX)));
    read.map_err(|why| Failure::Failed(format!("cannot read the key {}: {why}", file.display())))
}

/// Returns those of the profiles that check host keys strictly and hold this private key. The API never shows keys, so a dry run is used to
/// see whether setting the key would change the profile.
async fn with_key(client: &Client, profiles: impl Iterator<Item = &Value>, key: &str) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    let options = ApplyOptions { dry_run: true, ..ApplyOptions::default() };
    for mut profile in profiles.filter(|profile| profile["host_key"] == "strict").cloned() {
        (profile["kind"], profile["key"]) = (json!(Kind::SshProfile.as_str()), json!(key));
        let changes =
            client.apply_values(&[profile], &options).await.into_iter().flat_map(|answer| answer.changes);
        found.extend(changes.filter(|change| change.effect == "unchanged").map(|change| change.name));
    }
    found
}

fn addresses(args: &AddArgs) -> Result<Vec<Address>, Failure> {
    let mut all = Vec::new();
    for (position, text) in (1..).zip(&args.hosts) {
        // The error names the host by its position, because its text may contain a password.
        let invalid_host = |why| Failure::Usage(format!("host {position}: {why}"));
        let address = address::parse(text).map_err(invalid_host)?;
        let hosts = address::expand(&address.host).map_err(invalid_host)?;
        all.extend(hosts.into_iter().map(|host| Address { host, ..address.clone() }));
        if all.len() > HOSTS_MAX {
            return Err(Failure::Usage(
                "at most 1,000 hosts at once: `rscaler import hosts` takes more".into(),
            ));
        }
    }
    if args.name.is_some() && all.len() > 1 {
        return Err(Failure::Usage("--name is for a single host".into()));
    }
    Ok(all)
}

/// Returns the objects of a kind by name, and reserves their names in `names`.
async fn existing(
    client: &Client,
    kind: Kind,
    names: &mut Import,
) -> Result<BTreeMap<String, Value>, Failure> {
    let all: Vec<Value> = client.list(kind, None, ITEMS_MAX).await?;
    Ok(all
        .into_iter()
        .map(|object| (names.reserve(kind, &field(&object, "name")).to_string(), object))
        .collect())
}

/// Asks whether to store the user's default SSH key. A personal key gives access to more than these hosts, so `--yes` does not skip the
/// question.
fn own_key() -> Result<PathBuf, Failure> {
    let key = match local::default_key() {
        Some(key) if stdin().is_terminal() => key,
        _ => return Err(Failure::Usage("name the private key with -i FILE".into())),
    };
    confirm(false, &format!("Store your key {key} in the control plane, encrypted"))
        .map_err(|failure| failure.and(": name another key with -i FILE"))?;
    Ok(local::path(key))
}
