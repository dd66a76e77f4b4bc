use rscaler_model::{Kind, Name, Recurrence, Spec, Timestamp, WindowScope};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::documents::variants::same_variants;
use crate::{Document, FieldError, Fields, Filter, Labels, Lookup, ScheduleTimes, Span, Time};

/// The end of a recurring window that never ends: the year 9000.
const FOREVER: Timestamp = Timestamp(221_845_392_000_000);

/// A mute: a period in which triggers neither fire nor send reminders. With `only`, triggers fire, but either their notifications or
/// their steps are suppressed.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct MaintenanceWindow {
    /// The cluster whose triggers are muted. Give one of `cluster`, `node`, `trigger`, `node_labels` and `alert_labels`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub cluster: Option<Name>,
    /// The host for which no trigger fires.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub node: Option<Name>,
    /// The trigger to mute.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub trigger: Option<Name>,
    /// No trigger fires for the hosts with these labels.
    #[serde(default, skip_serializing_if = "Labels::is_empty")]
    #[schema(value_type = String, example = "zone=b", required = false)]
    pub node_labels: Labels,
    /// Mutes the alerts with these labels. The labels of their hosts count, too.
    #[serde(default, skip_serializing_if = "Labels::is_empty")]
    #[schema(value_type = String, example = "mountpoint=/var", required = false)]
    pub alert_labels: Labels,
    /// When it begins, such as `2026-02-03T04:05:06Z`. With `cron` it is optional, and the window never opens before it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Time, required = false)]
    pub from: Option<Time>,
    /// When it ends; must be after `from`. With `cron` it is optional, and the window is never open after it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Time, required = false)]
    pub to: Option<Time>,
    /// For a recurring window: when it opens, as the five fields of a crontab.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(example = "0 2 * * 0")]
    pub cron: Option<String>,
    /// The time zone of `cron`. Default: `UTC`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(example = "Europe/Madrid")]
    pub time_zone: Option<String>,
    /// With `cron`: how long it stays open each time.
    #[serde(default, rename = "for", skip_serializing_if = "Option::is_none")]
    pub length: Option<Span>,
    /// The reason, for others to read.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub reason: String,
    /// Suppresses only `messages`, so that steps still run, or only `steps`, so that receivers are still notified. Empty: both.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub only: Option<WindowPart>,
}

/// What follows when a trigger fires: `messages` to its receivers, and its `steps`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum WindowPart {
    /// Its notifications.
    Messages,
    /// The run of its steps.
    Steps,
}

same_variants! {
    WindowPart { Messages, Steps }
}

/// When a window that recurs is open now, or next.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct WindowOpening {
    /// The name of the window.
    #[schema(value_type = String)]
    pub window: Name,
    /// When it opens.
    pub from: Time,
    /// When it closes.
    pub to: Time,
}

impl WindowOpening {
    /// The opening of this window.
    pub fn new(window: Name, (from, to): (Timestamp, Timestamp)) -> WindowOpening {
        WindowOpening { window, from: from.into(), to: to.into() }
    }
}

fn is_of_cluster(window: &rscaler_model::MaintenanceWindow, find: Lookup<'_>, wanted: &str) -> bool {
    let Ok(wanted) = Name::new(wanted) else { return false };
    match &window.scope {
        WindowScope::Cluster(cluster) => *cluster == wanted,
        WindowScope::Node(node) => {
            matches!(find(Kind::Node, node), Some(Spec::Node(node)) if node.cluster == wanted)
        }
        WindowScope::Trigger(name) => {
            matches!(find(Kind::Trigger, name), Some(Spec::Trigger(trigger)) if trigger.covers(&wanted))
        }
        WindowScope::Labels(_) | WindowScope::Alerts(_) => true,
    }
}

impl Document for MaintenanceWindow {
    const KIND: Kind = Kind::MaintenanceWindow;
    const FILTERS: &'static [Filter<rscaler_model::MaintenanceWindow>] = &[(
        "cluster",
        "Only windows of this cluster, its hosts or its triggers, and those for labels.",
        is_of_cluster,
    )];
    type Content = rscaler_model::MaintenanceWindow;

    fn convert(self) -> Result<Fields, Vec<FieldError>> {
        let scopes = [
            ("/cluster", self.cluster.map(WindowScope::Cluster)),
            ("/node", self.node.map(WindowScope::Node)),
            ("/trigger", self.trigger.map(WindowScope::Trigger)),
            ("/node_labels", unless_empty(self.node_labels).map(WindowScope::Labels)),
            ("/alert_labels", unless_empty(self.alert_labels).map(WindowScope::Alerts)),
        ];
        let mut given = scopes.into_iter().filter_map(|(field, scope)| Some((field, scope?)));
        let scope = match (given.next(), given.next()) {
            (Some((_, scope)), None) => scope,
            (_, second) => {
                let detail = "give one of `cluster`, `node`, `trigger`, `node_labels` and `alert_labels`";
                return Err(field_error(second.map_or("/cluster", |(field, _)| field), detail));
            }
        };
        let recurs = self.cron.is_some() || self.time_zone.is_some() || self.length.is_some();
        let from = time_or_default(self.from, recurs.then_some(Timestamp(0)), "/from")?;
        let to = time_or_default(self.to, recurs.then_some(FOREVER), "/to")?;
        let mut window = rscaler_model::MaintenanceWindow {
            scope,
            from,
            to,
            reason: self.reason,
            only: self.only.map(Into::into),
            recurrence: None,
        };
        if !recurs {
            return Ok(Fields::Ready(Spec::MaintenanceWindow(window)));
        }
        let cron = self.cron.ok_or_else(|| {
            field_error("/cron", "`for` and `time_zone` are for a window that recurs, so it needs this")
        })?;
        let length = self
            .length
            .ok_or_else(|| field_error("/for", "say how long it stays open each time, such as `2h`"))?;
        let (times, _) =
            ScheduleTimes { cron: Some(cron), time_zone: self.time_zone, every: None }.convert()?;
        window.recurrence = Some(Recurrence { times, length: length.into() });
        Ok(Fields::Ready(Spec::MaintenanceWindow(window)))
    }

    fn show(window: &rscaler_model::MaintenanceWindow) -> Self {
        let recurrence = window.recurrence.as_ref();
        let ScheduleTimes { cron, time_zone, .. } =
            recurrence.map(|recurrence| ScheduleTimes::of(&recurrence.times)).unwrap_or_default();
        let mut shown = MaintenanceWindow {
            cluster: None,
            node: None,
            trigger: None,
            node_labels: Labels::default(),
            alert_labels: Labels::default(),
            from: (recurrence.is_none() || window.from != Timestamp(0)).then(|| window.from.into()),
            to: (recurrence.is_none() || window.to != FOREVER).then(|| window.to.into()),
            cron,
            time_zone,
            length: recurrence.map(|recurrence| recurrence.length.into()),
            reason: window.reason.clone(),
            only: window.only.map(Into::into),
        };
        match window.scope.clone() {
            WindowScope::Cluster(cluster) => shown.cluster = Some(cluster),
            WindowScope::Node(node) => shown.node = Some(node),
            WindowScope::Trigger(trigger) => shown.trigger = Some(trigger),
            WindowScope::Labels(labels) => shown.node_labels = Labels(labels),
            WindowScope::Alerts(labels) => shown.alert_labels = Labels(labels),
        }
        shown
    }
}

fn time_or_default(
    time: Option<Time>,
    default: Option<Timestamp>,
    pointer: &str,
) -> Result<Timestamp, Vec<FieldError>> {
    time.map(|time| time.0).or(default).ok_or_else(|| field_error(pointer, "this field is needed"))
}

fn unless_empty(labels: Labels) -> Option<rscaler_model::LabelSelector> {
    (!labels.is_empty()).then_some(labels.0)
}

fn field_error(pointer: &str, detail: &str) -> Vec<FieldError> {
    vec![FieldError::new(pointer, detail)]
}
