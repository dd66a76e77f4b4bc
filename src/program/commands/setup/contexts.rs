//! Saves the context for the peer of this machine: for this user, and for the one who has run `sudo`.

use std::path::Path;

use tokio::process::Command;

use super::service;
use rscaler_cli::context::Context;

pub(super) const NAME: &str = "this-machine";

/// Saves a context and makes it the current one. If `replace` is false, one of that name keeps its login. Problems are
/// only reported, because the peer runs all the same.
pub(super) async fn save(context: &Context, replace: bool) {
    let own = rustix::process::geteuid().as_raw().to_string();
    let users = match std::env::var("SUDO_UID") {
        // sudo may have kept `HOME`, so it is looked up for both users.
        Ok(caller) if caller != own => vec![Some(own), Some(caller)],
        _ => vec![None],
    };
    for user in users {
        if let Err(why) = save_for(user.as_deref(), context, replace).await {
            let whose = user.map_or_else(String::new, |id| format!(" for user {id}"));
            eprintln!("the context could not be saved{whose}: {why}");
        }
    }
}

/// Saves the context for one user. A child process that runs as this user writes the file, so that root never follows links in a user's
/// home.
async fn save_for(user: Option<&str>, context: &Context, replace: bool) -> Result<(), String> {
    let account = match user {
        Some(id) => Some(account(id).await?),
        None => None,
    };
    let mut command = Command::new(Path::new(rscaler_sandbox::SELF));
    command.args(["context", "set", NAME]).args((!replace).then_some("--keep-login"));
    command.current_dir("/").env("RSCALER_API", &context.api);
    command.env("RSCALER_TOKEN", context.token.as_deref().unwrap_or_default());
    command.env("RSCALER_CA", context.ca.as_deref().unwrap_or_default());
    if let Some((user, group, home)) = &account {
        command.uid(*user).gid(*group).env("HOME", home).env_remove("XDG_CONFIG_HOME");
    }
    service::output(&mut command).await?;
    Ok(())
}

/// The user id, the group id and the home directory of a user.
async fn account(id: &str) -> Result<(u32, u32, String), String> {
    let entry = service::run("getent", &["passwd", id]).await?;
    let parsed = match entry.split(':').collect::<Vec<_>>()[..] {
        [_, _, user, group, _, home, ..] => {
            user.parse().ok().zip(group.parse().ok()).map(|(user, group)| (user, group, home.to_string()))
        }
        _ => None,
    };
    parsed.ok_or_else(|| format!("`{entry}` is not an account"))
}
