//! The variables with which Ansible's plugin `ssh` reaches a host.

use super::scope::{Scope, VariableError};
use crate::address::AddressError;
use crate::files::Origin;
use crate::host::{Host, HostKey, Login};
use crate::notes::Notes;
use crate::proxy;
use crate::proxy::{Arguments, ProxyError};
use crate::secrets::Secret;
use crate::{address, algorithms};

const CONNECTION: &[&str] = &["ansible_connection"];
const HOST: &[&str] = &["ansible_host", "ansible_ssh_host"];
const PORT: &[&str] = &["ansible_port", "ansible_ssh_port"];
const USER: &[&str] = &["ansible_user", "ansible_ssh_user"];
const KEY_FILE: &[&str] = &["ansible_private_key_file", "ansible_ssh_private_key_file"];
const KEY: &[&str] = &["ansible_private_key", "ansible_ssh_private_key"];
const PASSPHRASE: &[&str] = &["ansible_private_key_passphrase", "ansible_ssh_private_key_passphrase"];
const PASSWORD: &[&str] = &["ansible_password", "ansible_ssh_pass", "ansible_ssh_password"];
const SUDO_PASSWORD: &[&str] = &["ansible_become_password", "ansible_become_pass", "ansible_sudo_pass"];
/// The variables with arguments for `ssh`, in the order of the command line. The lists above hold alternative names of one variable,
/// but all of these are used together.
const ARGUMENTS: &[&str] = &["ansible_ssh_args", "ansible_ssh_common_args", "ansible_ssh_extra_args"];

/// The connection plugins that log in over SSH and run a shell.
const SSH_PLUGINS: [&str; 5] = ["ssh", "smart", "paramiko", "paramiko_ssh", "libssh"];
/// The options of `ssh` that affect the imported documents.
const OPTIONS: [&str; 6] =
    ["user", "port", "identityfile", "proxyjump", "proxycommand", "stricthostkeychecking"];
/// The prefixes of other options of `ssh` that do not change which machine is reached.
const HARMLESS: [&str; 7] =
    ["userknownhostsfile", "identitiesonly", "forwardagent", "connect", "loglevel", "control", "serveralive"];

/// Why a host of an inventory is left out.
#[derive(Debug, thiserror::Error)]
pub(super) enum HostError {
    #[error(transparent)]
    Variable(#[from] VariableError),
    #[error(transparent)]
    Address(#[from] AddressError),
    #[error(transparent)]
    Proxy(#[from] ProxyError),
    #[error("its connection is `{plugin}`, not SSH")]
    NotSsh { plugin: String },
    #[error("write the port into ansible_port, not into ansible_host")]
    PortInAddress,
    #[error("Ansible takes the comment after ansible_user for a part of it: move it to a line of its own")]
    CommentAfterUser,
    #[error("a quote in {variable} is not closed")]
    UnclosedQuote { variable: &'static str },
    #[error("it needs options of ssh")]
    NeedsSshOptions,
}

/// Whether [`host`] reads this variable.
pub(super) fn is_read(name: &str) -> bool {
    is_of_address(name)
        || [KEY_FILE, KEY, PASSPHRASE, PASSWORD, SUDO_PASSWORD].iter().any(|names| names.contains(&name))
}

/// Returns whether this variable decides which machine is reached, or as which user.
pub(super) fn is_of_address(name: &str) -> bool {
    [CONNECTION, HOST, PORT, USER, ARGUMENTS].iter().any(|names| names.contains(&name))
}

/// Whether the address of a host comes from a variable, so that its name may be any text.
pub(super) fn has_address_variable(scope: &Scope<'_>) -> bool {
    scope.get(HOST).is_some()
}

/// Builds a host, with its address and login, from its variables.
pub(super) fn host(scope: &Scope<'_>, origin: Origin, notes: &mut Notes) -> Result<Host, HostError> {
    if let Some(plugin) = scope.text(CONNECTION)?
        && !plugin.rsplit('.').next().is_some_and(|name| SSH_PLUGINS.contains(&name))
    {
        return Err(HostError::NotSsh { plugin });
    }
    let arguments = arguments(scope, origin, notes)?;
    let hostname = scope.text(HOST)?.unwrap_or_else(|| scope.host.to_string());
    // `ssh` also takes `user@host`.
    let address = address::parse(&hostname)?;
    if address.port.is_some() {
        return Err(HostError::PortInAddress);
    }
    let key = scope.get(KEY).map(|key| key.key()).or_else(|| scope.get(KEY_FILE).map(|path| path.key_file()));
    let login = Login {
        user: variable_or_option(scope, USER, &arguments, "user")?.or(address.user),
        key: key.or_else(|| arguments.get("identityfile").map(|path| Secret::File(path.to_string()))),
        passphrase: password(scope, PASSPHRASE),
        password: password(scope, PASSWORD),
        sudo_password: password(scope, SUDO_PASSWORD),
        host_key: arguments.get("stricthostkeychecking").map(HostKey::of_openssh),
        legacy_algorithms: algorithms::legacy(|option| arguments.get(option)),
        ..Login::default()
    };
    if login.user.as_ref().is_some_and(|user| user.contains(" #") || user.contains(" ;")) {
        return Err(HostError::CommentAfterUser);
    }
    let port =
        variable_or_option(scope, PORT, &arguments, "port")?.as_deref().map(address::port).transpose()?;
    let mut host =
        Host { name: scope.host.to_string(), hostname: address.host, port, login, ..Host::default() };
    if let Some((option, value)) =
        arguments.options.iter().find(|(option, _)| ["proxyjump", "proxycommand"].contains(&option.as_str()))
    {
        let value = host.login.user.as_ref().map_or(value.clone(), |user| value.replace("%r", user));
        let hops = if option == "proxyjump" { proxy::of_jump(&value) } else { proxy::of_command(&value) };
        host.jump_through(hops?);
    }
    Ok(host)
}

fn password(scope: &Scope<'_>, names: &[&'static str]) -> Option<Secret> {
    scope.get(names)?.password()
}

/// Returns the value of one of the variables, or else that of the option in the arguments of `ssh`.
fn variable_or_option(
    scope: &Scope<'_>,
    names: &[&'static str],
    arguments: &Arguments,
    option: &str,
) -> Result<Option<String>, VariableError> {
    scope.text(names).map(|text| text.or_else(|| arguments.get(option).map(str::to_string)))
}

fn arguments(scope: &Scope<'_>, origin: Origin, notes: &mut Notes) -> Result<Arguments, HostError> {
    let mut words = Vec::new();
    for &name in ARGUMENTS {
        let text = scope.text(&[name])?.unwrap_or_default();
        words.extend(shlex::split(&text).ok_or(HostError::UnclosedQuote { variable: name })?);
    }
    let arguments = Arguments::parse(words);
    for (option, _) in arguments.options.iter().filter(|(option, _)| !is_imported_option(option)) {
        // A pasted host is left out if an ignored option may change its destination, because peers connect to it before anybody reviews
        // a document for it.
        if origin == Origin::Pasted && !HARMLESS.iter().any(|start| option.starts_with(start)) {
            return Err(HostError::NeedsSshOptions);
        }
        notes.leave_out(option, "this option of ssh is not imported");
    }
    Ok(arguments)
}

fn is_imported_option(option: &str) -> bool {
    OPTIONS.contains(&option) || algorithms::OPTIONS.contains(&option)
}
