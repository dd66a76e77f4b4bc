//! Prepares a new control plane for its first use: a limit for samples, backups, and the first admin.

use std::path::Path;
use std::time::Duration;

use anyhow::Context as _;
use rscaler_command::{Change, Command, Expect};
use rscaler_handle::Handle;
use rscaler_model::{Actor, Kind, Name, Role, Spec, Token, User};
use tokio::sync::watch;
use tokio::time::sleep;
use tracing::warn;

use super::admin_token;
use crate::config::Config;

const NAME: &str = "admin";
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// Returns whether the control plane has neither a token nor a user. In that case it is new, because the last admin can't be deleted.
pub(super) fn is_missing(handle: &Handle) -> bool {
    handle.read(|state| {
        [Kind::Token, Kind::User].into_iter().all(|kind| state.objects_of(kind).next().is_none())
    })
}

/// Creates the token `admin`, and the user `admin` if a password is given.
pub(super) async fn create(handle: &Handle, config: &Config) -> anyhow::Result<()> {
    limit_samples(handle, &config.data_dir).await?;
    super::first_backups::create(handle).await.context("cannot set up backups")?;
    let name = Name::new(NAME)?;
    let mut changes = vec![match &config.admin_token {
        // A given token is in no peer's data directory, so it gets no peer label and is not deleted when a peer is removed.
        Some(text) => {
            let token = Token::new(Role::Admin, handle.keyring().token_hash(text.expose()), None);
            put_new(
                &name,
                Spec::Token(Box::new(token)),
                "the first token, given when this control plane began",
            )
        }
        None => admin_token::first(handle, name.clone(), &config.data_dir)?,
    }];
    if let Some(password) = &config.admin_password {
        let hash = rscaler_server::hash_password(password.expose()).map_err(anyhow::Error::msg)?;
        let password = handle.keyring().seal_password(&name, &hash)?;
        let user = User { rights: Role::Admin.into(), password };
        changes.push(put_new(
            &name,
            Spec::User(Box::new(user)),
            "the first user, given when this control plane began",
        ));
    }
    handle.submit(Actor::System, Command::Configure(changes)).await.context("cannot make the first admin")?;
    if config.admin_token.is_none() {
        eprintln!("the first admin token is in {}", config.data_dir.join(admin_token::FILE).display());
    }
    Ok(())
}

fn put_new(name: &Name, spec: Spec, description: &str) -> Change {
    Change::Put {
        name: name.clone(),
        spec,
        labels: Default::default(),
        description: description.to_string(),
        expect: Expect::Absent,
    }
}

/// Waits until a control plane of `count` declared peers has an admin. The oldest peer creates the admin once all peers are voters. So no
/// client can store data while the loss of one disk could still destroy it.
pub(super) async fn wait(handle: &Handle, config: &Config, count: usize, status: &watch::Sender<String>) {
    while is_missing(handle) {
        status.send_replace(format!(
            "this peer waits for its data, or for all {count} peers to vote for the first time"
        ));
        let members = handle.members().await;
        let voters = members.iter().filter(|member| member.voter);
        let oldest = voters.clone().filter(|member| member.answers).map(|member| member.peer).min();
        let must_create_admin = voters.count() >= count && oldest == Some(handle.local());
        if must_create_admin
            && handle.linearize().await.is_ok()
            && is_missing(handle)
            && let Err(error) = create(handle, config).await
        {
            warn!("the first admin could not be created yet, trying again: {error:#}");
            sleep(RETRY_PAUSE).await;
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// Gives the samples of a new control plane their share of the free disk space, so that they can't fill the disk.
async fn limit_samples(handle: &Handle, data_dir: &Path) -> anyhow::Result<()> {
    let share = rscaler_scheduler::share_of_samples(crate::diagnosis::free_bytes(data_dir)?);
    let command = handle.read(|state| {
        let mut settings = state.settings().clone();
        settings.keep_bytes = Some(share);
        Command::PutSettings { settings: Box::new(settings), version: Some(state.settings_version()) }
    });
    handle.submit(Actor::System, command).await.context("cannot set `keep_bytes`")?;
    Ok(())
}
