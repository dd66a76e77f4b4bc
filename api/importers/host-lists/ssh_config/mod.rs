//! The configuration of OpenSSH's client, as ssh_config(5) describes it. Each name in a `Host` line is a host.

mod error;
mod options;
mod parse;

use std::collections::BTreeMap;
use std::path::Path;

pub(crate) use self::error::ConfigError;
use self::error::HostError;
use self::options::{Lookup, Options};
use super::error::Error;
use super::files::{File, Origin, Reader};
use super::host::{Host, HostKey, JUMPS_MAX};
use super::notes::Notes;
use super::proxy::ProxyError;
use super::secrets::Secret;
use super::{address, algorithms, local, proxy};

/// These services accept SSH connections, but run no commands.
const GIT_SERVERS: [&str; 6] =
    ["github.com", "ssh.github.com", "gitlab.com", "bitbucket.org", "codeberg.org", "ssh.dev.azure.com"];

/// Reads the hosts of a configuration. `user` is the default for hosts that name no user.
pub fn read(
    path: &Path,
    user: Option<&str>,
    local_user: Option<&str>,
    notes: &mut Notes,
) -> Result<Vec<Host>, Error> {
    let mut reader = Reader::default();
    let file = reader.read(path)?;
    hosts_of(&file, reader, user, local_user, notes)
}

pub(super) fn read_pasted(file: &File, notes: &mut Notes) -> Result<Vec<Host>, Error> {
    hosts_of(file, Reader::default(), None, None, notes)
}

fn hosts_of(
    file: &File,
    reader: Reader,
    user: Option<&str>,
    local_user: Option<&str>,
    notes: &mut Notes,
) -> Result<Vec<Host>, Error> {
    let config = parse::parse(file, reader, notes)?;
    let local_user = local_user.unwrap_or_default();
    let lookup = Lookup::new(&config, user.unwrap_or(local_user), local_user, file.origin)?;
    let mut hosts = Vec::new();
    for alias in &config.aliases {
        let wanted = Host { name: alias.clone(), ..Host::default() };
        match resolve(&lookup, &wanted, &[], 0, notes) {
            Ok(host) if is_git_server(&host) => notes.leave_out(alias, "a Git server runs no commands"),
            Ok(host) => hosts.push(host),
            Err(why) => notes.leave_out(alias, &why.to_string()),
        }
    }
    let mut names = BTreeMap::new();
    let mut kept = Vec::new();
    for host in &hosts {
        let first = *names.entry(host.route()).or_insert(&host.name);
        if *first == host.name {
            kept.push(host.clone());
        } else {
            notes.leave_out(&host.name, &format!("it is another name of {first}"));
        }
    }
    Ok(kept)
}

fn is_git_server(host: &Host) -> bool {
    host.login.user.as_deref() == Some("git") || GIT_SERVERS.contains(&host.hostname.as_str())
}

/// The host that `ssh` reaches with the name, user, port and key of `wanted`. `outer` are the jump hosts that are listed
/// before it in a `ProxyJump`, and replace its own.
fn resolve(
    lookup: &Lookup<'_>,
    wanted: &Host,
    outer: &[Host],
    depth: usize,
    notes: &mut Notes,
) -> Result<Host, HostError> {
    if depth > JUMPS_MAX {
        return Err(ProxyError::TooManyJumps.into());
    }
    let alias = wanted.name.as_str();
    let mut options = Options::default();
    if let Some(user) = &wanted.login.user {
        options.set("user", user);
    }
    if let Some(Secret::File(path)) = &wanted.login.key {
        options.set("identityfile", path);
    }
    let hostname = lookup.complete(alias, &mut options, notes)?;
    if options.canonicalizes() && !address::is_ip(&hostname) {
        notes.remark(
            alias,
            "CanonicalizeHostname is not followed, so the peers must find the host name as it is",
        );
    }
    let port = wanted.port.or(options.get("port").map(address::port).transpose()?);
    let mut host = Host { name: alias.to_string(), hostname: hostname.clone(), port, ..Host::default() };
    let port = host.port_or_default().to_string();
    let id = rustix::process::getuid().as_raw().to_string();
    let home = local::path("~/");
    let home = home.to_string_lossy();
    let mut tokens = vec![('h', hostname.as_str()), ('k', alias), ('n', alias), ('p', port.as_str())];
    if lookup.origin == Origin::Local {
        tokens.extend([('d', home.trim_end_matches('/')), ('i', id.as_str()), ('u', lookup.local_user)]);
    }
    let user = options.get("user").map(|user| expand(user, &tokens, lookup.origin)).transpose()?;
    let remote_user = user.as_deref().unwrap_or(lookup.default_user);
    tokens.push(('r', remote_user));
    if lookup.origin == Origin::Pasted {
        // The key files are on another machine, so the first is taken without checking that it exists.
        host.login.key = options.keys.first().cloned().map(Secret::File);
    } else if uses_keys(&options) {
        host.login.key = key(alias, &options, &tokens, notes)?;
        let certificate = options.get("certificatefile").filter(|path| !path.eq_ignore_ascii_case("none"));
        host.login.certificate =
            certificate.map(|path| expand(path, &tokens, lookup.origin)).transpose()?.map(Secret::File);
    } else {
        let origin = format!("the password of {remote_user} on {hostname}");
        host.login.password =
            Some(Secret::Typed { identity: format!("{remote_user}@{hostname}:{port}"), origin });
    }
    let hops = match (options.get("proxycommand"), options.get("proxyjump")) {
        _ if !outer.is_empty() => outer.to_vec(),
        (Some(command), _) => proxy::of_command(&command.replace("%r", remote_user))?,
        (None, Some(jump)) => proxy::of_jump(&expand(jump, &tokens, lookup.origin)?)?,
        (None, None) => Vec::new(),
    };
    if let Some((last, outer)) = hops.split_last() {
        host.login.jump = Some(Box::new(resolve(lookup, last, outer, depth + 1, notes)?));
    }
    host.login.host_key = options.get("stricthostkeychecking").map(HostKey::of_openssh);
    host.login.legacy_algorithms = algorithms::legacy(|option| options.get(option));
    host.login.user = user;
    Ok(host)
}

fn uses_keys(options: &Options) -> bool {
    options
        .get("pubkeyauthentication")
        .is_none_or(|value| !["no", "false"].contains(&value.to_lowercase().as_str()))
        && options.get("preferredauthentications").is_none_or(|methods| methods.contains("publickey"))
}

/// Returns the host's first key whose file exists, or its first key if none exists. OpenSSH tries all keys that exist.
fn key(
    alias: &str,
    options: &Options,
    tokens: &[(char, &str)],
    notes: &mut Notes,
) -> Result<Option<Secret>, HostError> {
    let keys: Vec<&String> = options.keys.iter().filter(|path| !path.eq_ignore_ascii_case("none")).collect();
    let Some(first) = keys.first() else { return Ok(None) };
    if keys.iter().all(|other| other == first) {
        return Ok(Some(Secret::File(private_key_path(first, tokens)?)));
    }
    let existing = keys
        .iter()
        .filter_map(|path| private_key_path(path, tokens).ok())
        .find(|path| local::path(path).is_file());
    let path = existing.map_or_else(|| private_key_path(first, tokens), Ok)?;
    notes.remark(alias, &format!("it has several keys, and its profile takes only {path}"));
    Ok(Some(Secret::File(path)))
}

/// Expands the path and removes `.pub`, because a public key stands for its private one in an agent.
fn private_key_path(path: &str, tokens: &[(char, &str)]) -> Result<String, HostError> {
    expand(path, tokens, Origin::Local).map(|path| path.strip_suffix(".pub").unwrap_or(&path).to_string())
}

/// Replaces tokens such as `%h`, and variables of the environment such as `${HOME}`.
fn expand(text: &str, tokens: &[(char, &str)], origin: Origin) -> Result<String, HostError> {
    let mut expanded = String::new();
    let mut chars = text.chars();
    while let Some(c) = chars.next() {
        if c == '%' {
            let token = chars.next().unwrap_or(' ');
            let value = tokens
                .iter()
                .chain(&[('%', "%")])
                .find(|(known, _)| *known == token)
                .map(|(_, value)| *value);
            expanded += value.ok_or_else(|| HostError::UnknownToken { token, text: text.to_string() })?;
        } else if c == '$'
            && let Some((name, rest)) = chars.as_str().strip_prefix('{').and_then(|rest| rest.split_once('}'))
        {
            if origin == Origin::Pasted {
                return Err(HostError::VariableInPastedText {
                    name: name.to_string(),
                    text: text.to_string(),
                });
            }
            let Ok(value) = std::env::var(name) else {
                return Err(HostError::UnsetVariable { name: name.to_string(), text: text.to_string() });
            };
            expanded += &value;
            chars = rest.chars();
        } else {
            expanded.push(c);
        }
    }
    Ok(expanded)
}
