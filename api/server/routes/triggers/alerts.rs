//! Lists the current alerts and the recurring maintenance windows.

use rscaler_access::caller::Caller;
use rscaler_access::{Access, QUERY, VIEW};
use rscaler_model::holds::HoldReport;
use rscaler_model::{Kind, LabelSelector, Name, Spec};
use rscaler_state::{ALERTS_LISTED_MAX, ActiveAlert, State, holds};
use rscaler_types::{Alert, List, ResourceRef, Standing, WindowOpening};

use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use crate::routes::resources::cursor;

/// How many alerts are looked at while the state is first locked, unless the page is larger.
const SHOWN_AT_ONCE: usize = 1000;
/// At most this many alerts are examined each time that the state is locked.
const PART_MAX: usize = 8000;

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get("/api/v1/alerts", Access::VIEWER.somewhere(), "Lists the alerts that fire or are pending", list)
            .describe("Firing alerts come first, newest first. The list includes the alerts about the control plane itself.")
            .pages()
            .query("trigger", "Only alerts of this trigger.")
            .query("state", "Only alerts in this state: `firing`, `recovering` or `pending`.")
            .query("selector", "Only alerts with these labels, such as `node=web01` or `cluster=web,severity!=info`. The labels of their hosts count, too.")
            .answers::<List<Alert>>(200, "One page of the list."),
        Endpoint::get("/api/v1/window-openings", Access::VIEWER.somewhere(), "Lists when recurring maintenance windows are open", openings)
            .pages()
            .answers::<List<WindowOpening>>(200, "One page of the list: the present or next opening of each window."),
    ]
}

/// The alerts of a trigger that the caller may see.
pub(crate) fn visible(state: &State, caller: &Caller, trigger: &Name) -> Vec<ActiveAlert> {
    let all = state.alerts_of(trigger).take(rscaler_model::Alert::PER_TRIGGER_MAX);
    all.filter(|active| caller.has_for_alert(state, QUERY, trigger, &active.alert)).collect()
}

/// Alerts of one trigger as the API shows them.
pub(super) fn show(state: &State, trigger: &Name, alerts: &[ActiveAlert]) -> Vec<Alert> {
    let reports = holds::of_messages(state, trigger, alerts.iter().map(|active| &*active.alert));
    alerts.iter().zip(reports).map(|(active, report)| show_alert(state, trigger, active, report)).collect()
}

fn show_alert(state: &State, trigger: &Name, active: &ActiveAlert, report: Option<HoldReport>) -> Alert {
    let mut shown = Alert::new(trigger, active.phase, &active.alert, report.map(Into::into));
    shown.incident =
        if active.phase.is_active() { state.incident_of_alert(trigger, &active.alert) } else { None };
    let acknowledged = shown.incident.and_then(|id| state.incident(id)?.acknowledged.as_ref());
    shown.acknowledged_by = acknowledged.map(|acknowledgement| acknowledgement.by.to_string());
    shown
}

/// Calls `read_alerts` for each trigger that may have alerts. The state is locked for one at a time.
pub(crate) fn of_each_trigger<T>(request: &Request, read_alerts: impl Fn(&State, &Name) -> Vec<T>) -> Vec<T> {
    let handle = request.ctx.handle();
    let triggers: Vec<Name> = handle.read(|state| state.watching_triggers().cloned().collect());
    triggers
        .iter()
        .flat_map(|name| handle.read(|state| read_alerts(state, name)))
        .take(ALERTS_LISTED_MAX)
        .collect()
}

fn matches_selector(state: &State, active: &ActiveAlert, selector: Option<&LabelSelector>) -> bool {
    selector.is_none_or(|selector| selector.matches(&state.matched_labels(&active.alert)))
}

/// Lists one page of alerts, and builds only the alerts of that page. The cursor is the number of alerts before the page, including those
/// that were not shown.
async fn list(request: Request) -> Answer {
    let mut query = request.query()?;
    let only = query.value::<Name>("trigger")?;
    let wanted = query.word::<Standing>("state")?;
    let selector = query.value::<LabelSelector>("selector")?;
    let limit = query.limit()?;
    let before = cursor::<usize>(&mut query)?.unwrap_or(0);
    query.finish()?;
    let caller = request.caller()?;
    let handle = request.ctx.handle();
    let mut triggers: Vec<Name> = handle.read(|state| state.watching_triggers().cloned().collect());
    triggers.retain(|name| only.as_ref().is_none_or(|only| only == name));
    let is_wanted = |standing: rscaler_model::Standing| wanted.is_none_or(|wanted| wanted == standing.into());
    let mut items = Vec::new();
    let mut part = before..before.saturating_add((limit + 1).max(SHOWN_AT_ONCE));
    while items.len() <= limit {
        let scanned = handle.read(|state| {
            let listed = state.listed_alerts(&triggers, &is_wanted, part.clone());
            for (position, (trigger, subject)) in part.clone().zip(&listed) {
                let found = state.active_alert(trigger, subject).filter(|active| {
                    caller.has_for_alert(state, VIEW, trigger, &active.alert)
                        && matches_selector(state, active, selector.as_ref())
                });
                items.extend(
                    show(state, trigger, found.as_slice()).into_iter().map(|alert| (position, alert)),
                );
                if items.len() > limit {
                    break;
                }
            }
            listed.len()
        });
        if scanned < part.len() || part.is_empty() {
            break;
        }
        // Double the size of the next part, because each part has to sort all alerts again and a filter may match only a few.
        part = part.end..part.end + (2 * part.len()).min(PART_MAX);
    }
    let next = items.get(limit).map(|(position, _)| position.to_string());
    reply::ok(&List { items: items.into_iter().take(limit).map(|(_, alert)| alert).collect(), next })
}

async fn openings(request: Request) -> Answer {
    let caller = request.caller()?;
    let openings: Vec<WindowOpening> = request.ctx.handle().read(|state| {
        let windows = state.objects_of(Kind::MaintenanceWindow).filter(|(name, object)| {
            matches!(&object.spec, Spec::MaintenanceWindow(window) if window.recurrence.is_some())
                && caller.sees(state, &ResourceRef::Object(Kind::MaintenanceWindow, (*name).clone()))
        });
        windows
            .filter_map(|(name, object)| {
                Some(WindowOpening::new(name.clone(), state.opening_of(name, object)?))
            })
            .collect()
    });
    reply::paged(request.query()?, openings)
}
