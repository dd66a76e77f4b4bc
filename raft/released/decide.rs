//! The released items of `rscaler-decide`.

pub use super::model::wall_clock as clock;

pub mod hold {
    pub use rscaler_decide::hold::{FRESH_INTERVALS, advance, gap, held, is_fresh};
}

pub mod place {
    pub use rscaler_decide::place::{Candidate, choose};
}

pub mod replay {
    use std::collections::BTreeSet;

    use rscaler_decide::replay as current;
    use rscaler_decide::watch::Sample;
    use rscaler_model::{Name, Timestamp};

    use crate::convert::Released;
    use crate::model::Trigger;

    pub use rscaler_decide::replay::{FIRINGS_MAX, Stay, Stored, WouldHaveFired};

    pub fn replay<S>(
        trigger: &Trigger,
        series: impl IntoIterator<Item = Stored<S>>,
        nodes: &[(Name, Timestamp)],
        unmeasured: &BTreeSet<(Name, Name)>,
        from: Timestamp,
        to: Timestamp,
    ) -> Vec<WouldHaveFired>
    where
        S: IntoIterator<Item = Sample>,
    {
        current::replay(&trigger.to_current(), series, nodes, unmeasured, from, to)
    }

    pub fn replay_stays<S>(
        trigger: &Trigger,
        series: impl IntoIterator<Item = Stored<S>>,
        stays: &[Stay],
        from: Timestamp,
        to: Timestamp,
    ) -> Vec<WouldHaveFired>
    where
        S: IntoIterator<Item = Sample>,
    {
        current::replay_stays(&trigger.to_current(), series, stays, from, to)
    }
}

pub mod rolled {
    use std::collections::BTreeSet;
    use std::time::Duration;

    use rscaler_decide::rolled as current;
    use rscaler_model::{Name, SeriesKey, Timestamp};

    use super::replay::{Stay, WouldHaveFired};
    use crate::convert::Released;
    use crate::model::Trigger;

    pub use rscaler_decide::rolled::Kept;

    pub fn replay_kept(
        trigger: &Trigger,
        series: &[(SeriesKey, Duration, Vec<Kept>)],
        nodes: &[(Name, Timestamp)],
        unmeasured: &BTreeSet<(Name, Name)>,
        rolled_up: [(i64, i64); 2],
        from: Timestamp,
        to: Timestamp,
    ) -> Vec<WouldHaveFired> {
        current::replay_kept(&trigger.to_current(), series, nodes, unmeasured, rolled_up, from, to)
    }

    pub fn replay_kept_stays(
        trigger: &Trigger,
        series: &[(SeriesKey, Duration, Vec<Kept>)],
        stays: &[Stay],
        rolled_up: [(i64, i64); 2],
        from: Timestamp,
        to: Timestamp,
    ) -> Vec<WouldHaveFired> {
        current::replay_kept_stays(&trigger.to_current(), series, stays, rolled_up, from, to)
    }
}

pub mod scale {
    use rscaler_decide::scale as current;
    use rscaler_model::{RuleInput, ScalingDecision, Timestamp, Want};

    use crate::convert::Released;
    use crate::model::{Scaling, ScalingPolicy};

    pub use rscaler_decide::scale::{Held, Reason};

    #[derive(Clone, Debug)]
    pub struct Situation<'a> {
        pub policy: &'a ScalingPolicy,
        pub row: &'a Scaling,
        pub now: Timestamp,
        pub serving: u32,
        pub is_changing: bool,
        pub removable: u32,
        pub readings: Vec<Option<f64>>,
    }

    #[derive(Clone, PartialEq, Debug)]
    pub struct Verdict {
        pub desired: u32,
        pub reason: Option<Reason>,
        pub held: Option<Held>,
        pub wants: Vec<Want>,
        pub holding: Vec<Option<Timestamp>>,
        pub low: Option<(Timestamp, u32)>,
        pub needed: Option<u32>,
    }

    pub fn bounds(policy: &ScalingPolicy, row: &Scaling) -> (u32, u32) {
        current::bounds(&policy.to_current(), &row.to_current())
    }

    pub fn decide(situation: &Situation<'_>) -> Verdict {
        situation.as_current(current::decide).into()
    }

    impl Situation<'_> {
        fn as_current<T>(&self, look: impl FnOnce(&current::Situation<'_>) -> T) -> T {
            let Situation { policy, row, now, serving, is_changing, removable, readings } = self.clone();
            let policy = &policy.to_current();
            let row = &row.to_current();
            let (sampled, sharing) = Default::default();
            look(&current::Situation {
                policy,
                row,
                now,
                serving,
                is_changing,
                removable,
                readings,
                sampled,
                sharing,
            })
        }
    }

    impl Verdict {
        #[doc(hidden)]
        pub fn to_current(&self) -> current::Verdict {
            let Verdict { desired, reason, held, wants, holding, low, needed } = self.clone();
            current::Verdict { desired, reason, held, wants, holding, low, needed }
        }

        pub fn has_news(&self, row: &Scaling, now: Timestamp) -> bool {
            self.to_current().has_news(&row.to_current(), now)
        }

        pub fn remember(&self, row: &mut Scaling, now: Timestamp) {
            let mut changed = row.to_current();
            self.to_current().remember(&mut changed, now);
            *row = Scaling::back(&changed);
        }

        pub fn inputs(&self, situation: &Situation<'_>) -> Vec<RuleInput> {
            situation.as_current(|situation| self.to_current().inputs(situation))
        }

        pub fn decision(&self, situation: &Situation<'_>) -> Option<ScalingDecision> {
            situation.as_current(|situation| self.to_current().decision(situation))
        }
    }

    impl From<current::Verdict> for Verdict {
        fn from(
            current::Verdict { desired, reason, held, wants, holding, low, needed }: current::Verdict,
        ) -> Verdict {
            Verdict { desired, reason, held, wants, holding, low, needed }
        }
    }
}

pub mod scale_replay {
    use crate::convert::Released;
    use crate::model::ScalingPolicy;

    pub use rscaler_decide::scale_replay::{DECISIONS_MAX, Past, Replayed};

    pub fn replay(policy: &ScalingPolicy, past: &[Past]) -> Replayed {
        rscaler_decide::scale_replay::replay(&policy.to_current(), past)
    }
}

pub mod spread {
    pub use rscaler_decide::spread::{Group, moves};
}

pub mod threshold {
    pub use rscaler_decide::threshold::{Measure, Verdict, all, judge};
}

pub mod watch {
    use std::time::Duration;

    use rscaler_decide::watch as current;
    use rscaler_model::{Name, Timestamp, Watched};

    use crate::convert::{Released, wraps};
    use crate::model::Trigger;

    pub use rscaler_decide::watch::{
        AlarmKey, Changes, Environment, FORGET_AFTER, SKEW_MAX, Sample, TriggerEvent, Unit,
    };

    #[derive(Clone, PartialEq, Debug)]
    pub struct Plan(current::Plan);

    impl Plan {
        pub fn new(trigger: &Trigger, interval: impl Fn(&Name) -> Duration) -> Plan {
            Plan(current::Plan::new(&trigger.to_current(), interval))
        }

        pub fn named(self, name: &Name) -> Plan {
            Plan(self.0.named(name))
        }

        pub fn reading_cluster(self, may_read_cluster: bool) -> Plan {
            Plan(self.0.reading_cluster(may_read_cluster))
        }
    }

    pub struct Watch(current::Watch);

    wraps!(mut Watch: current::Watch);

    impl Watch {
        pub fn new(plan: Plan, row: Watched, nodes: impl IntoIterator<Item = (Name, Timestamp)>) -> Watch {
            Watch(current::Watch::new(plan.0, row, nodes))
        }
    }
}
