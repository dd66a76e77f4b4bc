//! The rules for triggers that depend on the feature level. [`super::frozen`] has their earlier versions.

use std::sync::Arc;
use std::time::Duration;

use super::built_in::TRIGGERS;
use super::due::{self, DueRun};
use super::missing_samples::{Missing, why_missing};
use super::windows::{self, OpenWindows, WindowTarget};
use super::{criteria, firing, missing_samples, watches};
use crate::{State, incidents};
use rscaler_model::holds::TriggerHold;
use rscaler_model::{
    Alert, Conditions, CounterSource, Criterion, Name, RunAlerts, RunId, SeriesId, Subject, Timestamp,
    Trigger, WindowPart,
};

crate::versioned_rules! {
    fn awaits_reading(state: &State, series: SeriesId) -> bool
        = |state, series| why_missing(state, series) != Missing::Ended;
    fn watches_the_same(state: &State, one: &Trigger, other: &Trigger) -> bool = super::watches_the_same;
    fn ends_old_series(state: &State, before: &CounterSource, after: &CounterSource) -> bool
        = super::ends_old_series;
    fn why_fired(state: &State, conditions: &Conditions, due: &DueRun) -> String
        = |state, conditions, due| firing::why(conditions, due.node.as_ref(), &due.evidence, Some(state));
    fn window_of_subject(
        state: &State, open: &OpenWindows<'_>, part: Option<WindowPart>, about: WindowTarget<'_>, subject: &Subject
    ) -> Option<Name> = windows::window_of_subject;
    fn hold_of_window(state: &State, name: &Name) -> TriggerHold = |_, name| TriggerHold::Window(name.clone());
    fn alerts_of_repair(state: &State, due: &DueRun, alert: Option<Arc<Alert>>) -> Option<RunAlerts>
        = |_, due, alert| Some(RunAlerts::of_repair(due.unit.clone(), alert));
    fn alert_of_due(state: &State, due: &DueRun) -> Option<Arc<Alert>> = due::alert_of_due;
    fn late_cooldown_start(state: &State, due: &DueRun) -> Timestamp = due::late_cooldown_start;
    fn repair_at_work(state: &State, name: &Name, node: Option<&Name>) -> Option<RunId>
        = incidents::repair_at_work;
    fn unmeasured_since(state: &State, name: &Name, subject: &Subject) -> Option<Timestamp>
        = missing_samples::unmeasured_since;
    fn paused_since(state: &State, alert: &Alert, interval: Duration) -> Option<Timestamp>
        = |_, alert, interval| rscaler_decide::hold::paused_since(alert, interval);
    fn words_of_plugins(state: &State, name: &Name, node: Option<&Name>) -> String
        = missing_samples::words_of_plugins;
    fn abandoned_series(state: &State, trigger: &Name, node: &Name) -> Vec<SeriesId>
        = watches::abandoned_series;
    fn answers_for_all(state: &State, counter: &Name) -> bool = watches::answers_for_all;
    fn built_in_trigger(state: &State, name: &Name) -> Option<&'static Trigger> = |_, name| TRIGGERS.get(name);
    fn is_reserved(state: &State, name: &Name) -> bool = |_, name| TRIGGERS.contains_key(name);
    fn criterion_to_keep(state: &State, name: &Name) -> Option<Criterion> = criteria::unless_too_large;
    fn sweep(state: &mut State) = State::expire_repairs;
}
