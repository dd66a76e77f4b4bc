#![allow(clippy::unwrap_used)]

use std::time::Duration;

use rscaler_command::Attachment::{Attached, Changing, Detached, Withheld};
use rscaler_model::Balancer;
use rscaler_model::target_groups::{MovedLimit, Withdrawal};

use super::Lifecycle::{EnteringStandby, InService, Inactive, Pending, Standby, Unknown};
use super::TargetState::{Absent, Deleted, Draining, Healthy};
use super::Want::{Cordoned, Drained, Serving, Unchanged, Unhealthy};
use super::*;

#[derive(Default)]
struct Case {
    hosts: Vec<Host>,
    withdrawals: Withdrawals,
    observed: Observed,
}

impl Case {
    fn with_group(min: u32, desired: u32, max: u32) -> Case {
        let mut case = Case::default();
        case.observed
            .groups
            .insert("asg".to_string(), Some(Group { min, desired, max, moved: MovedLimits::default() }));
        case
    }

    fn add(&mut self, id: &str, want: Want, attachment: Attachment, state: TargetState) -> &mut Instance {
        let balancer = Balancer::TargetGroup("web".to_string());
        let memberships =
            vec![Membership { balancer: balancer.clone(), target: None, source: Source::Cluster }];
        let name = Name::new(id).unwrap();
        self.hosts.push(Host {
            name,
            instance: id.to_string(),
            is_machine: false,
            followed_tag: None,
            want,
            attachment,
            memberships,
        });
        let ports = if state == Absent { BTreeMap::new() } else { [(Some(81), state)].into() };
        let registration = Registration { balancer, target: id.to_string() };
        let instance = self.observed.instances.entry(id.to_string()).or_default();
        instance.group = self.observed.groups.keys().next().cloned();
        instance.listings =
            vec![Listing { registration, source: Source::Cluster, ports, attributes: BTreeMap::new() }];
        instance
    }

    /// A machine whose profile names the target group.
    fn add_machine(
        &mut self,
        id: &str,
        want: Want,
        attachment: Attachment,
        state: TargetState,
    ) -> &mut Instance {
        let listing = &mut self.add(id, want, attachment, Absent).listings[0];
        listing.source = Source::Profile;
        listing.ports.insert(None, state);
        let host = self.hosts.last_mut().unwrap();
        host.is_machine = true;
        host.memberships[0].source = Source::Profile;
        host.memberships[0].target = Some(id.to_string());
        self.observed.instances.get_mut(id).unwrap()
    }

    fn own_standby(&mut self, id: &str) {
        let withdrawal = Withdrawal { standby_in: Some("asg".to_string()), ..Withdrawal::default() };
        self.withdrawals.instances.insert(id.to_string(), withdrawal);
    }

    fn plan(&self) -> Plan {
        plan(&self.hosts, &self.withdrawals, &self.observed)
    }

    fn calls(&self) -> String {
        let plan = self.plan();
        let planned = in_call_order(&self.hosts).into_iter().filter_map(|host| plan.hosts.get(&host.name));
        let calls = planned.flat_map(|planned| &planned.calls).chain(&plan.restorations);
        calls.map(in_words).collect::<Vec<_>>().join(", ")
    }

    /// That of the first host.
    fn attachment(&self) -> Attachment {
        let host = &self.hosts[0];
        self.plan().hosts.get(&host.name).map_or(&host.attachment, |planned| &planned.attachment).clone()
    }
}

fn in_words(call: &Call) -> String {
    match call {
        Call::Register(_, None, _) => "register".to_string(),
        Call::Register(_, Some(port), _) => format!("register {port}"),
        Call::Deregister(..) => "deregister".to_string(),
        Call::EnterStandby { .. } => "standby".to_string(),
        Call::ExitStandby { minimum: Some(size), .. } => format!("exit with min {size}"),
        Call::ExitStandby { .. } => "exit".to_string(),
        Call::Tag { .. } => "tag".to_string(),
        Call::SetDesired { size, .. } => format!("desired {size}"),
        Call::SetMinimum { size, .. } => format!("min {size}"),
        Call::SetMaximum { size, .. } => format!("max {size}"),
    }
}

fn undecided() -> TargetState {
    TargetState::Undecided("initial".to_string())
}

fn failing() -> TargetState {
    TargetState::Failing { why: "timeout".to_string(), is_out: false }
}

#[test]
fn a_target_has_joined_or_left_when_aws_says_so() {
    let stopped = TargetState::Out("stopped".to_string());
    let rejected = Changing(Some("target group web: timeout".to_string()));
    let missing = Changing(Some("target group web does not exist".to_string()));
    for (name, want, before, state, calls, after) in [
        ("idle", Serving, Attached, Healthy, "", Attached),
        ("deregistered by hand", Serving, Attached, Absent, "register", Changing(None)),
        ("still draining", Serving, Attached, Draining, "register 81", Changing(None)),
        ("first checks", Serving, Changing(None), undecided(), "", Changing(None)),
        ("returns broken", Serving, Changing(None), failing(), "", rejected),
        ("joined", Serving, Changing(None), Healthy, "", Attached),
        ("fails later", Serving, Attached, failing(), "", Attached),
        ("no such group", Serving, Attached, Deleted, "", missing),
        ("leaves", Drained, Attached, Healthy, "deregister", Changing(None)),
        ("drains", Drained, Changing(None), Draining, "", Changing(None)),
        ("unavailable", Drained, Changing(None), undecided(), "deregister", Changing(None)),
        ("left", Drained, Changing(None), Absent, "", Detached),
        ("registered by hand", Cordoned, Detached, Healthy, "deregister", Changing(None)),
        ("stopped", Cordoned, Attached, stopped.clone(), "deregister", Detached),
        ("still stopped", Cordoned, Detached, stopped, "", Detached),
        ("on trial", Unchanged, Attached, Absent, "", Attached),
    ] {
        let mut case = Case::default();
        case.add("a", want, before, state);
        assert_eq!(case.calls(), calls, "{name}");
        assert_eq!(case.attachment(), after, "{name}");
    }
}

#[test]
fn an_instance_of_a_group_leaves_and_returns_through_standby() {
    for (name, want, lifecycle, state, calls, after) in [
        ("leaves", Drained, InService, Healthy, "standby", Changing(None)),
        ("other groups drain", Drained, EnteringStandby, Absent, "", Changing(None)),
        ("not the group's own", Drained, Standby, Healthy, "deregister", Changing(None)),
        ("left", Drained, Standby, Absent, "", Detached),
        ("too early to leave", Drained, Pending, Absent, "", Changing(None)),
        ("group not read", Cordoned, Unknown, Healthy, "", Changing(None)),
        ("too early to return", Serving, EnteringStandby, Draining, "", Changing(None)),
        ("returns", Serving, Standby, Absent, "exit", Changing(None)),
        ("returns unhealthy", Unhealthy, Standby, Absent, "exit", Changing(None)),
        ("launching", Serving, Pending, Absent, "", Changing(None)),
        ("terminating", Serving, Inactive, Draining, "", Withheld(None)),
    ] {
        let mut case = Case::with_group(1, 2, 3);
        case.add("a", want, Changing(None), state).lifecycle = lifecycle;
        case.own_standby("a");
        assert_eq!(case.calls(), calls, "{name}");
        assert_eq!(case.attachment(), after, "{name}");
    }
}

#[test]
fn an_instance_returns_from_standby_however_late_a_read_shows_it() {
    let mut case = Case::with_group(0, 2, 4);
    case.add("a", Cordoned, Attached, Healthy);
    assert_eq!(case.calls(), "standby");
    case.withdrawals = case.plan().withdrawals;
    case.hosts[0].want = Serving;
    for _ in 0..10 {
        case.withdrawals = case.plan().withdrawals;
    }
    case.observed.instances.get_mut("a").unwrap().lifecycle = Standby;
    assert_eq!(case.calls(), "exit");
}

#[test]
fn a_persons_standby_stays_and_only_a_cordon_takes_the_last_healthy_target() {
    for (want, calls) in [(Drained, ""), (Unhealthy, ""), (Cordoned, "standby")] {
        let mut case = Case::with_group(0, 1, 3);
        case.add("a", Serving, Attached, Absent).lifecycle = Standby;
        case.add("b", want, Attached, Healthy);
        assert_eq!(case.calls(), calls, "{want:?}");
        assert!(matches!(case.attachment(), Withheld(Some(_))));
    }
}

#[test]
fn limits_move_as_far_as_the_calls_need() {
    for (want, lifecycle, calls) in [
        (Cordoned, InService, "min 1, standby, min 0, standby"),
        (Serving, Standby, "max 3, exit, max 4, exit"),
    ] {
        let mut case = Case::with_group(2, 2, 2);
        for id in ["a", "b"] {
            case.add(id, want, Attached, Absent).lifecycle = lifecycle;
            case.own_standby(id);
        }
        assert_eq!(case.calls(), calls);
        case.withdrawals = case.plan().withdrawals;
        assert_eq!(case.calls(), calls, "the next leader makes the calls that were only stored");
        assert_eq!(case.plan().withdrawals, case.withdrawals);
    }
}

#[test]
fn health_changes_no_size_of_a_group() {
    for is_healed_by_group in [false, true] {
        let mut case = Case::with_group(2, 2, 2);
        case.add("a", Unhealthy, Attached, Healthy).is_healed_by_group = is_healed_by_group;
        case.add("b", Serving, Attached, Healthy);
        assert_eq!(case.calls(), "deregister");
        assert_eq!(case.attachment(), Withheld(None), "a job must still wait for a standby");

        case.withdrawals = case.plan().withdrawals;
        case.hosts.clear();
        case.add("a", Serving, Withheld(None), Absent);
        assert_eq!(case.calls(), "register 81");
        case.hosts[0].want = Drained;
        assert_eq!(case.calls(), "min 1, standby");

        case.hosts.clear();
        case.observed.instances.remove("a");
        case.observed.departed.insert("a".to_string(), Departed::Terminated(Vec::new()));
        assert_eq!(case.calls(), "");
    }
}

#[test]
fn only_orders_take_an_instance_out_during_its_grace_period() {
    for (want, age, calls) in [(Unhealthy, 299, ""), (Unhealthy, 300, "deregister"), (Drained, 0, "standby")]
    {
        let mut case = Case::with_group(1, 2, 3);
        let instance = case.add("a", want, Attached, failing());
        instance.grace_period = Duration::from_secs(300);
        instance.age = Some(Duration::from_secs(age));
        assert_eq!(case.calls(), calls, "{want:?} after {age} s");
    }
}

#[test]
fn a_replacement_is_not_replaced_until_its_group_has_recovered() {
    let mut first = Case::with_group(2, 2, 2);
    first.add("a", Unhealthy, Attached, Healthy).is_healed_by_group = true;
    first.add("b", Serving, Attached, Healthy);

    let mut case = Case { withdrawals: first.plan().withdrawals, ..Case::with_group(2, 2, 2) };
    case.add("b", Serving, Attached, Healthy);
    case.withdrawals = case.plan().withdrawals;
    case.add("c", Serving, Attached, Healthy).is_healed_by_group = true;
    for (healthy_for, calls) in [(599, ""), (600, "deregister")] {
        case.observed.instances.get_mut("c").unwrap().age = Some(Duration::from_secs(healthy_for));
        case.hosts[1].want = Serving;
        case.withdrawals = case.plan().withdrawals;
        case.hosts[1].want = Unhealthy;
        assert_eq!(case.calls(), calls, "after {healthy_for} s");
    }
}

#[test]
fn the_end_of_a_standby_raises_the_minimum_without_relying_on_another_call() {
    let mut case = Case::with_group(1, 1, 4);
    case.withdrawals.minimums.insert("asg".to_string(), MovedLimit { original: 3, furthest: 1 });
    for id in ["a", "b"] {
        case.add(id, Serving, Detached, Absent).lifecycle = Standby;
        case.own_standby(id);
    }
    assert_eq!(case.calls(), "exit with min 2, exit with min 2");

    case.observed.groups = Case::with_group(2, 3, 4).observed.groups;
    for instance in case.observed.instances.values_mut() {
        instance.lifecycle = Pending;
    }
    assert_eq!(case.calls(), "min 3");
}

#[test]
fn a_standby_begins_before_another_ends_so_that_the_minimum_falls_no_further_than_needed() {
    let mut case = Case::with_group(2, 2, 4);
    case.withdrawals.minimums.insert("asg".to_string(), MovedLimit { original: 3, furthest: 2 });
    case.add("a", Serving, Detached, Absent).lifecycle = Standby;
    case.own_standby("a");
    case.add("b", Cordoned, Attached, Healthy);
    assert_eq!(case.calls(), "min 1, standby, exit with min 2");
}

#[test]
fn a_group_that_terminates_a_returning_instance_gets_no_further_capacity() {
    let mut case = Case::with_group(1, 2, 9);
    case.add("a", Drained, Detached, Absent).lifecycle = Standby;
    case.own_standby("a");
    case.withdrawals = case.plan().withdrawals;
    case.hosts[0].want = Serving;
    case.withdrawals = case.plan().withdrawals;
    case.observed.instances.get_mut("a").unwrap().lifecycle = Inactive;
    assert_eq!(case.calls(), "");
}

#[test]
fn the_capacity_of_a_terminated_instance_is_added_to_that_of_a_returning_one() {
    let mut case = Case::with_group(1, 2, 9);
    case.add("a", Serving, Detached, Absent).lifecycle = Standby;
    case.own_standby("a");
    case.own_standby("b");
    case.withdrawals.instances.get_mut("b").unwrap().owed_capacity = 1;
    case.observed.departed.insert("b".to_string(), Departed::Terminated(Vec::new()));
    assert_eq!(case.calls(), "exit, desired 4");
}

#[test]
fn a_drain_waits_for_the_other_load_balancers_of_the_group() {
    let internal = Balancer::Classic("internal".to_string());
    let rejected = Changing(Some("load balancer internal: timeout".to_string()));
    let needed =
        Changing(Some("it stays in load balancer internal until another host is healthy there".to_string()));
    for (name, want, lifecycle, own_state, others_state, after) in [
        ("still draining", Drained, Standby, Draining, Healthy, Changing(None)),
        ("left", Drained, Standby, Absent, Healthy, Detached),
        ("last healthy target", Drained, InService, Healthy, undecided(), needed),
        ("first checks", Serving, InService, undecided(), Healthy, Changing(None)),
        ("returns broken", Serving, InService, failing(), Healthy, rejected),
        ("joined", Serving, InService, Healthy, Healthy, Attached),
        ("no host is healthy there", Serving, InService, failing(), failing(), Attached),
    ] {
        let mut case = Case::with_group(1, 2, 3);
        let instance =
            case.add("a", want, Changing(None), if lifecycle == Standby { Absent } else { Healthy });
        instance.lifecycle = lifecycle;
        instance.other_balancers.insert(internal.clone(), own_state);
        case.add("b", Serving, Attached, Healthy).other_balancers.insert(internal.clone(), others_state);
        assert_eq!(case.calls(), "", "{name}");
        assert_eq!(case.attachment(), after, "{name}");
    }
}

#[test]
fn an_instance_that_has_left_its_group_or_lost_the_tag_is_not_registered() {
    for (name, in_group, has_tag, calls) in [
        ("detached", [true, false], [None, None], ""),
        ("lost the tag", [false, false], [Some(true), Some(false)], ""),
        ("still a member", [true, true], [Some(true), Some(true)], "register"),
        ("added by hand", [false, false], [Some(false), Some(false)], "register"),
        ("no tag is followed any more", [false, false], [Some(true), None], "register"),
    ] {
        let mut case = Case::default();
        for (round, state) in [Healthy, Absent].into_iter().enumerate() {
            case = Case { withdrawals: case.plan().withdrawals, ..Case::default() };
            let instance = case.add("a", Serving, Attached, state);
            instance.group = in_group[round].then(|| "asg".to_string());
            instance.has_followed_tag = has_tag[round];
        }
        assert_eq!(case.calls(), calls, "{name}");
        assert_eq!(matches!(case.attachment(), Withheld(Some(_))), calls.is_empty(), "{name}");
    }
}

#[test]
fn a_minimum_is_restored_unless_a_person_has_set_another() {
    for (name, min, desired, is_out, calls, is_remembered) in [
        ("still out", 2, 2, true, "", true),
        ("one of two is back", 2, 3, true, "min 3", true),
        ("its host is deleted", 2, 2, false, "min 4", true),
        ("restored", 4, 4, false, "", false),
        ("lowered by a person", 1, 4, false, "", false),
        ("raised by a person", 5, 5, true, "", false),
    ] {
        let mut case = Case::with_group(min, desired, 9);
        case.withdrawals.minimums.insert("asg".to_string(), MovedLimit { original: 4, furthest: 2 });
        case.own_standby("a");
        if is_out {
            case.add("a", Cordoned, Detached, Absent).lifecycle = Standby;
        }
        assert_eq!(case.calls(), calls, "{name}");
        assert_eq!(case.plan().withdrawals.minimums.contains_key("asg"), is_remembered, "{name}");
    }
}

#[test]
fn a_maximum_is_restored_once_the_returning_host_serves() {
    for (attachment, state, calls) in [(Changing(None), undecided(), ""), (Attached, Healthy, "max 2")] {
        let mut case = Case::with_group(2, 3, 3);
        case.withdrawals.maximums.insert("asg".to_string(), MovedLimit { original: 2, furthest: 3 });
        case.own_standby("a");
        case.add("a", Serving, attachment, state);
        assert_eq!(case.calls(), calls);
    }
}

#[test]
fn a_host_returns_with_its_ports_and_attributes() {
    let mut leaving = Case::default();
    let listing = &mut leaving.add("a", Cordoned, Attached, Healthy).listings[0];
    let attributes = TargetAttributes { availability_zone: Some("all".to_string()), quic_server_id: None };
    listing.ports.insert(Some(82), Healthy);
    listing.attributes.insert(Some(82), attributes.clone());
    let expected = Call::Register(listing.registration.clone(), Some(82), attributes);
    let mut returning = Case { withdrawals: leaving.plan().withdrawals, ..Case::default() };
    returning.add("a", Serving, Detached, Absent);
    assert_eq!(returning.calls(), "register 81, register 82");
    assert_eq!(returning.plan().hosts[&returning.hosts[0].name].calls[1], expected);
}

#[test]
fn a_group_that_no_document_names_may_be_emptied_or_deleted() {
    for (before, state) in [(Attached, Absent), (Detached, Deleted)] {
        let mut case = Case::default();
        case.add("a", Serving, before, state).listings[0].source = Source::Former;
        assert_eq!(case.calls(), "");
        assert_eq!(case.attachment(), Attached);
    }
}

#[test]
fn a_failed_read_confirms_nothing() {
    let failed = Changing(Some("why".to_string()));
    for (want, is_transient, after) in
        [(Serving, true, Attached), (Serving, false, failed.clone()), (Drained, true, failed)]
    {
        let mut case = Case::default();
        let instance = case.add("a", want, Attached, Healthy);
        instance.listings.clear();
        instance.error = Some(ReadError { why: "why".to_string(), is_transient });
        assert_eq!(case.attachment(), after, "{want:?}");
    }
}

#[test]
fn a_machine_stores_a_new_target_group_once() {
    let mut case = Case::default();
    case.add("a", Serving, Attached, Healthy);
    case.hosts[0].is_machine = true;
    assert_eq!(case.plan().registrations.len(), 1);
    case.hosts[0].memberships[0].target = Some("a".to_string());
    assert_eq!(case.plan(), Plan::default());
}

#[test]
fn only_a_cordon_takes_a_host_out_after_a_failed_read_or_with_no_way_back() {
    for (want, calls) in [(Drained, ""), (Unhealthy, ""), (Cordoned, "standby")] {
        for is_read in [false, true] {
            let mut case = Case::with_group(1, 2, 3);
            let instance = case.add("a", want, Attached, Healthy);
            if is_read {
                instance.is_launch_suspended = true;
            } else {
                instance.listings.clear();
                instance.error = Some(ReadError { why: "throttled".to_string(), is_transient: true });
            }
            assert_eq!(case.calls(), calls, "{want:?}, {is_read}");
        }
    }
}

#[test]
fn the_last_healthy_target_of_a_profile_stays() {
    for other in [failing(), Draining, Absent] {
        let mut case = Case::default();
        case.add_machine("a", Drained, Attached, Healthy);
        case.add_machine("b", Serving, Attached, other);
        assert_eq!(case.calls(), "");
    }
}

#[test]
fn a_machine_that_others_take_out_of_its_profiles_group_is_only_reported() {
    let mut attachment = Attached;
    // `None` is a refused read.
    let reads =
        [Some(failing()), Some(Draining), None, Some(Absent), Some(undecided()), Some(Absent), Some(Healthy)];
    for read in reads {
        let mut case = Case::default();
        let instance = case.add_machine("a", Serving, attachment, read.clone().unwrap_or(Absent));
        if read.is_none() {
            instance.listings.clear();
            instance.error = Some(ReadError { why: "denied".to_string(), is_transient: false });
        }
        case.add_machine("b", Serving, Attached, Healthy);
        attachment = case.attachment();
        assert_eq!(case.calls(), "", "{read:?}");
        assert_eq!(matches!(attachment, Withheld(Some(_))), read != Some(Healthy), "{read:?}");
    }
    assert_eq!(attachment, Attached);
}

#[test]
fn a_machine_is_registered_after_its_own_absence_or_for_an_entry() {
    for (name, source, before, state) in [
        ("returns", Source::Profile, Detached, Absent),
        ("the read lags behind a short cordon", Source::Profile, Changing(None), Healthy),
        ("new entry", Source::Cluster, Withheld(Some("why".to_string())), Absent),
    ] {
        let mut case = Case::default();
        case.add_machine("a", Serving, before, state).listings[0].source = source;
        assert_eq!(case.calls(), "register", "{name}");
    }
}

#[test]
fn a_launch_and_a_removal_begin_without_a_read_and_end_with_one() {
    let name = Name::new("a").unwrap();
    let at = [Registration { balancer: Balancer::TargetGroup("web".to_string()), target: "a".to_string() }];
    for (transition, call, between, end) in [
        (Transition::joining(&name, "a", &at), "register", undecided(), Healthy),
        (Transition::leaving(&name, "a", &at), "deregister", Draining, Absent),
    ] {
        assert_eq!(Vec::from_iter(transition.calls(Instance::default()).iter().map(in_words)), [call]);
        for (state, waits) in [(between, true), (end, false)] {
            let instance = Case::default().add_machine("a", Serving, Attached, state).clone();
            assert_eq!(transition.why_unfinished(&instance).unwrap().is_some(), waits, "{call}");
            assert!(!waits || transition.calls(instance).is_empty(), "{call}");
        }
    }
}

#[test]
fn a_group_gets_back_the_capacity_of_an_instance_that_ends_during_a_drain() {
    for (want, calls) in [(Drained, "desired 6"), (Cordoned, ""), (Unhealthy, "")] {
        let mut case = Case::with_group(2, 5, 9);
        case.add("a", want, Detached, Absent).lifecycle = Standby;
        case.own_standby("a");
        case.withdrawals = case.plan().withdrawals;
        case.observed.instances.get_mut("a").unwrap().lifecycle = Inactive;
        assert_eq!(case.calls(), calls, "{want:?}");
        case.hosts.clear();
        case.observed.departed.insert("a".to_string(), Departed::Terminated(Vec::new()));
        assert_eq!(case.calls(), calls, "{want:?}, without its host");
        assert_eq!(case.plan().withdrawals, Withdrawals::default());
    }
}

#[test]
fn a_standby_is_remembered_for_as_long_as_it_lasts() {
    for (departed, count) in [(Departed::InStandby, 1), (Departed::Alive, 0)] {
        let mut case = Case::with_group(1, 2, 3);
        case.own_standby("a");
        case.observed.departed.insert("a".to_string(), departed);
        assert_eq!(case.plan().withdrawals.instances.len(), count);
    }
}

#[test]
fn a_minimum_is_restored_although_the_host_returns_broken() {
    let mut case = Case::with_group(1, 2, 4);
    case.withdrawals.minimums.insert("asg".to_string(), MovedLimit { original: 2, furthest: 1 });
    case.own_standby("a");
    case.add("a", Serving, Changing(None), failing());
    assert_eq!(case.calls(), "min 2");
}

#[test]
fn a_group_does_not_choose_between_working_and_broken_instances() {
    let mut case = Case::with_group(1, 2, 2);
    case.withdrawals.maximums.insert("asg".to_string(), MovedLimit { original: 1, furthest: 2 });
    case.add("a", Serving, Attached, failing());
    case.add("b", Serving, Attached, Healthy);
    assert!(matches!(case.attachment(), Changing(Some(_))));
    assert_eq!(case.calls(), "");
    assert_eq!(case.plan().withdrawals.maximums, case.withdrawals.maximums);
}

#[test]
fn limits_move_by_the_weight_of_the_instance() {
    let mut case = Case::with_group(8, 8, 8);
    case.add("a", Cordoned, Attached, Healthy).weight = Some(4);
    assert_eq!(case.calls(), "min 4, standby");
}

#[test]
fn the_address_of_a_terminated_instance_is_deregistered_unless_another_host_has_it() {
    let mut ending = Case::with_group(1, 2, 3);
    let instance = ending.add("a", Serving, Attached, Healthy);
    instance.listings[0].registration.target = "10.0.0.1".to_string();
    instance.lifecycle = Inactive;
    assert_eq!(ending.calls(), "deregister");

    let mut gone = Case { withdrawals: ending.plan().withdrawals, ..Case::default() };
    let left = Vec::from_iter(gone.withdrawals.addresses["a"].clone());
    gone.observed.departed.insert("a".to_string(), Departed::Terminated(left));
    assert_eq!(gone.calls(), "deregister");
    assert_eq!(gone.plan().withdrawals.addresses, gone.withdrawals.addresses, "the call may fail");
    gone.add("b", Serving, Attached, Healthy).listings[0].registration.target = "10.0.0.1".to_string();
    assert_eq!(gone.calls(), "");
    assert!(!gone.plan().withdrawals.addresses.contains_key("a"));
}
