//! Examples of alerts, and of the objects that came with them.

use std::time::Duration;

use rscaler_codec::golden::variants;

use super::{name, selectors, settings, trigger};
use crate::*;

pub fn alert() -> Alert {
    let mut alert = Alert::new([("mountpoint".to_string(), "/var".to_string())].into(), Some(92.5));
    alert.annotations.insert("summary".to_string(), "full".to_string());
    alert.node = Some(name("web01"));
    alert.cluster = Some(name("web"));
    alert
}

pub fn rule() -> Rule {
    let group = Some("hosts".to_string());
    Rule { expr: "up == 0".to_string(), group, position: 3, offset: Duration::from_secs(5), limit: Some(9) }
}

variants!(pub trigger_sources: TriggerSource {
    TriggerSource::Conditions(_) => TriggerSource::Conditions(trigger()),
    TriggerSource::Expression(_) => TriggerSource::Expression(ExpressionTrigger {
        rule: rule(),
        clusters: selectors(),
        interval: Duration::from_secs(15),
        hold: Duration::from_secs(60),
        keep_firing: Duration::from_secs(30),
        annotations: alert().annotations,
        per: Per::Series,
        cooldown: Duration::from_secs(300),
        enabled: true,
        steps: trigger().steps,
        notify: trigger().notify,
    }),
});

pub(super) fn extended_trigger() -> ExtendedTrigger {
    let give_up = Some(GiveUp { after: 3, within: Duration::from_secs(3600), is_per_node: true });
    ExtendedTrigger { source: trigger_sources().remove(1), brakes: Brakes { at_once: Some(2), give_up } }
}

pub(super) fn recurring_window() -> RecurringWindow {
    let scope = WindowScope::Trigger(name("hot"));
    let window =
        MaintenanceWindow { scope, from: Timestamp(1), to: Timestamp(2), reason: String::new(), only: None };
    RecurringWindow { window, times: Times::Every(DAY), length: Duration::from_secs(60) }
}

pub(super) fn settings_with_routes() -> PlaneSettings {
    PlaneSettings {
        routes: [(name("page"), "severity=critical".parse().unwrap())].into(),
        external_labels: [("site".to_string(), "eu".to_string())].into(),
        heartbeat: Some(name("beat")),
        ..settings().into()
    }
}
