//! Observes backups, backup plans, and the keys that decrypt backups.

use rscaler_model::Kind;
use rscaler_planners::issues::finders::backups::{BackupPlan, Backups, RecoveryKey};
use rscaler_state::State;

/// Collects the state of backups and their keys. The plans are sorted by name.
pub fn observe(state: &State) -> Backups {
    let mut plans = Vec::new();
    for (name, object) in state.objects_of(Kind::BackupPlan) {
        let Some(plan) = object.spec.get::<rscaler_model::BackupPlan>() else { continue };
        let progress = state.backup_progress(name);
        plans.push(BackupPlan {
            name: name.clone(),
            times: plan.times.clone(),
            edited: object.meta.updated,
            last: progress.last.as_ref().map(|last| last.at),
            warning: progress.last.and_then(|last| last.stored.warning),
            failure: progress.failure.map(|(_, why)| why),
        });
    }
    Backups {
        is_paused: state.is_plane_paused(),
        is_isolated: state.is_plane_isolated(),
        downloaded: state.last_downloaded_backup(),
        holds_key: state.held_recovery_key().is_some(),
        last: state.last_backup(),
        plans,
        recovery_key: state
            .recovery_key()
            .map(|key| RecoveryKey { is_confirmed: key.is_confirmed, has_backup: key.has_backup }),
        key_in_use: state.keys().current,
        saved_key: state.saved_key(),
    }
}
