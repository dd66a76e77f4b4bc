//! What is wrong now, and the windows that recur.

use rscaler_access::caller::Caller;
use rscaler_access::{Access, VIEW};
use rscaler_model::{Kind, LabelSelector, Name, Spec};
use rscaler_state::{ActiveAlert, State};
use rscaler_types::{Alert, List, ResourceRef, Standing, WindowOpening};

use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;

/// The most alerts in a list.
const LISTED_MAX: usize = 100_000;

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

/// The alerts of a trigger that the caller may see: all, or those about the caller's nodes and clusters.
pub(crate) fn visible(state: &State, caller: &Caller, trigger: &Name) -> Vec<ActiveAlert> {
    let sees_all =
        caller.has(VIEW) || caller.has_for(state, VIEW, &ResourceRef::Object(Kind::Trigger, trigger.clone()));
    let is_visible = |it: &ActiveAlert| match (&it.alert.node, &it.alert.cluster) {
        _ if sees_all => true,
        (Some(node), _) => caller.sees_node(state, node),
        (None, Some(cluster)) => {
            caller.has_for(state, VIEW, &ResourceRef::Object(Kind::Cluster, cluster.clone()))
        }
        (None, None) => false,
    };
    state.alerts_of(trigger).take(rscaler_model::Alert::PER_TRIGGER_MAX).filter(is_visible).collect()
}

/// Calls `look` for each trigger that may have alerts. The state is locked for one at a time.
pub(crate) fn of_each_trigger<T>(request: &Request, look: impl Fn(&State, &Name) -> Vec<T>) -> Vec<T> {
    let handle = request.ctx.handle();
    let triggers: Vec<Name> = handle.read(|state| state.watching_triggers().cloned().collect());
    triggers.iter().flat_map(|name| handle.read(|state| look(state, name))).take(LISTED_MAX).collect()
}

async fn list(request: Request) -> Answer {
    let mut query = request.query()?;
    let only = query.value::<Name>("trigger")?;
    let wanted = query.word::<Standing>("state")?;
    let selector = query.value::<LabelSelector>("selector")?;
    let caller = request.caller()?;
    let found = of_each_trigger(&request, |state, trigger| {
        if only.as_ref().is_some_and(|only| only != trigger) {
            return Vec::new();
        }
        let mut alerts = visible(state, caller, trigger);
        alerts
            .retain(|it| selector.iter().all(|selector| selector.matches(&state.matched_labels(&it.alert))));
        let mutes = state.mutes_of(trigger, alerts.iter().map(|it| &*it.alert));
        alerts.into_iter().zip(mutes).map(|(alert, mute)| (trigger.clone(), alert, mute)).collect()
    });
    let alerts =
        found.into_iter().map(|(trigger, alert, mute)| Alert::new(&trigger, alert.phase, &alert.alert, mute));
    let mut alerts: Vec<Alert> = alerts.filter(|it| wanted.is_none_or(|wanted| it.state == wanted)).collect();
    alerts
        .sort_by_key(|it| (std::cmp::Reverse(it.fired.map(|at| at.0)), it.trigger.clone(), it.node.clone()));
    reply::paged(query, alerts)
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
