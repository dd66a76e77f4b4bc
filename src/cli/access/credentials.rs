//! `user`, `token`, `secret`. Passwords and secrets are read from standard input and never from the command line, which
//! everybody on the machine can see.

use std::io::IsTerminal;

use anyhow::Context as _;
use clap::{Args, Subcommand, ValueEnum};
use rscaler_client::Client;
use rscaler_types::{Expiry, GivenRights, Grant, Kind, Labels, Name, Resource, Token, User};
use serde_json::{Value, json};

use crate::complete;
use crate::confirm;
use crate::failure::{Done, Failure};
use crate::objects::get::KindListArgs;
use crate::output;
use crate::output::{Format, cell};
use crate::prompt;
use crate::values;

/// What somebody may do.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum Role {
    /// Only push samples, as an agent does
    Push,
    /// Only query series, as Grafana does
    Query,
    /// Read everything except credentials and the content of files
    Viewer,
    /// Also read files, run commands, actions and triggers, scale, mute, and push samples
    Operator,
    /// Everything
    Admin,
}

impl From<Role> for rscaler_types::Role {
    fn from(role: Role) -> rscaler_types::Role {
        match role {
            Role::Push => rscaler_types::Role::Push,
            Role::Query => rscaler_types::Role::Query,
            Role::Viewer => rscaler_types::Role::Viewer,
            Role::Operator => rscaler_types::Role::Operator,
            Role::Admin => rscaler_types::Role::Admin,
        }
    }
}

/// The rights of a new user or token. Documents can say more.
#[derive(Args, Debug)]
pub struct RightsArgs {
    /// The role in the whole control plane
    #[arg(long, value_enum, required_unless_present_any = ["grant", "group", "job"])]
    role: Option<Role>,
    /// A role for some clusters or labels, such as operator:web,shop or viewer:zone=b
    #[arg(long, value_name = "ROLE:WHERE", value_parser = grant)]
    grant: Vec<Grant>,
    /// A job that may be started and followed, without any other right
    #[arg(long, value_name = "NAME", value_delimiter = ',', value_parser = values::name_of(Kind::Job), add = complete::names(Kind::Job))]
    job: Vec<Name>,
    /// With --job: a cluster to which the right to start the job is limited
    #[arg(long, value_name = "NAME", requires = "job", value_delimiter = ',', value_parser = values::name_of(Kind::Cluster), add = complete::names(Kind::Cluster))]
    cluster: Vec<Name>,
    /// A group whose rights are added
    #[arg(long, value_name = "NAME", value_parser = values::name_of(Kind::Group), add = complete::names(Kind::Group))]
    group: Vec<Name>,
    /// Give or withhold terminals, in --role and each --grant. Default: operators and admins have them
    #[arg(long, value_name = "true|false", hide_possible_values = true)]
    terminals: Option<bool>,
    /// Give or withhold setting and using secrets, in --role and each --grant. Default: admins may
    #[arg(long, value_name = "true|false", hide_possible_values = true)]
    secrets: Option<bool>,
}

fn grant(text: &str) -> anyhow::Result<Grant> {
    const USAGE: &str = "it takes a role with clusters or labels, such as operator:web,shop or viewer:zone=b";
    let (role, place) = text.split_once(':').context(USAGE)?;
    let role = Grant::from(rscaler_types::Role::from(Role::from_str(role, false).ok().context(USAGE)?));
    if place.contains('=') {
        return Ok(Grant { labels: Labels(place.parse().map_err(anyhow::Error::msg)?), ..role });
    }
    Ok(Grant { clusters: place.split(',').map(values::name).collect::<Result<_, _>>()?, ..role })
}

impl From<RightsArgs> for GivenRights {
    fn from(RightsArgs { role, grant, job, cluster, group, terminals, secrets }: RightsArgs) -> GivenRights {
        // If there are grants and no role, `terminals` and `secrets` apply only to the grants. If only groups are given, both fields are
        // still sent, so that the API can answer that they need a role.
        let is_only_for_grants = role.is_none() && !grant.is_empty();
        let of_jobs = Grant { jobs: job.clone(), clusters: cluster, ..rscaler_types::Role::Operator.into() };
        let grants = grant.into_iter().map(|grant| Grant { terminals, secrets, ..grant });
        GivenRights {
            role: role.map(Into::into),
            terminals: if is_only_for_grants { None } else { terminals },
            secrets: if is_only_for_grants { None } else { secrets },
            grants: grants.chain((!job.is_empty()).then_some(of_jobs)).collect(),
            groups: group,
        }
    }
}

/// Summarises the rights in the document of a user, token or group.
pub(crate) fn rights(document: &Value) -> String {
    let rights: GivenRights = serde_json::from_value(document.clone()).unwrap_or_default();
    let labels = &document["labels"];
    match labels["rscaler/login"].as_str().or(labels["rscaler/session"].as_str()) {
        Some(whose) => cell(&format!("login of {whose}")),
        None => cell(&rights.to_string()),
    }
}

/// What can be done with users.
#[derive(Subcommand, Debug)]
pub enum UserCommand {
    /// List users
    List(KindListArgs),
    /// Create a user; asks for the password, or reads it from standard input
    Create {
        /// Name to log in with
        #[arg(value_parser = values::name)]
        name: Name,
        #[command(flatten)]
        rights: RightsArgs,
    },
    /// Change your password, or as an admin any user's; asks for the password, or reads it from standard input
    Password {
        /// The user. Default: yourself; then standard input has two lines, the present password and the new password
        #[arg(value_parser = values::name_of(Kind::User), add = complete::names(Kind::User))]
        name: Option<Name>,
    },
    /// Delete users; lists the tokens that they created, and offers to delete those too
    Delete {
        /// The users
        #[arg(required = true, value_parser = values::name_of(Kind::User), add = complete::names(Kind::User))]
        names: Vec<Name>,
        /// Also delete the tokens that they created
        #[arg(long)]
        with_tokens: bool,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
}

/// What can be done with tokens.
#[derive(Subcommand, Debug)]
pub enum TokenCommand {
    /// List tokens
    List(KindListArgs),
    /// Create a token and print it; it is not shown again
    Create {
        /// The name of the token
        #[arg(value_parser = values::name)]
        name: Name,
        #[command(flatten)]
        rights: RightsArgs,
        /// When it expires, such as 90d. Default: never
        #[arg(long, value_name = "DURATION", value_parser = values::expiry)]
        expires: Option<Expiry>,
    },
    /// Delete tokens; they stop working at once
    #[command(alias = "revoke")]
    Delete {
        /// The tokens
        #[arg(required = true, value_parser = values::name_of(Kind::Token), add = complete::names(Kind::Token))]
        names: Vec<Name>,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
}

/// What can be done with secrets.
#[derive(Subcommand, Debug)]
pub enum SecretCommand {
    /// List secrets; values are never shown
    List(KindListArgs),
    /// Create a secret with the value from standard input
    Create(SecretArgs),
    /// Create or replace a secret with the value from standard input
    Set(SecretArgs),
    /// Erase the earlier values of secrets now, so that `undo` can't bring them back
    Erase {
        /// The secrets, which may be deleted ones
        #[arg(required = true, value_parser = values::name, add = complete::names(Kind::Secret))]
        names: Vec<Name>,
    },
    /// Delete secrets; `undo` can bring them back for a day
    Delete {
        /// The secrets
        #[arg(required = true, value_parser = values::name_of(Kind::Secret), add = complete::names(Kind::Secret))]
        names: Vec<Name>,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
}

#[derive(Args, Debug)]
pub struct SecretArgs {
    /// The name of the secret
    #[arg(value_parser = values::name_of(Kind::Secret), add = complete::names(Kind::Secret))]
    name: Name,
    /// Give the secret to this cluster, whose admins may then use and change it
    #[arg(long, value_parser = values::name_of(Kind::Cluster), add = complete::names(Kind::Cluster))]
    cluster: Option<Name>,
}

impl SecretArgs {
    /// The document of the secret, with the value from standard input.
    fn read(&self) -> Result<Value, Failure> {
        let value = read_secret("value")?;
        if value.is_empty() {
            let name = &self.name;
            return Err(Failure::Usage(format!(
                "standard input is empty: give the value with `rscaler secret set {name} < FILE`"
            )));
        }
        let mut secret = json!({"value": value});
        if let Some(cluster) = &self.cluster {
            secret["labels"] = json!({"cluster": cluster});
        }
        Ok(secret)
    }
}

/// Reads a secret from standard input, without the line break that `echo` adds. On a terminal, asks for `what` and
/// hides what is typed.
pub(crate) fn read_secret(what: &str) -> Result<String, Failure> {
    let stdin = std::io::stdin();
    if !stdin.is_terminal() {
        let text = rscaler_util::text::read(stdin).context("cannot read standard input")?;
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

async fn delete(client: &Client, kind: Kind, names: &[Name], yes: bool) -> Done {
    let objects: Vec<(Kind, Name)> = names.iter().map(|name| (kind, name.clone())).collect();
    crate::objects::delete::check_all_exist(client, &objects).await?;
    let names: Vec<&str> = names.iter().map(Name::as_str).collect();
    confirm(yes, &format!("delete {kind} `{}`", names.join("`, `")))?;
    for name in names {
        client.delete(kind, name).await?;
        eprintln!("{kind} `{name}` deleted");
    }
    Ok(())
}

pub(crate) async fn users(client: &Client, format: Format, command: UserCommand) -> Done {
    match command {
        UserCommand::List(args) => args.print(client, format, Kind::User, Value::clone).await,
        UserCommand::Create { name, rights } => {
            let user = User::new(rights.into(), Some(read_password("password")?));
            client.create(Kind::User, &Resource::draft(name.clone(), user)).await?;
            eprintln!("user `{name}` created");
            Ok(())
        }
        UserCommand::Password { name } => super::password::change(client, name).await,
        UserCommand::Delete { names, with_tokens, yes } => {
            delete_users(client, &names, with_tokens, yes).await
        }
    }
}

/// Deletes users. Programs may depend on the tokens that they created, so those are deleted only on request.
async fn delete_users(client: &Client, users: &[Name], with_tokens: bool, yes: bool) -> Done {
    let mut tokens = Vec::new();
    for user in users {
        tokens.extend(client.tokens_created_by(user).await?.into_iter().map(|token| token.name));
    }
    let list = Vec::from_iter(tokens.iter().map(Name::as_str)).join(" ");
    if !tokens.is_empty() {
        eprintln!("tokens that were created by these users: {list}");
    }
    delete(client, Kind::User, users, yes).await?;
    if tokens.is_empty() {
        return Ok(());
    }
    if with_tokens || !yes && confirm(false, "delete these tokens, too").is_ok() {
        return delete(client, Kind::Token, &tokens, true).await;
    }
    eprintln!("these tokens still work: end them with `rscaler tokens delete {list}`");
    Ok(())
}

pub(crate) async fn tokens(client: &Client, format: Format, command: TokenCommand) -> Done {
    match command {
        TokenCommand::List(args) => args.print(client, format, Kind::Token, Value::clone).await,
        TokenCommand::Create { name, rights, expires } => {
            let token = Token::new(rights.into(), expires);
            let made = client.create(Kind::Token, &Resource::draft(name, token)).await?;
            if format != Format::Table {
                return output::object(format, &made);
            }
            eprintln!("keep this token: it is not shown again");
            output::print_line(&cell(&made.spec.token))
        }
        TokenCommand::Delete { names, yes } => delete(client, Kind::Token, &names, yes).await,
    }
}

pub(crate) async fn secrets(client: &Client, format: Format, command: SecretCommand) -> Done {
    match command {
        SecretCommand::List(args) => args.print(client, format, Kind::Secret, Value::clone).await,
        SecretCommand::Create(args) => {
            let mut secret = args.read()?;
            secret["name"] = json!(args.name);
            client.create(Kind::Secret, &secret).await?;
            eprintln!("secret `{}` created", args.name);
            Ok(())
        }
        SecretCommand::Set(args) => {
            let secret = args.read()?;
            let name = args.name;
            // Try a patch first, because it keeps the labels that say who owns the secret. If the secret does not exist, create it.
            match client.patch(Kind::Secret, name.as_str(), &secret).await {
                Err(error) if error.status() == Some(404) => {
                    client.put(Kind::Secret, name.as_str(), &secret, None).await?;
                    eprintln!("secret `{name}` is set");
                }
                patched => {
                    patched?;
                    eprintln!(
                        "secret `{name}` is set; for a day, `rscaler undo secret {name}` brings back the value that this replaced"
                    );
                }
            }
            Ok(())
        }
        SecretCommand::Erase { names } => {
            for name in names {
                client.erase_secret(&name).await?;
                eprintln!("the earlier values of secret `{name}` are erased");
            }
            Ok(())
        }
        SecretCommand::Delete { names, yes } => delete(client, Kind::Secret, &names, yes).await,
    }
}
