//! Instances that EC2 does not know.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

/// EC2 may not know an instance yet for this long after its launch.
const NEW_FOR: Duration = Duration::from_secs(300);
/// If more than this many instances are missing, all records are cleared. The instances then count as new for longer.
const INSTANCES_MAX: usize = 10_000;

/// Since when EC2 has not known an instance that it was asked about.
///
/// EC2 gives the same answer for an instance that it does not know yet, and for one that ended over an hour ago. The difference
/// is that the first answer changes after some time.
#[derive(Default)]
pub(super) struct Missing(Mutex<BTreeMap<String, Instant>>);

impl Missing {
    /// Notes that EC2 does not know `instance`. Returns whether it is deleted, and not new.
    pub(super) fn is_gone(&self, instance: &str) -> bool {
        let mut since = self.0.lock();
        if since.len() >= INSTANCES_MAX && !since.contains_key(instance) {
            since.clear();
        }
        since.entry(instance.to_string()).or_insert_with(Instant::now).elapsed() >= NEW_FOR
    }

    /// Notes that EC2 knows `instance`.
    pub(super) fn found(&self, instance: &str) {
        self.0.lock().remove(instance);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn an_unknown_instance_is_new_at_first_and_gone_later() {
        let missing = Missing::default();
        assert!(!missing.is_gone("i-1"));
        tokio::time::advance(NEW_FOR).await;
        assert!(missing.is_gone("i-1"));
        assert!(!missing.is_gone("i-2"));
        missing.found("i-1");
        assert!(!missing.is_gone("i-1"));
    }
}
