//! `user`, `token`, `secret`. Passwords and secrets are read from standard input and never from the command line, which
//! everybody on the machine can see.

use std::io::{IsTerminal, Read};

use clap::{Subcommand, ValueEnum};
use rscaler_api::client::{Client, ITEMS_MAX};
use rscaler_api::types::{self, Expiry, Kind, Name, Resource, Secret, Token, User};
use serde_json::{Value, json};

use super::complete;
use super::confirm;
use super::failure::{Done, Failure};
use super::output::{self, Column, Format, ago, cell, field, moment};
use super::values;
use crate::prompt;

/// What somebody may do.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum Role {
    /// Read everything except secrets
    Viewer,
    /// Also run commands, actions and triggers, and push samples
    Operator,
    /// Everything
    Admin,
}

impl From<Role> for types::Role {
    fn from(role: Role) -> types::Role {
        match role {
            Role::Viewer => types::Role::Viewer,
            Role::Operator => types::Role::Operator,
            Role::Admin => types::Role::Admin,
        }
    }
}

/// What can be done with users.
#[derive(Subcommand, Debug)]
pub(crate) enum UserCommand {
    /// List users
    List,
    /// Create a user; asks for the password, or reads it from standard input
    Create {
        /// Name to log in with
        #[arg(value_parser = values::name)]
        name: Name,
        /// The role of the user
        #[arg(long, value_enum)]
        role: Role,
    },
    /// Change a password; asks for it, or reads it from standard input
    Password {
        /// Name of the user
        #[arg(value_parser = values::name, add = complete::names(Kind::User))]
        name: Name,
    },
    /// Delete a user
    Delete {
        /// The user
        #[arg(value_parser = values::name, add = complete::names(Kind::User))]
        name: Name,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
}

/// What can be done with tokens.
#[derive(Subcommand, Debug)]
pub(crate) enum TokenCommand {
    /// List tokens
    List,
    /// Create a token and print it; it is not shown again
    Create {
        /// The name of the token
        #[arg(value_parser = values::name)]
        name: Name,
        /// The role of the token
        #[arg(long, value_enum)]
        role: Role,
        /// When it expires, such as 90d. Default: never
        #[arg(long, value_name = "DURATION", value_parser = values::expiry)]
        expires: Option<Expiry>,
    },
    /// Delete a token; it stops working at once
    Delete {
        /// Name of the token
        #[arg(value_parser = values::name, add = complete::names(Kind::Token))]
        name: Name,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
}

/// What can be done with secrets.
#[derive(Subcommand, Debug)]
pub(crate) enum SecretCommand {
    /// List secrets; values are never shown
    List,
    /// Create or replace a secret with the value from standard input
    Set {
        /// The name of the secret
        #[arg(value_parser = values::name, add = complete::names(Kind::Secret))]
        name: Name,
    },
    /// Delete a secret
    Delete {
        /// The name of the secret
        #[arg(value_parser = values::name, add = complete::names(Kind::Secret))]
        name: Name,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
}

const WITH_ROLE: &[Column<Value>] = &[
    ("name", |i| field(i, "name")),
    ("role", |i| field(i, "role")),
    ("expires", |i| moment(&i["expires"])),
    ("age", |i| ago(&i["created"])),
];

/// Reads a secret from standard input, without the line break that `echo` adds. On a terminal, asks for `what` and
/// hides what is typed.
pub(crate) fn read_secret(what: &str) -> Result<String, Failure> {
    let stdin = std::io::stdin();
    if !stdin.is_terminal() {
        let mut text = String::new();
        stdin.lock().read_to_string(&mut text)?;
        return Ok(text
            .strip_suffix('\n')
            .map_or(text.clone(), |line| line.trim_end_matches('\r').to_string()));
    }
    Ok(prompt::secret_line(what)?)
}

/// Reads a password. It must be one line: people who know `passwd` may enter it twice, and nobody could log in with both lines.
pub(crate) fn read_password(what: &str) -> Result<String, Failure> {
    let password = read_secret(what)?;
    if password.contains('\n') {
        return Err(Failure::Usage(format!(
            "a {what} is one line, and standard input has more: give it once"
        )));
    }
    Ok(password)
}

async fn list(client: &Client, kind: Kind, format: Format, columns: &[Column<Value>]) -> Done {
    output::items(format, &client.list(kind, None, ITEMS_MAX).await?, columns)
}

async fn delete(client: &Client, kind: Kind, name: &Name, yes: bool) -> Done {
    confirm(yes, &format!("delete {kind} `{name}`"))?;
    client.delete(kind, name.as_str()).await?;
    eprintln!("{kind} `{name}` deleted");
    Ok(())
}

pub(crate) async fn users(client: &Client, format: Format, command: UserCommand) -> Done {
    match command {
        UserCommand::List => list(client, Kind::User, format, WITH_ROLE).await,
        UserCommand::Create { name, role } => {
            let user = User { role: role.into(), password: Some(read_password("password")?) };
            client.create(Kind::User, &Resource::draft(name.clone(), user)).await?;
            eprintln!("user `{name}` created");
            Ok(())
        }
        UserCommand::Password { name } => {
            let password = read_password("new password")?;
            client.patch(Kind::User, name.as_str(), &json!({"password": password})).await?;
            eprintln!("password of `{name}` changed");
            Ok(())
        }
        UserCommand::Delete { name, yes } => delete(client, Kind::User, &name, yes).await,
    }
}

pub(crate) async fn tokens(client: &Client, format: Format, command: TokenCommand) -> Done {
    match command {
        TokenCommand::List => list(client, Kind::Token, format, WITH_ROLE).await,
        TokenCommand::Create { name, role, expires } => {
            let token = Token { role: role.into(), expires, token: None };
            let made = client.create(Kind::Token, &Resource::draft(name, token)).await?;
            if format != Format::Table {
                return output::object(format, &made);
            }
            eprintln!("keep it: it is not shown again");
            output::say(&cell(&made.spec.token))
        }
        TokenCommand::Delete { name, yes } => delete(client, Kind::Token, &name, yes).await,
    }
}

pub(crate) async fn secrets(client: &Client, format: Format, command: SecretCommand) -> Done {
    match command {
        SecretCommand::List => {
            let columns: &[Column<Value>] = &[
                ("name", |i| field(i, "name")),
                ("version", |i| field(i, "version")),
                ("changed", |i| ago(&i["updated"])),
            ];
            list(client, Kind::Secret, format, columns).await
        }
        SecretCommand::Set { name } => {
            let value = read_secret("value")?;
            if value.is_empty() {
                return Err(Failure::Usage(format!(
                    "standard input is empty, and a secret is not: `rscaler secret set {name} < FILE`"
                )));
            }
            let secret = Secret { value: Some(value), value_base64: None };
            client.put(Kind::Secret, name.as_str(), &Resource::draft(name.clone(), secret), None).await?;
            eprintln!("secret `{name}` is set");
            Ok(())
        }
        SecretCommand::Delete { name, yes } => delete(client, Kind::Secret, &name, yes).await,
    }
}
