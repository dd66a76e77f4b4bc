//! Turns PyScaler's actions into documents, together with their Fabric scripts and Puppet manifests.
//!
//! PyScaler runs all of them with Fabric's `fab`: on one node after the other, and in a login shell.

use std::io;
use std::path::PathBuf;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use rscaler_types::{Kind, Name, Span};
use serde_json::{Value, json};

use super::convert::{Names, Profiles, ReadFile, each};
use super::fixture::{Email, Fixture, Number};
use crate::fleet::import::documents::Import;

/// The shortest timeout for a launch. A new instance may take this long to become usable.
const LAUNCH_TIMEOUT_MIN: Span = Span::secs(15 * 60);
/// The shortest timeout for a Puppet action, which may have to install Puppet first.
const PUPPET_TIMEOUT_MIN: Span = Span::secs(5 * 60);

/// The reason why an action is not imported. Each `path` is a path on PyScaler's host.
#[derive(Debug, thiserror::Error)]
pub(super) enum ActionError {
    #[error("the dump does not say what it does: include the whole app `actions`")]
    UnknownType,
    #[error("its EC2 profile was left out")]
    Ec2ProfileLeftOut,
    #[error("its SSH profile was left out")]
    SshProfileLeftOut,
    #[error("`{command_line}` has an open quote")]
    UnclosedQuote { command_line: String },
    #[error("rscaler gives `fab` no options such as `{option}`")]
    FabOption { option: String },
    #[error("it needs {path}: give PyScaler's directory with --files")]
    NoDirectoryGiven { path: String },
    #[error("{} has no {path}", directory.display())]
    FileNotFound { directory: PathBuf, path: String },
    #[error("cannot read {}: {error}", file.display())]
    UnreadableFile { file: PathBuf, error: io::Error },
    #[error("{path} was left out")]
    FileLeftOut { path: String },
}

/// The email settings that PyScaler's database does not contain.
pub(super) struct Mail<'a> {
    pub(super) host: Option<&'a str>,
    pub(super) from: &'a str,
}

pub(super) fn convert(
    fixture: &Fixture,
    profiles: &Profiles,
    mail: &Mail<'_>,
    read_file: &ReadFile<'_>,
    import: &mut Import,
) -> Names {
    let names = each(&fixture.actions, |id, action| {
        if let Some(email) = fixture.emails.get(&id) {
            return import.add::<rscaler_types::Action>(&action.name, email_fields(email, mail));
        }
        let mut fields = match fields(fixture, id, profiles, read_file, import) {
            Ok(fields) => fields,
            Err(why) => {
                import.leave_out(Kind::Action, &action.name, why);
                return None;
            }
        };
        let timeout = Span::secs(action.timeout.0.unsigned_abs());
        if fixture.deployments.contains_key(&id) {
            fields["timeout"] = json!(timeout.max(LAUNCH_TIMEOUT_MIN));
        } else {
            let is_puppet = fields["type"] == "puppet";
            fields["timeout"] = json!(if is_puppet { timeout.max(PUPPET_TIMEOUT_MIN) } else { timeout });
            fields["parallelism"] = json!(1);
        }
        import.add::<rscaler_types::Action>(&action.name, fields)
    });
    if !names.is_empty() {
        import.differences.push(
            "actions: rscaler stops an action that takes longer than its `timeout` on a host; PyScaler did not"
                .to_string(),
        );
    }
    if names.keys().any(|id| fixture.distributed_scripts.contains_key(id)) {
        import.differences.push(
            "Fabric scripts must be valid Python 3 (`rscaler files tasks FILE` checks), and reach local files only if the action \
             lists them in `files`, or is in a project"
                .to_string(),
        );
    }
    if mail.host.is_none() && names.keys().any(|id| fixture.emails.contains_key(id)) {
        import.differences.push(
            "emails: the dump names no SMTP server, so they go to port 25 of the peer's machine. Name one with --smtp-host and \
             --mail-from, or edit the actions; `rscaler actions test NAME` sends one"
                .to_string(),
        );
    }
    names
}

fn email_fields(email: &Email, mail: &Mail<'_>) -> Value {
    let to: Vec<&str> = email.address.split([',', ';']).map(str::trim).filter(|to| !to.is_empty()).collect();
    json!({
        "type": "email",
        "host": mail.host.unwrap_or("localhost"),
        "security": mail.host.is_none().then_some("none"),
        "from": mail.from,
        "to": to,
        "subject": as_template(&email.title),
        "body": as_template(&email.content),
    })
}

/// Escapes a subject or a body, which is plain text in PyScaler but a template here. Returns `None` if it is blank.
fn as_template(text: &str) -> Option<String> {
    let is_template = ["{{", "{%", "{#"].iter().any(|start| text.contains(start));
    let text = if is_template { text.replace('{', "{{ '{' }}") } else { text.to_string() };
    Some(text).filter(|text| !text.trim().is_empty())
}

/// The fields that depend on the type of the action.
fn fields(
    fixture: &Fixture,
    id: Number,
    profiles: &Profiles,
    read_file: &ReadFile<'_>,
    import: &mut Import,
) -> Result<Value, ActionError> {
    if let Some(local) = fixture.local_scripts.get(&id) {
        let script = format!("#!/bin/bash -l\n{}\n", local.script);
        return Ok(json!({"type": "command", "script": script, "strict": false, "max_failures": "0%"}));
    }
    if let Some(distributed) = fixture.distributed_scripts.get(&id) {
        let tasks = tasks(&distributed.command_line)?;
        let file = file(&distributed.fabfile, read_file, import)?;
        return Ok(
            json!({"type": "fabric", "fabfile": {"file": file}, "tasks": tasks, "max_failures": "0%"}),
        );
    }
    if let Some(configuration) = fixture.os_configurations.get(&id) {
        let file = file(&configuration.puppetfile, read_file, import)?;
        return Ok(json!({"type": "puppet", "manifest": {"file": file}}));
    }
    if let Some(deployment) = fixture.deployments.get(&id) {
        let ec2_profile = profiles.ec2.get(&deployment.ec2profile).ok_or(ActionError::Ec2ProfileLeftOut)?;
        let ssh_profile = profiles.ssh.get(&deployment.sshprofile).ok_or(ActionError::SshProfileLeftOut)?;
        let jvms: Vec<&Name> = deployment.jvmprofiles.iter().filter_map(|id| profiles.jvm.get(id)).collect();
        let fields = json!({"type": "deploy-node", "ec2_profile": ec2_profile, "ssh_profile": ssh_profile, "jvms": jvms});
        return Ok(fields);
    }
    Err(ActionError::UnknownType)
}

/// The tasks on a command line of `fab`.
fn tasks(command_line: &str) -> Result<Vec<String>, ActionError> {
    let words = shlex::split(command_line)
        .ok_or_else(|| ActionError::UnclosedQuote { command_line: command_line.to_string() })?;
    match words.iter().find(|word| word.starts_with('-')) {
        Some(option) => Err(ActionError::FabOption { option: option.clone() }),
        None => Ok(words),
    }
}

/// Adds the document of a file, and returns its name.
fn file(path: &str, read_file: &ReadFile<'_>, import: &mut Import) -> Result<Name, ActionError> {
    let name = path.rsplit('/').next().unwrap_or(path);
    let content = match String::from_utf8(read_file(path)?) {
        Ok(text) => json!({"content": text}),
        Err(other) => json!({"content_base64": STANDARD.encode(other.as_bytes())}),
    };
    import
        .add::<rscaler_types::File>(name, content)
        .ok_or_else(|| ActionError::FileLeftOut { path: path.to_string() })
}
