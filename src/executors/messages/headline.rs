//! The title of a message about alerts with summaries. On a phone, it may be all that is seen.
//!
//! It takes its host and its text from one alert, and starts with what is new.

use rscaler_model::{ActionKind, IncidentEnd, MessageReader, Name, Named, Notification};
use rscaler_state::State;

use super::alerts::Alert;
use super::message::Message;

const SUMMARY_BYTES_MAX: usize = 200;

impl Message {
    /// Replaces the title of a firing. The alerts of a message are listed with the news first.
    pub(super) fn add_headline(
        &mut self,
        state: &State,
        notification: &Notification,
        receiver: Option<&Name>,
    ) {
        if self.status != "firing" || !self.alert.is_of_expression {
            return;
        }
        let mut firing = self.alerts.iter().filter(|alert| alert.status == "firing");
        let (Some(newest), Some(first_firing)) = (self.alerts.first(), firing.next()) else { return };
        let more = firing.count() + self.alerts_left_out as usize;
        // A pager always gets the title of a firing alert, because it shows the title on an open alert.
        let action = receiver.and_then(|name| state.action(name));
        let is_for_pager = action.is_some_and(|action| {
            matches!(&action.kind, ActionKind::Webhook(webhook) if webhook.properties().reader == MessageReader::Pager)
        });
        self.title = if newest.status == "firing" || is_for_pager {
            about_firing(notification, first_firing, more)
        } else {
            let incident = self.incidents.iter().find(|incident| Some(incident.id) == newest.incident);
            about_end(notification, newest, incident.and_then(|incident| incident.end), more + 1)
        };
    }
}

/// Builds the title for an alert that fires. `more` counts the other alerts that fire.
fn about_firing(notification: &Notification, alert: &Alert, more: usize) -> String {
    let firing = Named { count: 1, nodes: Vec::from_iter(alert.host.clone()) };
    let flaps = match &alert.host {
        Some(host) => notification.flapping.nodes.contains(host),
        None => notification.flapping.count as usize > notification.flapping.nodes.len(),
    };
    let flapping = if flaps { firing.clone() } else { Named::default() };
    let one = Notification { firing, flapping, recovered: Named::default(), ..notification.clone() };
    let more = if more > 0 { format!(", and {more} more") } else { String::new() };
    format!("{}: {}{more}", one.title(), summary(alert))
}

/// Builds the title for an alert that has ended. `end` says how its incident ended, and `lasting` counts the alerts that still fire.
fn about_end(notification: &Notification, alert: &Alert, end: Option<IncidentEnd>, lasting: usize) -> String {
    let (_, trigger) = &notification.source;
    let how = match end {
        None | Some(IncidentEnd::Recovered) => "has recovered",
        Some(IncidentEnd::Closed) => "was closed",
        Some(IncidentEnd::Removed) => "is no longer watched",
    };
    let place = alert.host.as_ref().map(|host| format!(" on {host}")).unwrap_or_default();
    let verb = if lasting == 1 { "fires" } else { "fire" };
    format!("{trigger} {how}{place}: {}; {lasting} still {verb}", summary(alert))
}

fn summary(alert: &Alert) -> &str {
    &alert.summary[..alert.summary.floor_char_boundary(SUMMARY_BYTES_MAX)]
}
