//! Gives a control plane without a recovery key such a key and a backup plan, however it was started.

use std::time::Duration;

use rscaler_command::{BackupChange, Change, Command, Expect};
use rscaler_handle::Handle;
use rscaler_model::{Actor, BackupDestination, BackupPlan, Name, Spec, Times, level};
use rscaler_state::State;
use tokio::time::sleep;
use tracing::warn;

use crate::recovery_key::RecoveryKey;

const PLAN: &str = "daily";
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Whether the plan is the one that a new control plane gets.
pub(super) fn is_default_plan(plan: &BackupPlan) -> bool {
    *plan == default_plan()
}

fn default_plan() -> BackupPlan {
    let times = Times::Cron { cron: "0 3 * * *".to_string(), time_zone: "UTC".to_string() };
    BackupPlan { times, keep: 7, destination: BackupDestination::Directory(None) }
}

/// Creates a plan if there is none, and then the key. The key marks this as done, so a plan that a person deletes stays deleted.
pub(super) async fn create(handle: &Handle) -> anyhow::Result<()> {
    if !handle.read(is_due) {
        return Ok(());
    }
    if handle.read(|state| state.backup_plans().next().is_none()) {
        let plan = Change::Put {
            name: Name::new(PLAN)?,
            spec: Spec::BackupPlan(default_plan().into()),
            labels: Default::default(),
            description: String::new(),
            expect: Expect::Absent,
        };
        handle.submit(Actor::System, Command::Configure(vec![plan])).await?;
    }
    let key = RecoveryKey::generate();
    let secret = handle.keyring().seal(rscaler_state::RecoveryKey::PATH, key.expose().as_bytes())?;
    let change = BackupChange::HoldRecoveryKey { public: key.public().0, secret };
    handle.submit(Actor::System, Command::Backup(change)).await?;
    Ok(())
}

fn is_due(state: &State) -> bool {
    state.recovery_key().is_none() && state.check_level(level::HELD_KEYS).is_ok()
}

/// Does the same for a control plane of an earlier release, once all its peers are upgraded. Returns when there is a key.
pub(super) async fn after_upgrade(handle: Handle) {
    while handle.read(|state| state.recovery_key().is_none()) {
        let leads = handle.leadership().borrow().is_local();
        // A new control plane gets its key together with its first admin.
        if leads
            && !super::first_admin::is_missing(&handle)
            && let Err(error) = create(&handle).await
        {
            warn!("the recovery key could not be made yet, trying again: {error:#}");
        }
        sleep(POLL_INTERVAL).await;
    }
}
