//! Does the leader's work for the group: it follows the tag, and runs the real planner of target groups.

use std::collections::BTreeMap;

use rscaler_command::{Attachment, Change, Command, Expect};
use rscaler_model::target_groups::Withdrawals;
use rscaler_model::testing::ec2_profile_with_options;
use rscaler_model::testing::machines::cluster_with_target_group;
use rscaler_model::{Balancer, Cluster, Ec2Profile, FollowedTag, Kind, Name, Node, Registration, Spec};
use rscaler_planners::target_groups::{
    self as planner, Call, Departed, Host, HostPlan, Instance, Lifecycle, Listing, Observed, TargetState,
    Want,
};
use rscaler_state::target_groups;
use rscaler_state::testing::{delete, name, node, put, secs};

use super::GroupWorld;
use super::aws::{Member, Stage, Target};
use super::scenario::GRACE_PERIOD;
use crate::plane::web;

const GROUP: &str = "web";

impl GroupWorld {
    /// Makes the world's cluster follow the group, and name its first target group.
    pub(super) fn configure(&self) {
        let plane = &self.world.plane;
        let profile = Ec2Profile {
            launch_template: None,
            launch_template_version: None,
            user_data: None,
            target_groups: Vec::new(),
            credentials: None,
            options: Default::default(),
            ..ec2_profile_with_options()
        };
        let follow = FollowedTag {
            ec2_profile: name("aws"),
            key: "aws:autoscaling:groupName".to_string(),
            value: GROUP.to_string(),
            ssh_profile: Some(name("ops")),
        };
        let mut cluster: Cluster =
            plane.read(|state| state.spec(Kind::Cluster, &web())?.get().cloned()).unwrap();
        cluster.follow = Some(follow);
        cluster.target_groups = cluster_with_target_group().target_groups;
        let changes =
            vec![put("aws", Spec::Ec2Profile(Box::new(profile))), put("web", Spec::Cluster(cluster))];
        plane.apply(Command::Configure(changes)).unwrap();
    }

    /// A detached instance gets no host, but keeps the one that it has.
    pub(super) fn follow_tag(&self) {
        let plane = &self.world.plane;
        let hosts: Vec<Name> = plane.read(|state| state.nodes_of(&web()).cloned().collect());
        let mut changes = Vec::new();
        for host in &hosts {
            if self.group.member(host.as_str()).is_none_or(|member| member.stage == Stage::Warm) {
                changes.push(delete(Kind::Node, host.as_str()));
            }
        }
        for member in &self.group.members {
            if !matches!(member.stage, Stage::Warm | Stage::Detached) && !hosts.contains(&name(&member.id)) {
                changes.push(new_host(member));
            }
        }
        if !changes.is_empty() {
            plane.apply(Command::Configure(changes)).unwrap();
        }
    }

    pub(super) fn run_round(&mut self) {
        let profile = name("aws");
        let plane = &self.world.plane;
        let Some(hosts) = plane.read(target_groups::hosts_by_profile).remove(&profile) else { return };
        let before = plane.read(|state| target_groups::withdrawals(state, &profile));
        let mut plan = planner::plan(&hosts, &before, &self.observe(&hosts, &before));
        let withdrawals = plan.withdrawals;
        if withdrawals != before {
            let withdrawals = Box::new(withdrawals);
            plane
                .apply(Command::NoteWithdrawals { profile, withdrawals, registrations: BTreeMap::new() })
                .unwrap();
        }
        let has_calls = plan.hosts.values().any(|planned| !planned.calls.is_empty());
        if has_calls && std::mem::take(&mut self.loses_leader) {
            self.world.add_to_story("* the leader fails before its calls".to_string());
            return self.world.plane.change_leader();
        }
        for host in planner::in_call_order(&hosts) {
            let Some(HostPlan { calls, mut attachment }) = plan.hosts.remove(&host.name) else { continue };
            for call in calls {
                if let Err(why) = self.call(&call, host.want) {
                    attachment = Attachment::Changing(Some(why.to_string()));
                }
            }
            let note = Command::NoteAttachment {
                node: host.name.clone(),
                instance: host.instance.clone(),
                attachment,
            };
            self.world.plane.apply(note).unwrap();
        }
        for call in plan.restorations {
            self.call(&call, Want::Unchanged).unwrap();
        }
    }

    fn observe(&self, hosts: &[Host], withdrawals: &Withdrawals) -> Observed {
        let mut observed = Observed::default();
        let group = &self.group;
        let sizes = planner::Group {
            min: group.min,
            desired: group.desired,
            max: group.max,
            moved: Default::default(),
        };
        observed.groups.insert(GROUP.to_string(), Some(sizes));
        for host in hosts {
            let terminated = Instance { lifecycle: Lifecycle::Inactive, ..Instance::default() };
            let instance =
                group.member(&host.instance).map_or(terminated, |member| self.observe_member(host, member));
            observed.instances.insert(host.instance.clone(), instance);
        }
        for id in withdrawals.instances.keys().filter(|id| !observed.instances.contains_key(*id)) {
            let departed =
                if group.member(id).is_some() { Departed::Alive } else { Departed::Terminated(Vec::new()) };
            observed.departed.insert(id.clone(), departed);
        }
        observed
    }

    fn observe_member(&self, host: &Host, member: &Member) -> Instance {
        let membership = &host.memberships[0];
        let mut listing = Listing {
            registration: Registration { balancer: membership.balancer.clone(), target: member.id.clone() },
            source: membership.source,
            ports: BTreeMap::new(),
            attributes: BTreeMap::new(),
        };
        if member.targets[0] != Target::Absent {
            listing.ports.insert(Some(80), target_state(member.targets[0]));
        }
        let standalone =
            Instance { listings: vec![listing], has_followed_tag: Some(false), ..Instance::default() };
        let lifecycle = match member.stage {
            Stage::Detached => return standalone,
            Stage::Pending => Lifecycle::Pending,
            Stage::InService => Lifecycle::InService,
            Stage::EnteringStandby => Lifecycle::EnteringStandby,
            Stage::Standby => Lifecycle::Standby,
            Stage::Terminating | Stage::Warm => Lifecycle::Inactive,
        };
        let internal = Balancer::TargetGroup("internal".to_string());
        Instance {
            group: Some(GROUP.to_string()),
            lifecycle,
            has_followed_tag: Some(true),
            age: Some(secs((self.world.site.now - member.since).into())),
            grace_period: secs(GRACE_PERIOD.into()),
            is_healed_by_group: self.group.settings.has_elb_checks,
            other_balancers: [(internal, target_state(member.targets[1]))].into(),
            ..standalone
        }
    }

    /// Judges a call, and carries it out as AWS would.
    fn call(&mut self, call: &Call, want: Want) -> Result<(), &'static str> {
        self.world.add_to_story(format!("rscaler calls {call:?} for {want:?}"));
        let verdict = self.judge_call(call, want);
        self.world.note(verdict);
        let now = self.world.site.now;
        let group = &mut self.group;
        match call {
            Call::Register(at, ..) => {
                group.member_mut(&at.target).ok_or("no such instance")?.register(0, now)
            }
            Call::Deregister(at, _) => {
                group.member_mut(&at.target).ok_or("no such instance")?.deregister(0, now)
            }
            Call::EnterStandby { instance, decrements, .. } => {
                group.resize(group.desired - u32::from(*decrements))?;
                group.member_mut(instance).unwrap().enter(Stage::EnteringStandby, now);
            }
            Call::ExitStandby { instance, minimum, .. } => {
                group.resize(group.desired + 1)?;
                group.member_mut(instance).unwrap().enter(Stage::Pending, now);
                group.min = minimum.unwrap_or(group.min);
            }
            Call::SetDesired { size, .. } => group.resize(*size)?,
            Call::SetMinimum { size, .. } => group.min = *size,
            Call::SetMaximum { size, .. } => group.max = *size,
            Call::Tag { .. } => {}
        }
        group.desired = group.desired.clamp(group.min, group.max);
        Ok(())
    }
}

fn new_host(member: &Member) -> Change {
    let template = node("web");
    Change::Put {
        name: name(&member.id),
        spec: Spec::Node(Node {
            hostname: member.address.clone(),
            ..template.get::<Node>().unwrap().clone()
        }),
        labels: [(FollowedTag::INSTANCE.to_string(), member.id.clone())].into(),
        description: String::new(),
        expect: Expect::Absent,
    }
}

fn target_state(target: Target) -> TargetState {
    match target {
        Target::Absent => TargetState::Absent,
        Target::Initial { .. } => TargetState::Undecided("initial".to_string()),
        Target::Healthy => TargetState::Healthy,
        Target::Unhealthy => TargetState::Failing { why: "unhealthy".to_string(), is_out: false },
        Target::Draining { .. } => TargetState::Draining,
    }
}
