//! The released items of `rscaler-decide`.

pub use super::model::wall_clock as clock;

pub mod hold {
    pub use rscaler_decide::hold::{FRESH_INTERVALS, advance, gap, held, is_fresh};
}

pub mod place {
    pub use rscaler_decide::place::{Candidate, choose};
}

pub mod replay {
    pub use rscaler_decide::replay::{FIRINGS_MAX, Stay, Stored, WouldHaveFired, replay, replay_stays};
}

pub mod rolled {
    pub use rscaler_decide::rolled::{Kept, replay_kept, replay_kept_stays};
}

pub mod scale {
    pub use rscaler_decide::scale::{Held, Reason, Situation, Verdict, bounds, decide};
}

pub mod scale_replay {
    pub use rscaler_decide::scale_replay::{DECISIONS_MAX, Past, Replayed, replay};
}

pub mod spread {
    pub use rscaler_decide::spread::{Group, moves};
}

pub mod threshold {
    pub use rscaler_decide::threshold::{Measure, Verdict, all, judge};
}

pub mod watch {
    pub use rscaler_decide::watch::{
        AlarmKey, Changes, Environment, FORGET_AFTER, Plan, SKEW_MAX, Sample, TriggerEvent, Unit, Watch,
    };
}
