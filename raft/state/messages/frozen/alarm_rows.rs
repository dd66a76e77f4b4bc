//! Before an alert was a series, there was one row for each alarm. Such rows last until the first look after the upgrade.

use std::sync::Arc;

use rscaler_decide::watch::AlarmKey;
use rscaler_model::holds::TriggerHold;
use rscaler_model::{Detail, Name, WindowPart};

use crate::State;
use crate::messages::alerts::{AlertRow, Phase, key_of};
use crate::triggers::windows::WindowTarget;
use crate::triggers::{WatchEnvironment, firing};

pub(super) fn raise_missing(state: &mut State, name: &Name) {
    let alarms =
        state.triggers.alarms().range((name.clone(), None)..).take_while(|((trigger, _), _)| trigger == name);
    let missing = alarms
        .filter(|(key, alarm)| alarm.raised && state.messages.alerts.get(*key).is_none())
        .map(|((_, unit), alarm)| {
            let text = "it fired before the trigger had receivers".to_string();
            Detail {
                node: unit.clone(),
                text,
                at: alarm.fired.unwrap_or_default(),
                series: None,
                run: alarm.run,
            }
        });
    for detail in missing.collect::<Vec<_>>() {
        state.raise_alert(name, &detail.node.clone(), detail, None);
    }
}

/// Replaces the row of an alarm, which an earlier release has made, by one for each of its series. That is no news.
pub(in crate::messages) fn split_rows(state: &mut State, name: &Name) {
    let Some(watch) = state.working_watch(name) else { return };
    let of_alarms = state.rows_of(name).filter(|(_, row)| row.series.is_none() && row.phase != Phase::Ok);
    let split = |(unit, row): (&AlarmKey, &Arc<AlertRow>)| {
        (unit.clone(), Arc::clone(row), Vec::from_iter(watch.active_of(unit).cloned()))
    };
    for (unit, old, subjects) in of_alarms.map(split).filter(|it| !it.2.is_empty()).collect::<Vec<_>>() {
        state.messages.alerts.remove(&(name.clone(), unit));
        for subject in subjects {
            let key = (name.clone(), key_of(&subject));
            if !state.messages.alerts.contains(&key) {
                state.raise_subject(name, &subject);
                if let Some(row) = state.messages.alerts.get_mut(&key) {
                    *row = AlertRow {
                        detail: row.detail.clone(),
                        series: row.series.take(),
                        ..AlertRow::clone(&old)
                    };
                }
            }
        }
    }
}

/// What keeps an alarm from the receivers. If an alarm of the whole cluster began on a muted node, and fires on another one
/// too, its row is changed to name that one.
pub(in crate::messages) fn mute_of(
    state: &State,
    name: &Name,
    unit: &AlarmKey,
    row: &mut AlertRow,
    environment: &WatchEnvironment<'_>,
) -> Option<TriggerHold> {
    let windows = environment.windows();
    let trigger = state.conditions_of(name)?;
    let about =
        WindowTarget { trigger: Some(name), cluster: Some(&trigger.cluster), ..WindowTarget::default() };
    let hold_on = |node: Option<&Name>| windows.of_part(WindowPart::Messages, WindowTarget { node, ..about });
    if let Some(hold) = hold_on(unit.as_ref()) {
        return Some(hold);
    }
    if !windows.holds_only_messages(WindowTarget { node: row.detail.node.as_ref(), ..about }) {
        return None;
    }
    let is_loud = |node: Option<&Name>| hold_on(node).is_none();
    let watch = state.working_watch(name);
    let Some((node, evidence)) = watch.and_then(|watch| watch.first_firing(unit, is_loud, environment))
    else {
        return hold_on(row.detail.node.as_ref());
    };
    row.detail = firing::detail(trigger, node, &evidence, state.globals.clock.wall, None);
    None
}
