//! Determines how to reach a node's JVMs.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use rscaler_handle::Handle;
use rscaler_model::secrets::Keyring;
use rscaler_model::{
    Capabilities, Credential, JvmProfile, JvmTransport, Kind, Name, Needs, Node, ServiceUrl, Spec, Value,
};
use rscaler_state::State;

use super::values::{self, Found, ValueError};
use super::{TargetError, Targets};
use rscaler_jvm::{Address, Agent, Fault, FaultKind, Route, SshHost, TrustStoreError, TrustStores};
use rscaler_ssh::{Endpoint, Secret};

/// The maximum number of cached addresses. If there are more, the cache is emptied.
const CACHED_MAX: usize = 50_000;
/// The name of the JDK's agent in its RMI registry.
const AGENT: &str = "jmxrmi";
/// The default address of a JVM that is reached over SSH. It is the loopback, because the forwarded connection starts on the host.
const LOOPBACK: &str = "127.0.0.1";

/// Why there is no address for a JVM.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum JvmError {
    /// There is no such node.
    #[error("there is no host `{0}`")]
    NoNode(Name),
    /// The node has no such JVM.
    #[error("host `{0}` has no JVM `{1}`")]
    NoJvm(Name, Name),
    /// A value that the profile refers to is missing or can't be read.
    #[error("jvm-profile `{profile}`: {error}")]
    Value { profile: Name, error: ValueError },
    /// The trust store can't be opened.
    #[error("jvm-profile `{profile}`: trust_store: {error}")]
    TrustStore { profile: Name, error: TrustStoreError },
    /// There is no way to log in to the node.
    #[error(transparent)]
    Node(#[from] TargetError),
    /// The profile's URL is invalid for this node.
    #[error("jvm-profile `{0}`: its url is invalid for this host")]
    Url(Name),
}

/// Determines the addresses of JVMs from the current state. Returns the same `Arc` as before if nothing has changed.
pub struct JvmTargets {
    handle: Handle,
    targets: Arc<Targets>,
    made: Mutex<HashMap<(Name, Name), Made>>,
    trust_stores: TrustStores,
}

struct Made {
    origin: Origin,
    login: Option<Login>,
    address: Arc<Address>,
}

impl Made {
    fn has_login(&self, login: Option<&Login>) -> bool {
        match (&self.login, login) {
            (Some(cached), Some(current)) => Arc::ptr_eq(&cached.0, &current.0) && cached.1 == current.1,
            (cached, current) => cached.is_none() && current.is_none(),
        }
    }
}

/// The SSH endpoint of a node, and its sudo password.
type Login = (Arc<Endpoint>, Option<Secret>);

/// The versions of all objects from which an address was built: (uid, version).
type Origin = Vec<(u64, u64)>;

/// The parts of an address, as found while the state was locked.
struct Parts {
    origin: Origin,
    hostname: String,
    profile: JvmProfile,
    password: Option<Found>,
    trust_store: Option<Found>,
    trust_store_password: Option<Found>,
}

impl Parts {
    fn find(
        state: &State,
        origin: Origin,
        hostname: &str,
        jvm: &Name,
        profile: &JvmProfile,
    ) -> Result<Parts, JvmError> {
        let trust_store = profile.trust_store.as_ref().map(|value| values::find(state, value));
        Ok(Parts {
            origin,
            hostname: hostname.to_string(),
            profile: profile.clone(),
            password: find_password(state, jvm, "password", profile.password.as_ref())?,
            trust_store: trust_store.transpose().map_err(|error| value_error(jvm, error))?,
            trust_store_password: find_password(
                state,
                jvm,
                "trust_store_password",
                profile.trust_store_password.as_ref(),
            )?,
        })
    }
}

fn find_password(
    state: &State,
    jvm: &Name,
    field: &str,
    credential: Option<&Credential>,
) -> Result<Option<Found>, JvmError> {
    let Some(credential) = credential else { return Ok(None) };
    let path = Spec::credential_path(Kind::JvmProfile, jvm, field);
    values::find_credential(state, path, credential).map(Some).map_err(|error| value_error(jvm, error))
}

fn value_error(jvm: &Name, error: ValueError) -> JvmError {
    JvmError::Value { profile: jvm.clone(), error }
}

impl JvmTargets {
    /// Reads the state of `handle`. `targets` has the endpoints of nodes, for JVMs that are reached over SSH.
    pub fn new(handle: Handle, targets: Arc<Targets>) -> JvmTargets {
        JvmTargets { handle, targets, made: Mutex::default(), trust_stores: TrustStores::default() }
    }

    /// The JVMs of a node.
    pub fn jvms(&self, node: &Name) -> Vec<Name> {
        self.handle.read(|state| state.node(node).map(|node| node.jvms.clone()).unwrap_or_default())
    }

    /// Whether MBeans can be read over this profile. It is true for a missing profile, so that the read fails later with the right
    /// reason.
    pub fn has_jmx(&self, jvm: &Name) -> bool {
        self.handle.read(|state| state.jvm_profile(jvm).is_none_or(|profile| profile.transport.has_jmx()))
    }

    /// Returns a message for users that says why a JVM can't be read.
    pub fn reason(&self, fault: &Fault) -> String {
        if fault.kind == FaultKind::NoJava && !self.is_java_offered() {
            return "no peer has a Java runtime: install one at a peer (Debian: default-jre-headless), or use transport jolokia"
                .to_string();
        }
        fault.text.clone()
    }

    fn is_java_offered(&self) -> bool {
        let java = Needs::from([Capabilities::JMX.to_string()]);
        self.handle.read(|state| state.is_offered(&java))
    }

    /// The current address of a JVM.
    ///
    /// # Errors
    /// [`JvmError`].
    pub fn address(&self, node: &Name, jvm: &Name) -> Result<Arc<Address>, JvmError> {
        let key = (node.clone(), jvm.clone());
        let parts =
            self.handle.read(|state| -> Result<Result<Parts, (JvmTransport, Arc<Address>)>, JvmError> {
                let (origin, hostname, profile) = look_up(state, node, jvm)?;
                if let Some(made) = self.made.lock().get(&key)
                    && made.origin == origin
                {
                    return Ok(Err((profile.transport, Arc::clone(&made.address))));
                }
                Ok(Ok(Parts::find(state, origin, hostname, jvm, profile)?))
            })?;
        let transport = match &parts {
            Ok(parts) => parts.profile.transport,
            Err((transport, _)) => *transport,
        };
        let endpoint = transport.uses_ssh().then(|| self.targets.endpoint(node)).transpose()?;
        // A missing sudo password is not an error here, because most JVMs are read without it.
        let login = endpoint.map(|endpoint| (endpoint, self.targets.sudo_password(node).ok().flatten()));
        let parts = match parts {
            Ok(parts) => parts,
            Err((_, address)) => {
                if self.made.lock().get(&key).is_some_and(|made| made.has_login(login.as_ref())) {
                    return Ok(address);
                }
                // The cached address is dropped, because the login of the node has changed.
                self.made.lock().remove(&key);
                return self.address(node, jvm);
            }
        };
        let origin = parts.origin.clone();
        let address = Arc::new(self.make(node, jvm, parts, login.clone())?);
        let mut made = self.made.lock();
        if made.len() >= CACHED_MAX {
            made.clear();
        }
        made.insert(key, Made { origin, login, address: Arc::clone(&address) });
        Ok(address)
    }

    /// The address that a JVM would have with this `document` of its host and this `profile`.
    pub(super) fn draft(
        &self,
        node: &Name,
        document: &Node,
        jvm: &Name,
        profile: &JvmProfile,
    ) -> Result<Address, JvmError> {
        let parts =
            self.handle.read(|state| Parts::find(state, Origin::new(), &document.hostname, jvm, profile))?;
        let login = match profile.transport.uses_ssh() {
            true => Some(self.targets.draft(node, document)?),
            false => None,
        };
        self.make(node, jvm, parts, login)
    }

    fn make(&self, node: &Name, jvm: &Name, parts: Parts, login: Option<Login>) -> Result<Address, JvmError> {
        let Parts { hostname, profile, password, trust_store, trust_store_password, .. } = parts;
        let keyring = self.handle.keyring();
        let password = open_password(password, &keyring, jvm)?;
        let trust_store_password = open_password(trust_store_password, &keyring, jvm)?;
        let trust_store = trust_store
            .map(|found| found.bytes(&keyring))
            .transpose()
            .map_err(|error| value_error(jvm, error))?;
        let trust_store =
            trust_store.map(|store| self.trust_stores.open(store, trust_store_password)).transpose();
        let trust_store =
            trust_store.map_err(|error| JvmError::TrustStore { profile: jvm.clone(), error })?;
        let credentials = profile.user.clone().zip(password.map(Secret::new));
        let server_name = server_name(&profile, &hostname);
        let route = match profile.transport {
            JvmTransport::Rmi => Route::Rmi(rmi_agent(jvm, &profile, &hostname, &hostname)?),
            JvmTransport::RmiOverSsh => {
                Route::RmiOverSsh(ssh_host(node, login)?, rmi_agent(jvm, &profile, &hostname, LOOPBACK)?)
            }
            JvmTransport::Jolokia => Route::Jolokia(jolokia_url(&profile, &hostname)),
            JvmTransport::JolokiaOverSsh => {
                let host = if profile.url.is_some() { &hostname } else { LOOPBACK };
                Route::JolokiaOverSsh(ssh_host(node, login)?, jolokia_url(&profile, host))
            }
            JvmTransport::Hsperfdata => {
                Route::Hsperfdata(ssh_host(node, login)?, profile.process.clone().unwrap_or_default())
            }
        };
        let trust_store = trust_store.unwrap_or_default();
        Ok(Address { route, credentials, tls: profile.tls, trust_store, server_name })
    }
}

/// Removes the newline with which editors end a password file, because it is not part of the password.
fn open_password(found: Option<Found>, keyring: &Keyring, jvm: &Name) -> Result<Option<String>, JvmError> {
    let Some(found) = found else { return Ok(None) };
    let text = found.text(keyring).map_err(|error| value_error(jvm, error))?;
    Ok(Some(text.trim_end_matches(['\r', '\n']).to_string()))
}

/// The agent that the profile's URL names. If the profile has no URL, the agent is at `default_host`.
fn rmi_agent(
    jvm: &Name,
    profile: &JvmProfile,
    hostname: &str,
    default_host: &str,
) -> Result<Agent, JvmError> {
    let Some(url) = &profile.url else {
        let port = profile.port.unwrap_or(0);
        return Ok(Agent { host: default_host.to_string(), port, name: AGENT.to_string() });
    };
    let url = ServiceUrl::parse(url, hostname).ok_or_else(|| JvmError::Url(jvm.clone()))?;
    Ok(Agent { host: url.host, port: url.port, name: url.name })
}

fn ssh_host(node: &Name, login: Option<Login>) -> Result<Arc<SshHost>, TargetError> {
    let (endpoint, sudo_password) = login.ok_or_else(|| TargetError::NoProfile(node.clone()))?;
    Ok(Arc::new(SshHost { node: node.to_string(), endpoint, sudo_password }))
}

/// The host name for which the JVM's certificate must be valid. It comes from the profile and the node, never from
/// the JVM itself.
fn server_name(profile: &JvmProfile, hostname: &str) -> String {
    if let Some(name) = &profile.tls_server_name {
        return name.replace("{host}", hostname);
    }
    let url = profile.url.as_deref();
    let host = match profile.transport.is_jolokia() {
        true => url.and_then(|_| host_of(&jolokia_url(profile, hostname))),
        false => url.and_then(|url| ServiceUrl::parse(url, hostname)).map(|url| url.host),
    };
    host.unwrap_or_else(|| hostname.trim_matches(['[', ']']).to_string())
}

fn host_of(url: &str) -> Option<String> {
    let url = reqwest::Url::parse(url).ok()?;
    Some(url.host_str()?.trim_matches(['[', ']']).to_string())
}

fn jolokia_url(profile: &JvmProfile, hostname: &str) -> String {
    let host = if hostname.contains(':') && !hostname.starts_with('[') {
        format!("[{hostname}]")
    } else {
        hostname.to_string()
    };
    match &profile.url {
        Some(url) => url.replace("{host}", &host),
        None => {
            let scheme = if profile.tls { "https" } else { "http" };
            format!("{scheme}://{host}:{}/jolokia/", profile.port.unwrap_or(0))
        }
    }
}

fn look_up<'a>(
    state: &'a State,
    node: &Name,
    jvm: &Name,
) -> Result<(Origin, &'a str, &'a JvmProfile), JvmError> {
    let known = state.node(node).ok_or_else(|| JvmError::NoNode(node.clone()))?;
    let profile = Some(jvm).filter(|jvm| known.jvms.contains(jvm)).and_then(|jvm| state.jvm_profile(jvm));
    let profile = profile.ok_or_else(|| JvmError::NoJvm(node.clone(), jvm.clone()))?;
    let trust_store = match &profile.trust_store {
        Some(Value::Secret(name)) => Some((Kind::Secret, name)),
        Some(Value::File(name)) => Some((Kind::File, name)),
        Some(Value::Inline(_)) | None => None,
    };
    let credentials = [&profile.password, &profile.trust_store_password].into_iter().flatten();
    let objects = [(Kind::Node, node), (Kind::JvmProfile, jvm)]
        .into_iter()
        .chain(trust_store)
        .chain(credentials.filter_map(values::referred));
    Ok((values::origin(state, objects), &known.hostname, profile))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_certificate_must_be_for_the_host_that_the_profile_names() {
        use JvmTransport::{Jolokia, Rmi, RmiOverSsh};
        let rmi = "service:jmx:rmi:///jndi/rmi://";
        for (transport, url, name, expected) in [
            (Rmi, None, None, "web01"),
            (Rmi, None, Some("{host}.example.org"), "web01.example.org"),
            (Rmi, Some(format!("{rmi}{{host}}:9/jmxrmi")), None, "web01"),
            (Rmi, Some(format!("{rmi}[fd00::1]:9/jmxrmi")), None, "fd00::1"),
            (RmiOverSsh, None, None, "web01"),
            (RmiOverSsh, Some(format!("{rmi}inner:9/jmxrmi")), None, "inner"),
            (Jolokia, None, None, "web01"),
            (Jolokia, Some("https://inner:8778/x".to_string()), None, "inner"),
            (Jolokia, Some("https://{host}:8778/x".to_string()), Some("jmx.example.org"), "jmx.example.org"),
        ] {
            let profile = JvmProfile {
                port: url.is_none().then_some(9010),
                url: url.clone(),
                user: None,
                password: None,
                tls: true,
                trust_store: None,
                trust_store_password: None,
                tls_server_name: name.map(str::to_string),
                transport,
                process: None,
            };
            assert_eq!(server_name(&profile, "web01"), expected, "{transport:?} {url:?}");
        }
    }
}
