//! Decides which receivers a peer notifies about a lost majority.

use std::collections::BTreeSet;

use rscaler_handle::wall_clock;
use rscaler_model::{ActionKind, Alert, Capabilities, MessageReader, Name};
use rscaler_state::{State, is_muted_by_name};

use super::outage::{self, Outage};

/// The receivers that need the outage's present message, and that a peer with these capabilities may contact.
pub(super) fn due(state: &State, outage: &Outage, capabilities: &Capabilities) -> BTreeSet<Name> {
    let mut due = outage.not_notified(&defaults(state));
    if outage.ended.is_none() {
        due.extend(outage.opened.iter().filter(|receiver| needs_resending(state, receiver)).cloned());
    }
    due.retain(|name| {
        state
            .action(name)
            .is_some_and(|action| action.peer_labels.iter().all(|label| capabilities.takes(label)))
    });
    due
}

/// Returns the receivers to notify, or none during a mute. If no route matches the message, all get it, because without the log nothing
/// could report that it reached nobody.
fn defaults(state: &State) -> BTreeSet<Name> {
    let settings = state.settings();
    let labels = outage::labels();
    if is_muted_by_name(state, &Alert::new(labels.clone(), None), wall_clock()) {
        return BTreeSet::new();
    }
    let all: BTreeSet<Name> = settings.notify.iter().cloned().collect();
    let mut routed = all.clone();
    routed.retain(|receiver| settings.routes.get(receiver).is_none_or(|route| route.matches(&labels)));
    if routed.is_empty() { all } else { routed }
}

/// Whether the receiver needs the message repeatedly. Nobody can close an alert in Alertmanager by hand, so the alert must expire if
/// this peer is lost too.
fn needs_resending(state: &State, receiver: &Name) -> bool {
    let Some(ActionKind::Webhook(webhook)) = state.action(receiver).map(|action| &action.kind) else {
        return false;
    };
    webhook.properties().reader == MessageReader::Alertmanager && webhook.body.is_none()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::sync::Arc;

    use rscaler_model::{Action, Spec};
    use rscaler_state::testing::{Driver, name, webhook};

    use super::*;

    fn add_default(driver: &mut Driver, receiver: &str, route: &str, change: impl FnOnce(&mut Action)) {
        let Spec::Action(mut action) = webhook() else { panic!("it is an action") };
        change(Arc::make_mut(&mut action));
        driver.put(receiver, Spec::Action(action));
        driver.change_settings(|settings| settings.notify.push(name(receiver))).unwrap();
        driver
            .change_settings(|settings| _ = settings.routes.insert(name(receiver), route.parse().unwrap()))
            .unwrap();
    }

    fn due_in(driver: &Driver, outage: &Outage, zone: &str) -> Vec<Name> {
        let capabilities =
            Capabilities { work: [format!("zone={zone}")].into(), tasks_max: 1, version: String::new() };
        Vec::from_iter(due(&driver.state, outage, &capabilities))
    }

    #[test]
    fn routes_never_exclude_everybody_and_peer_labels_hold() {
        let mut driver = Driver::with_peers(1);
        let outage = Outage::default();
        add_default(&mut driver, "db", "team=db", |_| ());
        add_default(&mut driver, "web", "team=web", |action| {
            action.peer_labels = ["zone=a".to_string()].into()
        });
        assert_eq!(due_in(&driver, &outage, "a"), [name("db"), name("web")]);
        assert_eq!(due_in(&driver, &outage, "b"), [name("db")]);
        add_default(&mut driver, "pager", "severity=critical", |_| ());
        assert_eq!(due_in(&driver, &outage, "a"), [name("pager")]);
    }

    #[test]
    fn only_a_mute_that_names_the_alert_holds_it_back_and_never_its_end() {
        use rscaler_model::{Clock, WindowScope};
        use rscaler_state::testing::{BEGIN, window};
        let now = wall_clock().0 / 1000 - BEGIN;
        for (selector, until, is_muted) in [
            ("alertname=rscaler.majority-lost", now + 600, true),
            ("alertname=rscaler.majority-lost", now - 1, false),
            ("severity=critical", now + 600, false),
            ("alertname!=disk", now + 600, false),
        ] {
            let mut driver = Driver::with_peers(1);
            add_default(&mut driver, "pager", "severity=critical", |_| ());
            driver.put("mute", window(WindowScope::Alerts(selector.parse().unwrap()), now - 60, until));
            assert_eq!(due_in(&driver, &Outage::default(), "a").is_empty(), is_muted, "{selector}");
            let ended =
                Outage { opened: [name("pager")].into(), ended: Some(Clock::default()), ..Outage::default() };
            assert_eq!(due_in(&driver, &ended, "a"), [name("pager")]);
        }
    }

    #[test]
    fn only_an_alertmanager_gets_the_alert_again() {
        let mut driver = Driver::with_peers(1);
        add_default(&mut driver, "chat", "severity=critical", |_| ());
        add_default(&mut driver, "manager", "severity=critical", |action| {
            let ActionKind::Webhook(webhook) = &mut action.kind else { panic!("it is a webhook") };
            webhook.preset = Some(rscaler_model::Preset::Alertmanager);
        });
        let outage = Outage { opened: [name("chat"), name("manager")].into(), ..Outage::default() };
        assert_eq!(due_in(&driver, &outage, "a"), [name("manager")]);
    }
}
