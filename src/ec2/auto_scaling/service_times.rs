//! Since when the instances of an Auto Scaling group are in service, which is when their grace period begins.
//!
//! AWS reports only the time of the launch. An instance enters service later if it has waited for a lifecycle hook, or comes from a
//! warm pool or from standby. So the leader notes the entries that it sees. A new leader knows only the launches.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime};

use aws_sdk_ec2::types::Instance;
use parking_lot::Mutex;
use tokio::time::Instant;

/// When each instance entered service, by its id. `None` if it was already in service at the first read of its group.
type Entries = BTreeMap<String, Option<Instant>>;

/// The times at which instances entered service, by the name of their group.
#[derive(Default)]
pub(crate) struct ServiceTimes(Mutex<BTreeMap<String, Entries>>);

impl ServiceTimes {
    /// Notes which instances a read of a group has shown in service.
    pub(crate) fn note(&self, group: &str, in_service: Vec<&str>) {
        let mut groups = self.0.lock();
        let before = groups.remove(group);
        let mut entries = Entries::new();
        for id in in_service {
            let entered =
                before.as_ref().and_then(|before| before.get(id).copied().unwrap_or(Some(Instant::now())));
            entries.insert(id.to_string(), entered);
        }
        groups.insert(group.to_string(), entries);
    }

    /// For how long an instance has been in service. `None` if neither its entry nor its launch is known.
    pub(crate) fn age(&self, group: &str, instance: &Instance) -> Option<Duration> {
        let since_entry = self.entry(group, instance).map(|entered| entered.elapsed());
        let launched = instance.launch_time().and_then(|time| SystemTime::try_from(*time).ok());
        since_entry.or(launched.map(|launched| launched.elapsed().unwrap_or_default()))
    }

    fn entry(&self, group: &str, instance: &Instance) -> Option<Instant> {
        *self.0.lock().get(group)?.get(instance.instance_id()?)?
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: Duration = Duration::from_secs(3600);

    fn launched_an_hour_ago(id: &str) -> Instance {
        Instance::builder().instance_id(id).launch_time((SystemTime::now() - HOUR).into()).build()
    }

    #[tokio::test(start_paused = true)]
    async fn the_age_counts_from_the_last_entry_into_service_or_else_from_the_launch() {
        let times = ServiceTimes::default();
        times.note("web", vec!["i-old", "i-standby"]);
        times.note("web", vec!["i-old"]);
        times.note("web", vec!["i-old", "i-standby", "i-warm"]);
        tokio::time::advance(Duration::from_secs(7)).await;
        times.note("web", vec!["i-old", "i-standby", "i-warm"]);

        assert!(times.age("web", &launched_an_hour_ago("i-old")) > Some(HOUR / 2));
        for id in ["i-standby", "i-warm"] {
            assert_eq!(times.age("web", &launched_an_hour_ago(id)), Some(Duration::from_secs(7)), "{id}");
        }
        assert_eq!(times.age("web", &Instance::builder().instance_id("i-old").build()), None);
    }
}
