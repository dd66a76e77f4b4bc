//! Who may do what, and where. [`caller`] finds out who the caller is.
//!
//! Each endpoint declares its [`Access`], which is checked before its handler runs. Unless it says otherwise, the right must
//! hold everywhere, so a new endpoint is closed to callers whose rights are limited to clusters or labels. `places` says where
//! things are, `shared` who sees what belongs to no cluster, `credentials` who sees values that may be credentials,
//! `acts` who may start which steps, [`jobs`] who may start a
//! job, and `changes` who may change which objects.

mod acts;
pub mod caller;
mod changes;
mod credentials;
mod former;
pub mod jobs;
mod places;
mod release_refs;
mod shared;
mod starter;

use std::borrow::Cow;

use rscaler_model::{
    Alert, Event, EventKind, Grant, Kind, MaintenanceWindow, Name, Object, Place, Revision, Right, Role,
    Timestamp, Trigger, WindowScope,
};
use rscaler_state::State;

pub use self::changes::right_to_change;
use crate::caller::Caller;
pub use crate::credentials::Sight;
pub use crate::starter::may_operate;
use rscaler_types::Problem;
use rscaler_types::ResourceRef;

/// The right to push samples.
pub const PUSH: Right = Right::Role(Role::Push);
/// The right to query series.
pub const QUERY: Right = Right::Role(Role::Query);
/// The right to read.
pub const VIEW: Right = Right::Role(Role::Viewer);
/// The right to run actions.
pub const OPERATE: Right = Right::Role(Role::Operator);
/// The right to change the configuration.
pub const ADMINISTER: Right = Right::Role(Role::Admin);

fn not_found(about: &ResourceRef) -> Problem {
    match about {
        ResourceRef::Object(kind, name) => Problem::not_found(kind.noun(), name),
        ResourceRef::Run(id) => Problem::not_found("run", id),
        ResourceRef::Task(id) => Problem::not_found("task", id),
    }
}

/// Who may call a route.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Access {
    /// Anybody, without a token.
    Public,
    /// The caller must have this right in the place that `On` names.
    Needs(Right, On),
}

/// Where a right must hold.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum On {
    /// The right must hold in the whole control plane.
    Everything,
    /// The right must hold in at least one place. The handler checks the rest, and leaves out what the caller may not see.
    Anywhere,
    /// The right must hold in at least one place, and not only for jobs. This is for objects that all clusters share.
    Shared,
    /// The right must hold in at least one place, and the caller must see the object of this kind that the first path parameter names.
    Seen(Kind),
    /// The right must hold for the object of this kind that the first path parameter names.
    Object(Kind),
    /// The right must hold for the job that the path names, at least in one cluster. The handler checks the start with
    /// [`jobs::may_choose`].
    JobInSomeCluster,
    /// The right must hold for the cluster that the path names, or for a job there. The handler leaves out what belongs to other jobs.
    ClusterOrItsJobs,
    /// The right must hold for the run that the path names.
    Run,
    /// The right must hold for the task that the path names.
    Task,
    /// The caller must be allowed to [read the content](Caller::reads_content) of the file or project that the path names.
    Content(Kind),
}

impl Access {
    /// Every caller with a valid token.
    pub const ANYBODY: Access = Access::Needs(Right::Identity, On::Anywhere);
    /// Callers who may push samples for the whole control plane.
    pub const PUSHER: Access = Access::Needs(PUSH, On::Everything);
    /// Callers who may query the series of the whole control plane.
    pub const QUERIER: Access = Access::Needs(QUERY, On::Everything);
    /// Viewers of the whole control plane.
    pub const VIEWER: Access = Access::Needs(VIEW, On::Everything);
    /// Operators of the whole control plane.
    pub const OPERATOR: Access = Access::Needs(OPERATE, On::Everything);
    /// Admins of the whole control plane.
    pub const ADMIN: Access = Access::Needs(ADMINISTER, On::Everything);
    /// Callers who may open terminals on all hosts.
    pub const TERMINALS: Access = Access::Needs(Right::Terminals, On::Everything);

    /// Requires the same right, but in the place `on`.
    pub const fn on(self, on: On) -> Access {
        match self {
            Access::Public => Access::Public,
            Access::Needs(right, _) => Access::Needs(right, on),
        }
    }

    /// Requires the same right, but for the object that the path names.
    pub const fn of(self, kind: Kind) -> Access {
        self.on(On::Object(kind))
    }

    /// Requires the same right, but in at least one place.
    pub const fn somewhere(self) -> Access {
        self.on(On::Anywhere)
    }
}

impl On {
    /// Returns the name of this place in the OpenAPI description.
    pub fn as_str(self) -> &'static str {
        match self {
            On::Everything => "everywhere",
            On::Anywhere | On::Shared | On::Seen(_) | On::Content(_) => "somewhere",
            On::Object(kind) => kind.as_str(),
            On::JobInSomeCluster => Kind::Job.as_str(),
            On::ClusterOrItsJobs => Kind::Cluster.as_str(),
            On::Run => "run",
            On::Task => "task",
        }
    }
}

/// The caller and the right that a request needs. A stream needs the right for as long as it is open.
#[derive(Clone)]
pub struct Permit {
    /// The sender of the request.
    pub caller: Caller,
    /// The right that the route needs.
    pub right: Right,
    /// Where the right must hold.
    pub on: On,
    /// The first parameter of the path.
    pub parameter: String,
}

impl Permit {
    /// # Errors
    /// 403 if the caller lacks the right, 404 if that depends on something that does not exist.
    pub fn check(&self, state: &State) -> Result<(), Problem> {
        let Permit { caller, right, on, parameter } = self;
        let about = match *on {
            _ if caller.has(*right) => return Ok(()),
            On::Anywhere if caller.has_somewhere(*right) => return Ok(()),
            _ if !caller.has_somewhere(*right) => return Err(caller.lacks(*right, "")),
            On::Everything | On::Anywhere => return caller.need(*right),
            On::Shared => return caller.need_to_see_shared(),
            On::Seen(kind) => {
                // Let an invalid name pass here, because the handler refuses it.
                let Ok(name) = Name::new(parameter) else { return Ok(()) };
                return caller.need_to_see(state, &ResourceRef::Object(kind, name));
            }
            On::Content(kind) => {
                let Ok(name) = Name::new(parameter) else { return Ok(()) };
                return caller.need_content(state, kind, &name);
            }
            On::Object(kind) => Name::new(parameter).ok().map(|name| ResourceRef::Object(kind, name)),
            On::JobInSomeCluster => match Name::new(parameter) {
                Ok(job) if !jobs::granted_clusters(caller, state, &job).is_empty() => return Ok(()),
                job => job.ok().map(|job| ResourceRef::Object(Kind::Job, job)),
            },
            On::ClusterOrItsJobs => match Name::new(parameter) {
                Ok(cluster) if jobs::sees_any_releases(caller, state, &cluster) => return Ok(()),
                cluster => cluster.ok().map(|cluster| ResourceRef::Object(Kind::Cluster, cluster)),
            },
            On::Run => parameter.parse().ok().map(ResourceRef::Run),
            On::Task => parameter.parse().ok().map(ResourceRef::Task),
        };
        let Some(about) = about else {
            let what = if let On::Object(kind) = on { kind.noun() } else { on.as_str() };
            return Err(Problem::not_found(what, parameter.chars().take(80).collect::<String>()));
        };
        caller.need_for(state, *right, &about)
    }

    /// Like [`Permit::check`], but uses the token's current rights instead of those that it had when the request arrived.
    /// It also fails if the request is about a host that has been deleted, so that the host's terminals end.
    pub fn check_again(&self, state: &State) -> Result<(), Problem> {
        if let On::Object(Kind::Node) = self.on
            && Name::new(&self.parameter).is_ok_and(|node| state.node(&node).is_none())
        {
            return Err(Problem::not_found(Kind::Node.noun(), &self.parameter));
        }
        Permit { caller: caller::refreshed(state, &self.caller)?, ..self.clone() }.check(state)
    }
}

impl Caller {
    /// Whether the right holds everywhere.
    pub fn has(&self, right: Right) -> bool {
        self.has_at(right, &Place::default())
    }

    /// Whether the caller has the right in at least one place.
    pub fn has_somewhere(&self, right: Right) -> bool {
        self.grants.iter().any(|grant| grant.gives(right))
    }

    fn has_at(&self, right: Right, place: &Place<'_>) -> bool {
        self.grants.iter().any(|grant| grant.gives(right) && grant.covers(place))
    }

    /// Whether the caller has the right in each of `places`. If there are none, the right must hold for the whole control plane.
    fn has_in_every(&self, right: Right, places: &[Place<'_>]) -> bool {
        self.has(right) || !places.is_empty() && places.iter().all(|place| self.has_at(right, place))
    }

    /// The same caller without its grants for jobs. A caller who may only start a job must not approve its steps.
    pub fn without_jobs(&self) -> Caller {
        let grants = self.grants.iter().filter(|grant| grant.jobs.is_empty()).cloned().collect();
        Caller { grants, ..self.clone() }
    }

    /// The highest role that holds everywhere.
    pub fn role(&self) -> Option<Role> {
        self.grants
            .iter()
            .filter(|grant| !grant.is_limited())
            .map(|grant| grant.role)
            .max_by_key(|role| role.rank())
    }

    /// Refuses callers for whom the right does not hold everywhere.
    pub fn need(&self, right: Right) -> Result<(), Problem> {
        if self.has(right) { Ok(()) } else { Err(self.lacks(right, " for the whole control plane")) }
    }

    /// Returns an error unless the caller has the right in all places of the resource `about`.
    pub fn need_for(&self, state: &State, right: Right, about: &ResourceRef) -> Result<(), Problem> {
        if self.has(right) {
            return Ok(());
        }
        // The same refusal is given whether or not another job exists.
        if let ResourceRef::Object(Kind::Job, job) = about
            && !self.sees_shared()
            && self.grants.iter().all(|grant| !grant.jobs.contains(job))
        {
            return Err(self.lacks(right, " for another job"));
        }
        let places = places::of(state, about).ok_or_else(|| not_found(about))?;
        if self.has_in_every(right, &places) {
            Ok(())
        } else {
            Err(self.lacks(right, &format!(" for {about}")))
        }
    }

    /// Whether the caller has the right in all places of the resource `about`.
    pub fn has_for(&self, state: &State, right: Right, about: &ResourceRef) -> bool {
        self.has(right) || places::of(state, about).is_some_and(|places| self.has_in_every(right, &places))
    }

    /// Whether the caller may read the resource. A caller who may see one host of a cluster may also see the cluster.
    pub fn sees(&self, state: &State, about: &ResourceRef) -> bool {
        match about {
            _ if self.has_for(state, VIEW, about) => true,
            ResourceRef::Object(Kind::Cluster, cluster)
                if self.grants.iter().any(|grant| !grant.labels.0.is_empty()) =>
            {
                state.nodes_of(cluster).any(|node| self.sees_node(state, node))
            }
            ResourceRef::Object(Kind::Job, job) => !jobs::granted_clusters(self, state, job).is_empty(),
            // A caller who sees one of a trigger's clusters sees the trigger, because its alerts would make no sense without it.
            ResourceRef::Object(Kind::Trigger, name) => {
                state.trigger(name).is_some_and(|trigger| self.sees_any_cluster_of(state, trigger))
            }
            ResourceRef::Object(Kind::Dashboard, name) => {
                let dashboard =
                    state.spec(Kind::Dashboard, name).and_then(|spec| spec.get::<rscaler_model::Dashboard>());
                self.sees_shared() && dashboard.is_some_and(|dashboard| dashboard.cluster.is_none())
            }
            ResourceRef::Object(kind, name) if shared::is_shared(*kind) => {
                self.sees_shared() || self.used_by_jobs(state).contains(&(*kind, name.clone()))
            }
            ResourceRef::Object(..) | ResourceRef::Run(_) | ResourceRef::Task(_) => false,
        }
    }

    fn sees_any_cluster_of(&self, state: &State, trigger: &Trigger) -> bool {
        let is_seen = |cluster: &Name| self.sees(state, &ResourceRef::Object(Kind::Cluster, cluster.clone()));
        match trigger.only_cluster() {
            Some(cluster) => is_seen(cluster),
            None => state
                .objects_of(Kind::Cluster)
                .any(|(cluster, _)| trigger.covers(cluster) && is_seen(cluster)),
        }
    }

    /// Returns an error unless the caller [`sees`](Caller::sees) the resource.
    pub fn need_to_see(&self, state: &State, about: &ResourceRef) -> Result<(), Problem> {
        if self.sees(state, about) { Ok(()) } else { self.need_for(state, VIEW, about) }
    }

    /// Whether the caller may read a host.
    pub fn sees_node(&self, state: &State, node: &Name) -> bool {
        self.has(VIEW) || self.sees(state, &ResourceRef::Object(Kind::Node, node.clone()))
    }

    /// Whether the caller has the right for an alert's host or cluster, or else for the alert's whole trigger.
    pub fn has_for_alert(&self, state: &State, right: Right, trigger: &Name, alert: &Alert) -> bool {
        let has_for =
            |kind, name: &Name| self.has_for(state, right, &ResourceRef::Object(kind, name.clone()));
        // Use the alert's host only if it is still in the alert's cluster, because it may have moved since.
        let node = alert
            .node
            .as_ref()
            .filter(|node| state.node(node).map(|host| &host.cluster) == alert.cluster.as_ref());
        self.has(right)
            || node.is_some_and(|node| has_for(Kind::Node, node))
            || alert.cluster.as_ref().is_some_and(|cluster| has_for(Kind::Cluster, cluster))
            || alert.cluster.is_none() && has_for(Kind::Trigger, trigger)
    }

    /// Callers with limited rights see their own events, and those about their clusters and nodes.
    pub fn sees_event(&self, state: &State, event: &Event) -> bool {
        if self.has(VIEW) || event.origin.actor == self.actor {
            return true;
        }
        if let (EventKind::Deleted(kind, name), Some(Revision::Object(Some(object), _))) =
            (&event.kind, &event.revision)
        {
            return !kind.is_of_access() && self.has_in_every(VIEW, &places::of_object(state, name, object));
        }
        let of_node = event.node_of_trigger().map(|node| ResourceRef::Object(Kind::Node, node));
        ResourceRef::of_event(&event.kind).into_iter().chain(of_node).chain(cluster_of_alert(event)).any(
            |about| {
                let fits = match &about {
                    ResourceRef::Object(kind, name) => {
                        !kind.is_of_access() && existed_at(state, *kind, name, event.at)
                    }
                    ResourceRef::Run(_) | ResourceRef::Task(_) => true,
                };
                fits && self.has_for(state, VIEW, &about)
            },
        )
    }

    /// Whether the caller may see a version of a maintenance window that was stored at `at`, even if the window is gone.
    pub fn sees_window(&self, state: &State, name: &Name, version: &Object, at: Timestamp) -> bool {
        let has_same_scope = match version.spec.get::<MaintenanceWindow>().map(|window| &window.scope) {
            Some(WindowScope::Node(node)) => existed_at(state, Kind::Node, node, at),
            Some(WindowScope::Cluster(cluster)) => existed_at(state, Kind::Cluster, cluster, at),
            Some(WindowScope::Trigger(trigger)) => existed_at(state, Kind::Trigger, trigger, at),
            Some(WindowScope::Labels(_) | WindowScope::Alerts(_)) => true,
            None => false,
        };
        has_same_scope && self.has_in_every(VIEW, &places::of_object(state, name, version))
    }

    /// Builds the error that says that the caller lacks `right`. `place` is empty, or says for what the right is needed.
    pub fn lacks(&self, right: Right, place: &str) -> Problem {
        let place = if self.grants.iter().any(Grant::is_limited) { place } else { "" };
        let needed = match right {
            Right::Identity => "a role".to_string(),
            Right::Role(role) => format!("role {}", rscaler_types::Role::from(role).as_str()),
            Right::Terminals => "the right `terminals`".to_string(),
            Right::Secrets => "the right `secrets`".to_string(),
        };
        let mut has: Vec<String> =
            self.grants.iter().take(6).map(|grant| rscaler_types::Grant::from(grant).to_string()).collect();
        has.extend((self.grants.len() > has.len()).then(|| "more".to_string()));
        let has = if has.is_empty() { "no role".to_string() } else { format!("role {}", has.join("; ")) };
        Problem::forbidden(format!("this needs {needed}{place}; {} has {has}", self.actor))
    }
}

/// Whether the object that has this name now already existed at that time. If not, the name may have belonged to
/// somebody else's object then.
fn existed_at(state: &State, kind: Kind, name: &Name, at: Timestamp) -> bool {
    state.object(kind, name).is_some_and(|object| object.meta.created <= at)
}

/// Returns the cluster of a firing or recovery event that is not about a single host.
fn cluster_of_alert(event: &Event) -> Option<ResourceRef> {
    let fact = event.fact.as_ref()?;
    if fact.host.is_some()
        || !matches!(event.kind, EventKind::TriggerFired { .. } | EventKind::TriggerRecovered(_))
    {
        return None;
    }
    Some(ResourceRef::Object(Kind::Cluster, fact.cluster.clone()?))
}

/// Redacts an event that the caller [may see](Caller::sees_event). If the caller may not view the event's host or cluster, the
/// stored fact is removed, so that the caller learns only what the message says.
pub fn redact_event<'a>(caller: &Caller, state: &State, event: &'a Event) -> Cow<'a, Event> {
    let Some(fact) = &event.fact else { return Cow::Borrowed(event) };
    let cluster = fact.cluster.clone().map(|cluster| ResourceRef::Object(Kind::Cluster, cluster));
    let is_own = caller.has(VIEW)
        || match &fact.host {
            Some(host) => {
                caller.sees_node(state, host)
                    || cluster.is_some_and(|cluster| caller.has_for(state, VIEW, &cluster))
            }
            None => cluster.is_none_or(|cluster| caller.sees(state, &cluster)),
        };
    if is_own { Cow::Borrowed(event) } else { Cow::Owned(Event { fact: None, ..event.clone() }) }
}
