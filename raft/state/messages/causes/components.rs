//! Which components an alert reports as broken, and which ones it depends on.

use rscaler_command::built_in::BuiltIn;
use rscaler_model::{Alert, CounterSource, FailureKind, Kind, Name, Signal, Via};

use super::checks;
use crate::State;
use crate::incidents::{Place, server_of};
use crate::messages::versioned;
use crate::samples::is_plugin;

/// The trigger label that holds the name of the suggestion from which the trigger was created.
const OFFERED: &str = "suggestion";
/// The label of a trigger with the name of its pack.
const PACK: &str = "pack";
/// The label of an alert that names a unit of systemd.
const UNIT: &str = "name";
/// The label that names the systemd unit in an alert about a container. There, `name` holds the container's name.
const UNIT_OF_CONTAINER: &str = "unit";
/// The label of an alert about a container that names it.
const CONTAINER: &str = "name";
/// The label of an alert about a server that names the container in which it runs.
const CONTAINER_OF_SERVER: &str = "container";
/// The suggested triggers about one unit, and those about one file system. A later entry explains the alerts of earlier entries.
const UNIT_TRIGGERS: [&str; 5] = ["stopped-unit", "failed-unit", "crash-loop", "failed-job", "not-running"];
const DISK_TRIGGERS: [&str; 3] = ["disk-trend", "disk-filling", "disk-full"];

/// A part of the infrastructure that can fail, and on which other parts may depend.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Component {
    Host(Name),
    /// The route through this jump host. The hosts behind it report its failure, even if no trigger watches the jump host.
    Path(Name),
    /// A target that several stored triggers may report: a site or a counter, or the whole host if the text is empty.
    Target(Option<Name>, String),
    /// The check that a counter makes on a host or for a cluster.
    Check(Place, Name),
    /// A probed site, identified by the probe's label `instance`.
    Site(Place, String),
    Server {
        node: Name,
        job: String,
        server: String,
    },
    Unit(Name, String),
    Container(Name, String),
    /// The space of the file system at a mount point.
    Disk(Name, String),
}

/// Classifies a trigger by the kind of failure that its alerts report.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    /// The built-in trigger for failing checks.
    CheckFails,
    HostDown,
    /// A mount does not answer. This also makes the host's reading incomplete.
    DeadMount,
    /// A systemd unit fails. The number is the trigger's position in [`UNIT_TRIGGERS`].
    UnitFails(usize),
    /// A file system fills up. The number is the trigger's position in [`DISK_TRIGGERS`].
    DiskFills(usize),
    ServerDown,
    /// A container has stopped, or keeps restarting.
    ContainerFails,
    /// Any other trigger of a pack.
    OfServer,
    Conditions,
    /// A trigger with an expression. Only the signals of its alerts show what they are about.
    Expression,
}

impl Role {
    pub(super) fn of(state: &State, trigger: &Name) -> Role {
        let Some(object) = state.object(Kind::Trigger, trigger) else {
            let is_of_checks = trigger.as_str() == BuiltIn::CheckFails.as_str();
            return if is_of_checks { Role::CheckFails } else { Role::Expression };
        };
        let offered = object.meta.labels.get(OFFERED).map_or("", String::as_str);
        if let Some(rank) = UNIT_TRIGGERS.iter().position(|known| *known == offered) {
            return Role::UnitFails(rank);
        }
        if let Some(rank) = DISK_TRIGGERS.iter().position(|known| *known == offered) {
            return Role::DiskFills(rank);
        }
        match (object.meta.labels.get(PACK), offered) {
            (Some(pack), _) if offered.strip_suffix("-down") == Some(pack.as_str()) => Role::ServerDown,
            (Some(_), "containers-stopped" | "containers-restarting") => Role::ContainerFails,
            (Some(_), _) => Role::OfServer,
            (None, "host-down") => Role::HostDown,
            (None, "dead-mount") => Role::DeadMount,
            _ if state.conditions_of(trigger).is_some() => Role::Conditions,
            _ => Role::Expression,
        }
    }

    /// Whether alerts of this role can be the cause of alerts of the role `effect`.
    pub(super) fn may_explain(self, effect: Role) -> bool {
        match (self, effect) {
            (Role::UnitFails(own), Role::UnitFails(other))
            | (Role::DiskFills(own), Role::DiskFills(other)) => own > other,
            (Role::ServerDown, Role::UnitFails(_) | Role::OfServer | Role::CheckFails)
            | (Role::ContainerFails, Role::UnitFails(_) | Role::ServerDown)
            | (Role::DeadMount, Role::CheckFails) => true,
            _ => self.is_about_readings() && effect.is_about_readings(),
        }
    }

    fn is_about_readings(self) -> bool {
        matches!(self, Role::CheckFails | Role::HostDown | Role::Conditions | Role::Expression)
    }
}

/// The failed reading that an alert is about.
#[derive(PartialEq, Eq)]
pub(super) enum Failure {
    /// The host's readings fail, and the alert names no counter.
    Host,
    /// The reading of this counter fails.
    Check(Name),
    /// The probe that the alert's `instance` label names fails.
    Site,
}

impl Failure {
    pub(super) fn of(state: &State, role: Role, alert: &Alert, signal: Option<&Signal>) -> Option<Failure> {
        match (role, signal) {
            (Role::HostDown, _) => Some(Failure::Host),
            (Role::CheckFails, _) => Name::new(alert.label("counter")).ok().map(Failure::Check),
            (Role::Conditions, _) => Failure::of_condition(state, alert),
            (Role::Expression, Some(Signal::Check(Some(counter)))) => Some(Failure::Check(counter.clone())),
            (Role::Expression, Some(Signal::Check(None))) => Failure::of_labels(state, alert),
            _ => None,
        }
    }

    fn of_condition(state: &State, alert: &Alert) -> Option<Failure> {
        let counter = Name::new(alert.label("counter")).ok()?;
        if !alert.labels.contains_key("no_data") {
            if !is_plugin(state, &counter) {
                return None;
            }
            checks::status(state, alert.node.as_ref()?, &counter)?.plugin_alert(state.counter(&counter)?)?;
        }
        Some(Failure::Check(counter))
    }

    fn of_labels(state: &State, alert: &Alert) -> Option<Failure> {
        if let Some(job) = alert.labels.get("job") {
            return Name::new(job).ok().map(Failure::Check);
        }
        let instance = alert.label("instance");
        let Some(node) = &alert.node else { return (!instance.is_empty()).then_some(Failure::Site) };
        if instance.is_empty() || instance == node.as_str() {
            return (alert.value() == Some(0.0)).then_some(Failure::Host);
        }
        let mut failing = state.troubled_checks_after(Some(node), None).map(|((_, counter), _)| counter);
        let probe =
            failing.find(|counter| checks::site(state, Some(node), counter).as_deref() == Some(instance));
        probe.cloned().map(Failure::Check)
    }
}

/// The components that an alert may report, except for its path. `reports` checks the rest for each effect.
pub(super) fn reported(role: Role, alert: &Alert, failure: Option<&Failure>) -> Vec<Component> {
    let place = Place::of(alert.node.as_ref(), alert.cluster.as_ref());
    let mut found = Vec::new();
    if let Some(node) = &alert.node
        && failure.is_some()
    {
        found.push(Component::Host(node.clone()));
    }
    if matches!(role, Role::Expression | Role::HostDown) {
        found.extend(failure.map(|failure| target(alert, failure)));
    }
    match (role, failure) {
        (Role::CheckFails, _) => {}
        (_, Some(Failure::Check(counter))) => found.push(Component::Check(place, counter.clone())),
        (_, Some(Failure::Site)) => found.push(Component::Site(place, alert.label("instance").to_string())),
        (Role::ServerDown | Role::DeadMount, _) => {
            found.extend(Name::new(alert.label("job")).ok().map(|counter| Component::Check(place, counter)));
            found.extend(server(alert, alert.label("job")));
            found.extend(unit(alert, UNIT));
        }
        (Role::ContainerFails, _) => {
            found.extend(unit(alert, UNIT_OF_CONTAINER));
            found.extend(container(alert, CONTAINER));
        }
        (Role::UnitFails(_), _) => found.extend(unit(alert, UNIT)),
        (Role::DiskFills(_), _) => found.extend(disk(alert)),
        _ => {}
    }
    found
}

/// The components that an alert depends on, the most remote first.
pub(super) fn needed(state: &State, role: Role, alert: &Alert, failure: Option<&Failure>) -> Vec<Component> {
    let mut found = Vec::new();
    if let Some((node, failure)) = alert.node.as_ref().zip(failure) {
        let needs_host = matches!(failure, Failure::Check(counter) if may_need_host(state, node, counter));
        if needs_host || *failure == Failure::Host {
            let blocking = state.reachability(node).failed_hop;
            found.extend(
                checks::failing_jumps(state, node, blocking).into_iter().cloned().map(Component::Host),
            );
            found.extend(blocking.cloned().map(Component::Path));
        }
        if needs_host {
            found.push(Component::Host(node.clone()));
        }
        // The hosts behind a jump host may have been reported before the jump host itself.
        if needs_host && role == Role::CheckFails {
            found.push(Component::Path(node.clone()));
        }
    }
    match (role, failure) {
        (Role::CheckFails, Some(Failure::Check(counter))) => {
            found.extend(same_check(state, alert, counter));
            found.extend(server(alert, counter.as_str()));
        }
        (Role::ServerDown, _) if versioned::do_containers_explain_servers(state) => {
            found.extend(container(alert, CONTAINER_OF_SERVER));
        }
        (Role::OfServer, _) => found.extend(server(alert, alert.label("job"))),
        (Role::UnitFails(_), _) => found.extend(unit(alert, UNIT)),
        (Role::DiskFills(_), _) => found.extend(disk(alert)),
        (Role::Expression, Some(failure)) => found.push(target(alert, failure)),
        _ => {}
    }
    found
}

/// Whether the failure of a check may be caused by its host. This includes timeouts, because `host-down` also fires for a host that accepts
/// connections, but hangs or can't run the reading.
fn may_need_host(state: &State, node: &Name, name: &Name) -> bool {
    let failure = checks::status(state, node, name).and_then(|status| status.failure.as_ref());
    let Some(((kind, _), counter)) = failure.zip(state.counter(name)) else { return false };
    match counter.source {
        CounterSource::Linux(_) => !kind.has_samples(),
        CounterSource::Ssh(_) if *kind == FailureKind::TimedOut => true,
        _ => checks::fails_with_host(state, node, name),
    }
}

/// The names under which another alert can report the same check. An aggregation may have dropped its cluster or its job.
fn same_check(state: &State, alert: &Alert, counter: &Name) -> Vec<Component> {
    let node = alert.node.as_ref();
    let cluster = alert.cluster.as_ref();
    let mut found = vec![Component::Check(Place::of(node, cluster), counter.clone())];
    if node.is_none() {
        found.push(Component::Check(Place::Plane, counter.clone()));
    }
    // Only a probe from a peer identifies a site. If it is probed through SSH, the same URL is a different site on each host.
    if checks::probe(state, counter).is_some_and(|probe| probe.via == Via::Peer)
        && let Some(site) = checks::site(state, node, counter)
    {
        found.push(Component::Site(Place::of(None, cluster), site.clone()));
        found.push(Component::Site(Place::Plane, site));
    }
    found
}

fn target(alert: &Alert, failure: &Failure) -> Component {
    let instance = alert.label("instance");
    let names_site = !instance.is_empty() && instance != alert.label("node");
    let name = match failure {
        Failure::Host => "",
        Failure::Check(counter) if !names_site => counter.as_str(),
        _ => instance,
    };
    Component::Target(alert.node.clone(), name.to_string())
}

fn disk(alert: &Alert) -> Option<Component> {
    Some(Component::Disk(alert.node.clone()?, alert.labels.get("mountpoint")?.clone()))
}

fn server(alert: &Alert, counter: &str) -> Option<Component> {
    let server = server_of(alert)?.clone();
    Some(Component::Server { node: alert.node.clone()?, job: counter.to_string(), server })
}

fn unit(alert: &Alert, label: &str) -> Option<Component> {
    let name = alert.labels.get(label).filter(|name| !name.is_empty())?;
    Some(Component::Unit(alert.node.clone()?, name.clone()))
}

fn container(alert: &Alert, label: &str) -> Option<Component> {
    Some(Component::Container(alert.node.clone()?, alert.labels.get(label)?.clone()))
}
