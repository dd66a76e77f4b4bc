//! Backups: downloading one, what the plans have done, the keys that open them, and the end of a pause.

use std::time::Duration;

use futures::StreamExt;
use rscaler_command::{Activity, BackupChange, Command};
use warp::http::{HeaderValue, header};

use super::backup_status;
use super::public_key::PublicKey;
use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use crate::routes::stream::{Form, StreamError, reserve};
use rscaler_access::{Access, On};
use rscaler_types::{
    BackupStatus, HeldRecoveryKey, NewRecoveryKey, Problem, ResumePlan, SavedKeyring, SavedRecoveryKey,
};

/// How long it may take to create the snapshot for a backup.
const BACKUP_MAX: Duration = Duration::from_secs(120);

/// How long a backup waits until its audit event is recorded.
const RECORDING_MAX: Duration = Duration::from_secs(2);

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get(
            "/api/v1/backup",
            Access::ADMIN,
            "Downloads a backup of the control plane",
            download,
        )
        .within(BACKUP_MAX)
        .query("stale", "`true`: back up what this peer has, without a majority. It may lack the newest changes.")
        .describe(
            "For `rscaler restore`. The whole file is encrypted, so you also need the recovery key. If the transfer is aborted, the backup is incomplete.",
        )
        .answers_as(200, "The backup.", "application/octet-stream"),
        Endpoint::get("/api/v1/backups", Access::VIEWER.on(On::Shared), "Shows whether there are good backups", show)
            .answers::<BackupStatus>(200, "The last backups, and what is wrong."),
        Endpoint::post("/api/v1/backups/written", Access::ADMIN, "Reports that a downloaded backup was stored", written)
            .describe("It then counts as the last good backup. `rscaler backup` sends this.")
            .answers_nothing(204, "It is recorded."),
        Endpoint::post("/api/v1/backups/keyring", Access::ADMIN, "Confirms that a copy of the keyring opens new backups", confirm)
            .describe("For `rscaler backup --confirm-keyring`. When the keys are replaced, the copy is reported as outdated.")
            .body::<SavedKeyring>()
            .answers_nothing(204, "The copy has the key in use."),
        Endpoint::post("/api/v1/backups/recovery-key", Access::ADMIN, "Sets the recovery key", set_recovery_key)
            .describe("For `rscaler recovery-key create`. Each later backup carries the keyring, encrypted for this key. Each plan makes a backup at once.")
            .body::<NewRecoveryKey>()
            .answers_nothing(204, "Later backups are made for it."),
        Endpoint::post("/api/v1/backups/recovery-key/fetch", Access::ADMIN, "Returns the recovery key that the peers hold", fetch_recovery_key)
            .describe("The peers hold a key that they have made, until a person confirms that it is saved. The audit trail records this request.")
            .answers::<HeldRecoveryKey>(200, "The key."),
        Endpoint::post("/api/v1/backups/recovery-key/confirm", Access::ADMIN, "Confirms that a person has the recovery key", confirm_recovery_key)
            .describe("For `rscaler recovery-key confirm`, which computes the public half from the saved key.")
            .body::<SavedRecoveryKey>()
            .answers_nothing(204, "Backups are made for this key."),
        Endpoint::get("/api/v1/resume", Access::ADMIN, "Lists what the end of a pause would start", show_resume_plan)
            .answers::<ResumePlan>(200, "The list is empty if the control plane is not paused."),
        Endpoint::post("/api/v1/resume", Access::ADMIN, "Resumes a control plane that was restored or recovered", resume)
            .describe("If it is not paused, this confirms the hosts of the restored clusters that wait for that.")
            .answers_nothing(204, "It is not paused."),
    ]
}

async fn show(request: Request) -> Answer {
    request.query()?.finish()?;
    reply::ok(&request.ctx.handle().read(backup_status::of))
}

async fn written(request: Request) -> Answer {
    request.query()?.finish()?;
    request.submit(0, Command::Backup(BackupChange::Downloaded)).await?;
    reply::no_content()
}

async fn confirm(mut request: Request) -> Answer {
    request.query()?.finish()?;
    let saved: SavedKeyring = request.json().await?;
    let handle = request.ctx.handle();
    handle.linearize().await?;
    let keys = handle.read(|state| *state.keys());
    if keys.is_changing() {
        return Err(Problem::conflict("the keys are being replaced: copy the keyring when that is done"));
    }
    let digest = handle.keyring().digest(keys.current);
    let digest = digest
        .ok_or_else(|| Problem::unavailable("this peer has not received the current encryption key yet"))?;
    if !saved.has(digest) {
        return Err(Problem::conflict(format!(
            "this copy lacks key {}, so it does not open new backups: copy `keyring` again from the data directory of a peer",
            keys.current
        )));
    }
    request.submit(0, Command::Backup(BackupChange::KeyringSaved(keys.current))).await?;
    reply::no_content()
}

async fn set_recovery_key(mut request: Request) -> Answer {
    request.query()?.finish()?;
    let key: NewRecoveryKey = request.json().await?;
    let change =
        BackupChange::SetRecoveryKey { public: public_half(&key.public_key)?, may_replace: key.replace };
    request.submit(0, Command::Backup(change)).await?;
    reply::no_content()
}

async fn fetch_recovery_key(request: Request) -> Answer {
    request.query()?.finish()?;
    let handle = request.ctx.handle();
    let held = handle.read(|state| state.held_recovery_key().cloned()).ok_or_else(|| {
        Problem::conflict("the peers hold no recovery key. If yours is lost, make another one with `rscaler recovery-key create --replace`")
    })?;
    let opened = handle.keyring().open(rscaler_state::RecoveryKey::PATH, &held);
    let recovery_key =
        String::from_utf8_lossy(&opened.map_err(|error| Problem::internal(&error))?).into_owned();
    record_if_possible(&request, Activity::RecoveryKey).await?;
    reply::ok(&HeldRecoveryKey { recovery_key })
}

/// Continues even if the event can't be recorded, because a backup and its key are needed most when the control plane is broken.
async fn record_if_possible(request: &Request, activity: Activity) -> Result<(), Problem> {
    if !matches!(tokio::time::timeout(RECORDING_MAX, request.record(activity.clone())).await, Ok(Ok(()))) {
        tracing::warn!(caller = %request.caller()?.actor, ?activity, "a backup or its key is taken, which could not be recorded as an event");
    }
    Ok(())
}

async fn show_resume_plan(request: Request) -> Answer {
    request.query()?.finish()?;
    reply::ok(&ResumePlan { starts: request.ctx.handle().read(super::resume_plan::of) })
}

async fn confirm_recovery_key(mut request: Request) -> Answer {
    request.query()?.finish()?;
    let saved: SavedRecoveryKey = request.json().await?;
    let change = BackupChange::RecoveryKeySaved(public_half(&saved.public_key)?);
    request.submit(0, Command::Backup(change)).await?;
    reply::no_content()
}

fn public_half(text: &str) -> Result<[u8; 32], Problem> {
    text.parse::<PublicKey>()
        .map(|key| key.0)
        .map_err(|error| Problem::field("/public_key", error.to_string()))
}

async fn resume(request: Request) -> Answer {
    request.query()?.finish()?;
    request.submit(0, Command::Resume).await?;
    reply::no_content()
}

async fn download(request: Request) -> Answer {
    let mut query = request.query()?;
    let is_stale = query.flag("stale")?;
    query.finish()?;
    let stream_permit = reserve(&request)?;
    record_if_possible(&request, Activity::Backup).await?;
    let backups = &request.ctx.hooks().backup;
    let copy = if is_stale { backups.begin_stale().await } else { backups.begin().await };
    let copy = copy.map_err(|why| Problem::unavailable(format!("no backup is possible now: {why}")))?;
    let copy = copy.map(|chunk| chunk.map_err(|error| -> StreamError { Box::new(error) }));
    let mut response = stream_permit.answer(Form::Bytes, Box::pin(copy));
    response.headers_mut().insert(
        header::CONTENT_DISPOSITION,
        HeaderValue::from_static("attachment; filename=\"rscaler.backup\""),
    );
    Ok(response)
}
