//! Finds the places (clusters, labels and jobs) of a resource, which grants are matched against. A right to a resource must hold in all of
//! its places.

use rscaler_model::{
    Action, ClusterSelector, JobCall, Kind, LabelCondition, MaintenanceWindow, Name, Object, Place, Run,
    RunId, ScalingPolicy, Scope, Spec, Step, Target, Timestamp, Trigger, WindowScope,
};
use rscaler_state::State;
use rscaler_types::ResourceRef;

/// This label names the cluster to which a shared object belongs.
const CLUSTER_LABEL: &str = "cluster";
/// A time after the creation of every host. Pass it to look at the hosts as they are now.
pub(crate) const PRESENT: Timestamp = Timestamp(i64::MAX);

/// Whether objects of this kind belong to clusters. Those of other kinds are shared by all.
pub(crate) fn is_of_clusters(kind: Kind) -> bool {
    use Kind as K;
    match kind {
        K::Cluster
        | K::Node
        | K::Trigger
        | K::Schedule
        | K::Job
        | K::ScalingPolicy
        | K::MaintenanceWindow
        | K::Dashboard => true,
        K::Counter | K::Action | K::File | K::Secret | K::SshProfile | K::JvmProfile | K::Ec2Profile => false,
        K::Project | K::RemoteStore | K::BackupPlan | K::MachineProfile => false,
        K::User | K::Token | K::Group | K::IdentityProvider => false,
    }
}

/// Returns the places of a resource, or `None` if it does not exist.
pub(crate) fn of<'a>(state: &'a State, about: &'a ResourceRef) -> Option<Vec<Place<'a>>> {
    match about {
        ResourceRef::Object(kind, name) => Some(of_object(state, name, state.object(*kind, name)?)),
        ResourceRef::Run(id) => state.run(*id).map(|run| of_run(state, run, run.created)),
        ResourceRef::Task(id) => {
            let task = state.task(*id)?;
            match task.node.as_ref().and_then(|node| of_node(state, node, task.created)) {
                Some(place) => Some(in_job_of(state, task.run, vec![place])),
                None => state.run(task.run).map(|run| of_run(state, run, run.created)),
            }
        }
    }
}

pub(crate) fn of_cluster<'a>(state: &'a State, name: &'a str) -> Place<'a> {
    let place = Place { cluster: Some(name), ..Place::default() };
    match Name::new(name).ok().and_then(|name| state.object(Kind::Cluster, &name)) {
        Some(cluster) => place.labelled(&cluster.meta.labels),
        None => place,
    }
}

/// Returns the place of a host. It is `None` if there is no such host, or if the name belonged to another host at the time `at`.
fn of_node<'a>(state: &'a State, name: &'a Name, at: Timestamp) -> Option<Place<'a>> {
    let object = state.object(Kind::Node, name).filter(|object| object.meta.created <= at)?;
    of_object(state, name, object).pop()
}

/// Returns the places of an object, which need not be stored yet.
pub(crate) fn of_object<'a>(state: &'a State, name: &'a Name, object: &'a Object) -> Vec<Place<'a>> {
    let cluster = |name: &'a Name| of_cluster(state, name.as_str());
    let labels = &object.meta.labels;
    let place = match &object.spec {
        Spec::Cluster(_) => Place { cluster: Some(name.as_str()), ..Place::default() }.labelled(labels),
        Spec::Node(node) => cluster(&node.cluster).labelled(labels),
        Spec::Trigger(trigger) => return of_trigger(state, trigger),
        Spec::ScalingPolicy(policy) => cluster(&policy.cluster),
        Spec::Dashboard(dashboard) => dashboard.cluster.as_ref().map(cluster).unwrap_or_default(),
        Spec::Schedule(schedule) => {
            let mut places =
                of_steps(state, schedule.cluster.as_ref(), &schedule.steps, schedule.job.as_ref());
            places.extend(schedule.cluster.as_ref().map(cluster));
            return places;
        }
        Spec::Job(job) => {
            let mut places = of_steps(state, job.cluster.as_ref(), &job.steps, None);
            places.extend(job.cluster.as_ref().map(cluster));
            return places.into_iter().map(|place| place.of_job(name)).collect();
        }
        Spec::MaintenanceWindow(window) => return of_window(state, window),
        Spec::Counter(counter) => {
            return counter.clusters.iter().map(|selector| of_selector(state, selector)).collect();
        }
        Spec::Secret(_)
        | Spec::SshProfile(_)
        | Spec::JvmProfile(_)
        | Spec::Ec2Profile(_)
        | Spec::MachineProfile(_) => by_labels(state, object),
        Spec::Action(_)
        | Spec::File(_)
        | Spec::Project(_)
        | Spec::RemoteStore(_)
        | Spec::BackupPlan(_)
        | Spec::User(_)
        | Spec::Token(_)
        | Spec::Group(_)
        | Spec::IdentityProvider(_) => Place::default(),
    };
    vec![place]
}

/// The place that the labels of a shared object give it.
pub(crate) fn by_labels<'a>(state: &'a State, object: &'a Object) -> Place<'a> {
    let labels = &object.meta.labels;
    labels.get(CLUSTER_LABEL).map(|name| of_cluster(state, name)).unwrap_or_default().labelled(labels)
}

fn of_selector<'a>(state: &'a State, selector: &'a ClusterSelector) -> Place<'a> {
    match selector {
        ClusterSelector::All => Place::default(),
        ClusterSelector::Named(name) => of_cluster(state, name.as_str()),
    }
}

fn of_trigger<'a>(state: &'a State, trigger: &'a Trigger) -> Vec<Place<'a>> {
    trigger
        .clusters()
        .map(|cluster| cluster.map(|name| of_cluster(state, name.as_str())).unwrap_or_default())
        .collect()
}

fn of_window<'a>(state: &'a State, window: &'a MaintenanceWindow) -> Vec<Place<'a>> {
    let place = match &window.scope {
        WindowScope::Cluster(name) => Some(of_cluster(state, name.as_str())),
        WindowScope::Node(node) => of_node(state, node, PRESENT),
        WindowScope::Trigger(name) if let Some(trigger) = state.trigger(name) => {
            return of_trigger(state, trigger);
        }
        WindowScope::Trigger(_) => None,
        WindowScope::Labels(selector) => Some(Place::default().selected(selector)),
        // Any other label may be on the alerts of any cluster.
        WindowScope::Alerts(selector) => selector.0.iter().find_map(|(key, condition)| match condition {
            LabelCondition::Is(cluster) if key == CLUSTER_LABEL => Some(of_cluster(state, cluster)),
            _ => None,
        }),
    };
    vec![place.unwrap_or_default()]
}

/// The places on which the steps of a trigger may act.
pub(crate) fn of_trigger_steps<'a>(state: &'a State, trigger: &'a Trigger) -> Vec<Place<'a>> {
    trigger
        .clusters()
        .flat_map(|cluster| of_steps(state, cluster, &trigger.steps, trigger.job.as_ref()))
        .collect()
}

/// The places on which the steps of a job, a trigger or a schedule act.
pub(crate) fn of_steps<'a>(
    state: &'a State,
    cluster: Option<&'a Name>,
    steps: &'a [Step],
    call: Option<&JobCall>,
) -> Vec<Place<'a>> {
    let job = call.and_then(|call| state.job(&call.name));
    let cluster = job.and_then(|job| job.cluster.as_ref()).or(cluster);
    let site = Site { state, cluster, node: None, at: PRESENT };
    state
        .steps_behind(steps, call)
        .iter()
        .flat_map(|step| site.places(state.action_of_step(step), &step.target))
        .collect()
}

/// The places on which the actions and the balancers of a scaling policy act.
pub(crate) fn of_policy_steps<'a>(state: &'a State, policy: &'a ScalingPolicy) -> Vec<Place<'a>> {
    let site = Site { state, cluster: Some(&policy.cluster), node: None, at: PRESENT };
    let own = policy
        .remove
        .iter()
        .chain([&policy.deploy])
        .flat_map(|name| site.places(state.action(name), &Target::Cluster));
    own.chain(of_steps(state, Some(&policy.cluster), &policy.balancers, None)).collect()
}

/// The places on which a run acts, with the nodes that existed at the time `at`.
pub(crate) fn of_run<'a>(state: &'a State, run: &'a Run, at: Timestamp) -> Vec<Place<'a>> {
    let site = Site::new(state, &run.scope, at);
    // Inner steps act on the machine of the step that they belong to.
    let steps = run.steps.iter().filter(|step| !step.is_inner);
    let places =
        steps.flat_map(|step| site.places(state.plan(&step.plan).map(|action| &**action), &step.target));
    in_job_of(state, run.id, places.collect())
}

/// Lets the grants for a job cover these places of a run, if the run is one of that job.
pub(crate) fn in_job_of<'a>(state: &'a State, run: RunId, places: Vec<Place<'a>>) -> Vec<Place<'a>> {
    let Some(job) = state.job_of(run) else { return places };
    places.into_iter().map(|place| place.of_job(&job.name)).collect()
}

/// The cluster, host and time for which the targets of steps are resolved.
pub(crate) struct Site<'a> {
    state: &'a State,
    cluster: Option<&'a Name>,
    node: Option<&'a Name>,
    at: Timestamp,
}

impl<'a> Site<'a> {
    pub(crate) fn new(state: &'a State, scope: &'a Scope, at: Timestamp) -> Site<'a> {
        let node = scope.node.as_ref();
        let cluster = scope.cluster.as_ref().or_else(|| Some(&state.node(node?)?.cluster));
        Site { state, cluster, node, at }
    }

    pub(crate) fn places(&self, action: Option<&'a Action>, target: &'a Target) -> Vec<Place<'a>> {
        let cluster = || self.place_of_cluster(self.cluster);
        let node = |name: &'a Name| of_node(self.state, name, self.at);
        let changes_nodes = action.is_some_and(|action| action.kind.changes_nodes());
        let mut places = match target {
            Target::Cluster | Target::OtherNodes | Target::LastNode => vec![cluster()],
            Target::Script | Target::Job => vec![cluster()],
            Target::Node | Target::FiringNode | Target::Nowhere => {
                vec![self.node.and_then(node).unwrap_or_else(cluster)]
            }
            // A missing host needs no right here, because its machine is yet to be created or was already removed.
            Target::Named(name) if changes_nodes => node(name).into_iter().collect(),
            Target::Named(name) => vec![node(name).unwrap_or_default()],
            Target::These(names) => names.iter().map(|name| node(name).unwrap_or_else(cluster)).collect(),
            Target::Selected(selector) => {
                vec![self.place_of_cluster(selector.cluster.as_ref()).selected(&selector.labels)]
            }
        };
        places.extend(changes_nodes.then(cluster));
        let elsewhere = action
            .into_iter()
            .flat_map(|action| action.kind.content().inner_steps().iter())
            .filter_map(|step| step.target.as_ref());
        places.extend(elsewhere.flat_map(|target| self.places(None, target)));
        places
    }

    fn place_of_cluster(&self, name: Option<&'a Name>) -> Place<'a> {
        name.map(|name| of_cluster(self.state, name.as_str())).unwrap_or_default()
    }
}
