//! Uses the readings of a node to decide whether the node answers at all.

use std::time::Duration;

use crate::State;
use rscaler_model::{CheckStatus, CounterSource, FailureKind, Name, ScrapeCounter, Via};

impl State {
    /// Returns the newest reading that had to log in to a host, with the interval of its counter. Older ones are ignored, because an old
    /// failure of a slow counter says nothing about the present.
    pub(crate) fn last_login(&self, node: &Name) -> Option<(Duration, &CheckStatus)> {
        let logins = self.checks_of(node).filter_map(|(counter, check)| {
            let counter = self.counter(counter)?;
            let logs_in = match &counter.source {
                CounterSource::Ssh(_) | CounterSource::Linux(_) => true,
                CounterSource::Scrape(scrape) => scrape.via == Via::Ssh,
                _ => false,
            };
            logs_in.then_some((counter.interval, &**check))
        });
        logins.max_by_key(|(_, check)| check.last)
    }

    /// Whether the newest reading of a node's own exporters, sites and JVMs has succeeded.
    pub(crate) fn application_answers(&self, node: &Name) -> bool {
        let own_address = format!("://{}", ScrapeCounter::HOST);
        let readings = self.checks_of(node).filter(|(counter, _)| {
            self.counter(counter).is_some_and(|counter| match &counter.source {
                CounterSource::Jmx(_) | CounterSource::Jvm(_) => true,
                CounterSource::Scrape(scrape) => scrape.url.contains(&own_address),
                _ => false,
            })
        });
        readings.max_by_key(|(_, check)| check.last).is_some_and(|(_, check)| check.failure.is_none())
    }

    /// For how long the readings of a node have had no answer. `None` if it answers, or if nothing logs in to it.
    pub(crate) fn silence_of(&self, node: &Name) -> Option<Duration> {
        let (interval, check) = self.last_login(node)?;
        // Add the readings since the last report: a peer reports an answer at once, but a repeated failure only occasionally.
        let unreported = self.globals.clock.wall.since(check.last).as_millis() / interval.as_millis().max(1);
        let later = u32::try_from(unreported)
            .unwrap_or(u32::MAX)
            .saturating_add(check.failures_in_row.saturating_sub(1));
        matches!(check.failure, Some((FailureKind::Unreachable, _))).then(|| interval.saturating_mul(later))
    }

    pub(crate) fn is_silent(&self, node: &Name) -> bool {
        self.silence_of(node).is_some()
    }
}
