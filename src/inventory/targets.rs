//! Determines how to reach a node.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use rscaler_handle::Handle;
use rscaler_model::secrets::Keyring;
use rscaler_model::{
    Action, Credential, HostKeyPolicy, Kind, Name, Needs, Node, PeerId, Spec, SshProfile, Task, Value,
};
use rscaler_state::State;

use super::Reach;
use super::values::{self, Found, ValueError};
use rscaler_gateway::{Address, NotFound};
use rscaler_ssh::{Auth, Endpoint, Secret};

/// The maximum number of jump hosts in a row.
const JUMPS_MAX: usize = 8;
/// The maximum number of cached endpoints. If there are more, the cache is emptied.
const CACHED_MAX: usize = 50_000;

/// Why there is no endpoint for a node.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TargetError {
    /// There is no such node.
    #[error("there is no host `{0}`")]
    NoNode(Name),
    /// The node has no SSH profile.
    #[error("host `{0}` has no ssh-profile, so it can't be reached over SSH")]
    NoProfile(Name),
    /// The profile that an action names is gone.
    #[error("the action logs in with ssh-profile `{0}`, which was deleted")]
    NoLogin(Name),
    /// There are too many jump hosts.
    #[error("host `{0}` has more than {JUMPS_MAX} jump hosts in a row, or they form a circle")]
    Jumps(Name),
    /// A value that the profile refers to is missing or can't be read.
    #[error("ssh-profile `{profile}`: {error}")]
    Value {
        /// The SSH profile.
        profile: Name,
        /// Why the value can't be read.
        error: ValueError,
    },
}

/// Determines the endpoints of nodes from the current state. An endpoint is cached until one of the objects from which it
/// was built changes.
pub struct Targets {
    handle: Handle,
    /// The profile whose user logs in, in place of each node's own.
    login: Option<Name>,
    made: Mutex<HashMap<Name, (Origin, Arc<Endpoint>)>>,
}

/// The versions of all objects from which an endpoint was built, in order: (uid, version).
type Origin = Vec<(u64, u64)>;

/// A server on the path to a node: the node itself or a jump host.
struct Hop<'a> {
    host: &'a str,
    port: u16,
    /// The name of the SSH profile in `login`.
    name: Name,
    /// The SSH profile whose user logs in.
    login: &'a SshProfile,
    /// The host's own profile, which gives the default port, the jump host and the policy for host keys.
    profile: &'a SshProfile,
}

/// The parts of a hop, as found while the state was locked.
struct Parts {
    host: String,
    port: u16,
    user: String,
    profile: Name,
    key: Option<Found>,
    passphrase: Option<Found>,
    password: Option<Found>,
    certificate: Option<Found>,
    policy: rscaler_ssh::HostKeyPolicy,
    host_authorities: Vec<String>,
    legacy_algorithms: Vec<String>,
}

impl Targets {
    /// Creates a `Targets` that reads the state of `handle`.
    pub fn new(handle: Handle) -> Targets {
        Targets { handle, login: None, made: Mutex::default() }
    }

    /// Returns the targets for the tasks of an action. If the action names an SSH profile, they log in with that profile.
    pub fn for_action(self: &Arc<Self>, action: &Action) -> Arc<Targets> {
        match &action.ssh_profile {
            None => Arc::clone(self),
            Some(login) => {
                Arc::new(Targets { login: Some(login.clone()), ..Targets::new(self.handle.clone()) })
            }
        }
    }

    /// The name under which the pool keeps the connection to a node. Work of two users must never share one.
    pub fn slot(&self, node: &Name) -> String {
        self.login.as_ref().map_or_else(|| node.to_string(), |login| format!("{node}/{login}"))
    }

    /// The profile whose user logs in at a node.
    pub fn login_at<'s>(&self, state: &'s State, node: &Name) -> Option<&'s SshProfile> {
        login_of(state, node, state.node(node)?, self.login.as_ref()).ok().map(|(_, profile)| profile)
    }

    /// The current endpoint of `node`.
    ///
    /// # Errors
    /// [`TargetError`].
    pub fn endpoint(&self, node: &Name) -> Result<Arc<Endpoint>, TargetError> {
        enum CacheLookup {
            Hit(Arc<Endpoint>),
            Miss(Origin, Vec<Parts>),
        }
        let lookup = self.handle.read(|state| {
            let known = state.node(node).ok_or_else(|| TargetError::NoNode(node.clone()))?;
            let hops = hops_to(state, node, known, self.login.as_ref())?;
            let origin = origin(state, &hops);
            if let Some((from, endpoint)) = self.made.lock().get(node)
                && *from == origin
            {
                return Ok(CacheLookup::Hit(Arc::clone(endpoint)));
            }
            let parts = hops.iter().map(|(_, hop)| parts(state, hop)).collect::<Result<_, _>>()?;
            Ok(CacheLookup::Miss(origin, parts))
        })?;
        let (origin, parts) = match lookup {
            CacheLookup::Hit(endpoint) => return Ok(endpoint),
            CacheLookup::Miss(origin, parts) => (origin, parts),
        };
        let endpoint = open_all(node, parts, &self.handle.keyring())?;
        // An endpoint with another login is not cached: `origin` omits the host's own profile, so a change of that would go unnoticed.
        if self.login.is_some() {
            return Ok(endpoint);
        }
        let mut made = self.made.lock();
        if made.len() >= CACHED_MAX {
            made.clear();
        }
        made.insert(node.clone(), (origin, Arc::clone(&endpoint)));
        Ok(endpoint)
    }

    /// The current endpoint of the node with this name, or a text that says why there is none.
    ///
    /// # Errors
    /// There is no such node, or it can't be reached over SSH.
    pub fn endpoint_of(&self, node: &str) -> Result<Arc<Endpoint>, String> {
        let name = Name::new(node).map_err(|_| format!("there is no host `{node}`"))?;
        if let Some(why) = self.unsuited(&name) {
            return Err(why);
        }
        self.endpoint(&name).map_err(|error| error.to_string())
    }

    /// The name of the node that the script of `task` means by `address`.
    ///
    /// # Errors
    /// Like [`Reach::find`].
    pub fn find(&self, task: &Task, address: &Address) -> Result<String, NotFound> {
        self.handle.read(|state| Reach::of(state, task).find(state, address)).map(|name| name.to_string())
    }

    /// Some nodes can only be reached from peers with certain labels. If this peer lacks them, returns what to do instead.
    pub fn unsuited(&self, node: &Name) -> Option<String> {
        self.handle.read(|state| {
            let labels = &state.node(node)?.peer_labels;
            if labels.is_empty() || has_labels(state, self.handle.local(), labels) {
                return None;
            }
            let others =
                state.sessions().map(|(peer, _)| peer).filter(|peer| has_labels(state, *peer, labels));
            let others: Vec<_> = others.filter_map(|peer| Some(state.peer(peer)?.name.clone())).collect();
            let others = if others.is_empty() { "none is running".to_owned() } else { others.join(", ") };
            let labels = labels.iter().cloned().collect::<Vec<_>>().join(", ");
            Some(format!("{node} can only be reached through a peer with {labels} ({others})"))
        })
    }

    /// The endpoint that `node` would have with this `document`, and its sudo password.
    ///
    /// # Errors
    /// [`TargetError`].
    pub(super) fn draft(
        &self,
        node: &Name,
        document: &Node,
    ) -> Result<(Arc<Endpoint>, Option<Secret>), TargetError> {
        let parts = self.handle.read(|state| {
            hops_to(state, node, document, None)?
                .iter()
                .map(|(_, hop)| parts(state, hop))
                .collect::<Result<_, _>>()
        })?;
        let endpoint = open_all(node, parts, &self.handle.keyring())?;
        Ok((endpoint, self.sudo_password_of(|state| profile_of(state, node, document))?))
    }

    /// The password for sudo on `node`, if there is one.
    ///
    /// # Errors
    /// [`TargetError`].
    pub fn sudo_password(&self, node: &Name) -> Result<Option<Secret>, TargetError> {
        self.sudo_password_of(|state| {
            let known = state.node(node).ok_or_else(|| TargetError::NoNode(node.clone()))?;
            login_of(state, node, known, self.login.as_ref())
        })
    }

    fn sudo_password_of(
        &self,
        profile: impl for<'s> FnOnce(&'s State) -> Result<(Name, &'s SshProfile), TargetError>,
    ) -> Result<Option<Secret>, TargetError> {
        let found = self.handle.read(|state| {
            let (name, profile) = profile(state)?;
            match &profile.sudo_password {
                None => Ok(None),
                Some(password) => {
                    find(state, &name, "sudo_password", password).map(|found| Some((name, found)))
                }
            }
        })?;
        match found {
            None => Ok(None),
            Some((profile, found)) => open(found, &self.handle.keyring(), &profile).map(Some),
        }
    }
}

/// Whether the peer has a session, and all of these labels.
fn has_labels(state: &State, peer: PeerId, labels: &Needs) -> bool {
    state.session(peer).is_some_and(|session| session.capabilities.count(labels) == labels.len())
}

fn profile_of<'s>(
    state: &'s State,
    node: &Name,
    document: &Node,
) -> Result<(Name, &'s SshProfile), TargetError> {
    let name = document.ssh_profile.as_ref().ok_or_else(|| TargetError::NoProfile(node.clone()))?;
    let profile = state.ssh_profile(name).ok_or_else(|| TargetError::NoProfile(node.clone()))?;
    Ok((name.clone(), profile))
}

fn login_of<'s>(
    state: &'s State,
    node: &Name,
    document: &Node,
    login: Option<&Name>,
) -> Result<(Name, &'s SshProfile), TargetError> {
    let Some(login) = login else { return profile_of(state, node, document) };
    Ok((login.clone(), state.ssh_profile(login).ok_or_else(|| TargetError::NoLogin(login.clone()))?))
}

/// The path to the host: first the host itself, then its jump hosts. `login` applies only to the host itself.
fn hops_to<'a>(
    state: &'a State,
    node: &Name,
    document: &'a Node,
    mut login: Option<&Name>,
) -> Result<Vec<(Name, Hop<'a>)>, TargetError> {
    let mut hops = Vec::new();
    let mut next = Some((node.clone(), document));
    while let Some((name, document)) = next {
        if hops.len() > JUMPS_MAX {
            return Err(TargetError::Jumps(node.clone()));
        }
        let (_, profile) = profile_of(state, &name, document)?;
        let (login_name, login) = login_of(state, &name, document, login.take())?;
        let port = document.port.unwrap_or(profile.port);
        next = match &profile.jump {
            Some(jump) => {
                Some((jump.clone(), state.node(jump).ok_or_else(|| TargetError::NoNode(jump.clone()))?))
            }
            None => None,
        };
        hops.push((name, Hop { host: &document.hostname, port, name: login_name, login, profile }));
    }
    Ok(hops)
}

fn origin(state: &State, hops: &[(Name, Hop<'_>)]) -> Origin {
    let objects = hops.iter().flat_map(|(node, hop)| {
        let SshProfile { key, passphrase, password, options, .. } = hop.login;
        let certificate = match &options.certificate {
            Some(Value::Secret(name)) => Some((Kind::Secret, name)),
            Some(Value::File(name)) => Some((Kind::File, name)),
            Some(Value::Inline(_)) | None => None,
        };
        let credentials = [key, passphrase, password].into_iter().flatten();
        [(Kind::Node, node), (Kind::SshProfile, &hop.name)]
            .into_iter()
            .chain(credentials.filter_map(values::referred))
            .chain(certificate)
    });
    values::origin(state, objects)
}

fn find(state: &State, profile: &Name, field: &str, credential: &Credential) -> Result<Found, TargetError> {
    let path = Spec::credential_path(Kind::SshProfile, profile, field);
    values::find_credential(state, path, credential)
        .map_err(|error| TargetError::Value { profile: profile.clone(), error })
}

fn open(found: Found, keyring: &Keyring, profile: &Name) -> Result<Secret, TargetError> {
    let text = found.text(keyring).map_err(|error| TargetError::Value { profile: profile.clone(), error })?;
    Ok(Secret::new(text))
}

fn parts(state: &State, hop: &Hop<'_>) -> Result<Parts, TargetError> {
    let Hop { login, profile, .. } = hop;
    let certificate = login.options.certificate.as_ref().map(|value| values::find(state, value)).transpose();
    Ok(Parts {
        host: hop.host.to_string(),
        port: hop.port,
        user: login.user.clone(),
        profile: hop.name.clone(),
        key: find_optional(state, &hop.name, "key", login.key.as_ref())?,
        passphrase: find_optional(state, &hop.name, "passphrase", login.passphrase.as_ref())?,
        password: find_optional(state, &hop.name, "password", login.password.as_ref())?,
        certificate: certificate.map_err(|error| TargetError::Value { profile: hop.name.clone(), error })?,
        host_authorities: profile.options.host_authorities.clone(),
        legacy_algorithms: profile.options.legacy_algorithms.clone(),
        policy: match &profile.host_key {
            HostKeyPolicy::Strict => rscaler_ssh::HostKeyPolicy::Strict,
            HostKeyPolicy::AcceptNew => rscaler_ssh::HostKeyPolicy::AcceptNew,
            HostKeyPolicy::Pinned(keys) => rscaler_ssh::HostKeyPolicy::Pinned(keys.clone()),
        },
    })
}

fn find_optional(
    state: &State,
    profile: &Name,
    field: &str,
    credential: Option<&Credential>,
) -> Result<Option<Found>, TargetError> {
    credential.map(|credential| find(state, profile, field, credential)).transpose()
}

/// Builds the node's endpoint. `parts` has the node first, then its jump hosts.
fn open_all(node: &Name, parts: Vec<Parts>, keyring: &Keyring) -> Result<Arc<Endpoint>, TargetError> {
    let mut jump = None;
    for part in parts.into_iter().rev() {
        jump = Some(Arc::new(part.open(keyring, jump)?));
    }
    jump.ok_or_else(|| TargetError::NoProfile(node.clone()))
}

impl Parts {
    fn open(self, keyring: &Keyring, jump: Option<Arc<Endpoint>>) -> Result<Endpoint, TargetError> {
        let profile = self.profile;
        let open_optional =
            |found: Option<Found>| found.map(|found| open(found, keyring, &profile)).transpose();
        // Editors end a password file with a newline, which is not part of the password. A private key needs its last newline.
        let auth = Auth {
            key_pem: open_optional(self.key)?,
            passphrase: open_optional(self.passphrase)?.map(without_final_newlines),
            password: open_optional(self.password)?.map(without_final_newlines),
            certificate: open_optional(self.certificate)?.map(|text| text.expose().to_owned()),
        };
        Ok(Endpoint {
            host: self.host,
            port: self.port,
            user: self.user,
            auth,
            host_key: self.policy,
            host_authorities: self.host_authorities,
            legacy_algorithms: self.legacy_algorithms,
            jump,
        })
    }
}

fn without_final_newlines(secret: Secret) -> Secret {
    Secret::new(secret.expose().trim_end_matches(['\r', '\n']))
}

#[cfg(test)]
#[path = "targets_test.rs"]
mod tests;
