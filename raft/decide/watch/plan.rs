//! What a watch knows of its trigger.

use std::time::Duration;

use rscaler_model::{Aggregate, Condition, Matching, Name, NoData, Per, SeriesKey, Trigger};

/// What the subjects are: see "What is evaluated" in [`super`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Mode {
    Single,
    Places,
    Cluster,
    Results,
}

/// What a watch needs of a trigger, with the intervals of its counters.
#[derive(Clone, PartialEq, Debug)]
pub struct Plan {
    /// The trigger's name. It is `None` if the trigger is only being tested.
    pub(super) name: Option<Name>,
    /// The trigger's cluster. It is `None` for an expression, because each result has its own cluster, which the environment knows.
    pub(super) cluster: Option<Name>,
    pub(super) conditions: Vec<Condition>,
    pub(super) matching: Matching,
    pub(super) aggregate: Aggregate,
    pub(super) no_data: NoData,
    pub(super) hold: Duration,
    pub(super) per: Per,
    pub(super) cooldown: Duration,
    /// The interval of each condition's counter.
    pub(super) intervals: Vec<Duration>,
    pub(super) mode: Mode,
    /// Whether one of its counters may have series of the whole cluster.
    pub(super) may_read_cluster: bool,
    /// A bit mask of the conditions for which a sample of any host shows that no host lacks data. Their query returns results for
    /// only some hosts.
    pub(super) answer_for_all: u16,
}

impl Plan {
    /// A plan for `trigger`; `interval` gives the interval of a counter.
    pub fn new(trigger: &Trigger, interval: impl Fn(&Name) -> Duration) -> Plan {
        let conditions = trigger.conditions();
        let mode = match conditions {
            None => Mode::Results,
            Some(conditions) if conditions.aggregate != Aggregate::Each => Mode::Cluster,
            Some(conditions) if conditions.matching == Matching::All && conditions.when.len() > 1 => {
                Mode::Places
            }
            Some(_) => Mode::Single,
        };
        Plan {
            name: None,
            cluster: conditions.map(|conditions| conditions.cluster.clone()),
            conditions: trigger.when().to_vec(),
            matching: conditions.map_or(Matching::Any, |conditions| conditions.matching),
            aggregate: conditions.map_or(Aggregate::Each, |conditions| conditions.aggregate),
            no_data: conditions.map_or(NoData::Ignore, |conditions| conditions.no_data),
            hold: trigger.hold,
            per: trigger.per,
            cooldown: trigger.cooldown,
            intervals: trigger.when().iter().map(|condition| interval(&condition.counter)).collect(),
            mode,
            may_read_cluster: false,
            answer_for_all: 0,
        }
    }

    /// Returns this plan with the name of the stored trigger.
    #[must_use]
    pub fn named(self, name: &Name) -> Plan {
        Plan { name: Some(name.clone()), ..self }
    }

    /// Returns this plan, and sets whether the trigger may read series of the whole cluster.
    #[must_use]
    pub fn reading_cluster(self, may_read_cluster: bool) -> Plan {
        Plan { may_read_cluster, ..self }
    }

    /// Returns this plan, and marks the counters for which `is_such` is true. One sample of such a counter shows that no node lacks data.
    #[must_use]
    pub fn answering_for_all(self, is_such: impl Fn(&Name) -> bool) -> Plan {
        let such = self.conditions.iter().enumerate().filter(|(_, condition)| is_such(&condition.counter));
        Plan { answer_for_all: such.fold(0, |bits, (position, _)| bits | 1 << position), ..self }
    }

    pub(super) fn answers_for_all(&self, condition: usize) -> bool {
        self.answer_for_all & 1 << condition != 0
    }

    pub(super) fn interval_max(&self) -> Duration {
        self.intervals.iter().copied().max().unwrap_or_default()
    }

    /// The conditions that read a series, as bits.
    pub(super) fn conditions_on(&self, key: &SeriesKey) -> u16 {
        let mut mask = 0;
        for (position, condition) in self.conditions.iter().enumerate() {
            if reads(condition, key) {
                mask |= 1 << position;
            }
        }
        mask
    }
}

fn reads(condition: &Condition, key: &SeriesKey) -> bool {
    condition.counter.as_str() == &*key.counter
        && condition.instance.as_ref().is_none_or(|instance| key.own_labels.as_deref() == Some(instance))
}
