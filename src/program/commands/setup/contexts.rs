//! Saves the context for the peer of this machine: for this user, and for the one who has run `sudo`.

use std::path::Path;

use anyhow::Context as _;
use tokio::process::Command;

use super::service;
use rscaler_cli::context::Context;

pub(super) const NAME: &str = "this-machine";

/// Saves a context and makes it the current one. If `replace` is false, an existing context of that name keeps its login. Errors are only
/// printed, because the peer runs anyway.
pub(super) async fn save(context: &Context, replace: bool) {
    let own = rustix::process::geteuid().as_raw().to_string();
    let users = match std::env::var("SUDO_UID") {
        // Look up the home directory of both users, because sudo may have kept the caller's `HOME`.
        Ok(caller) if caller != own => vec![Some(own), Some(caller)],
        _ => vec![None],
    };
    for user in users {
        if let Err(why) = save_for(user.as_deref(), context, replace).await {
            let whose = user.map_or_else(String::new, |id| format!(" for user {id}"));
            eprintln!("the context could not be saved{whose}: {why:#}");
        }
    }
}

/// Saves the context for one user. A child process that runs as this user writes the file, so that root never follows links in a user's
/// home.
async fn save_for(user: Option<&str>, context: &Context, replace: bool) -> anyhow::Result<()> {
    let account = match user {
        Some(id) => Some(account(id).await?),
        None => None,
    };
    let mut command = Command::new(Path::new(rscaler_sandbox::SELF));
    command.args(["context", "set", NAME]).args((!replace).then_some("--keep-login"));
    command.current_dir("/").env("RSCALER_API", &context.api);
    command.env("RSCALER_TOKEN", context.token.as_deref().unwrap_or_default());
    command.env("RSCALER_CA", context.ca.as_deref().unwrap_or_default());
    if let Some(account) = &account {
        command.uid(account.uid).gid(account.gid).env("HOME", &account.home).env_remove("XDG_CONFIG_HOME");
    }
    service::output(&mut command).await?;
    Ok(())
}

/// An entry of the system's user database.
struct Account {
    uid: u32,
    gid: u32,
    home: String,
}

async fn account(id: &str) -> anyhow::Result<Account> {
    let entry = service::run("getent", &["passwd", id]).await?;
    parse_passwd_entry(&entry).with_context(|| format!("`{entry}` is not an account"))
}

fn parse_passwd_entry(entry: &str) -> Option<Account> {
    let fields: Vec<&str> = entry.split(':').collect();
    let [_, _, uid, gid, _, home, ..] = fields[..] else { return None };
    Some(Account { uid: uid.parse().ok()?, gid: gid.parse().ok()?, home: home.to_string() })
}
