//! Rounds against a stand-in for an Auto Scaling group. A round remembers nothing, so each is also the first of a new leader.
#![allow(clippy::unwrap_used)]

use std::sync::Arc;

use rscaler_command::{Change, Expect};
use rscaler_inventory::testing::{World, name};
use rscaler_model::target_groups::TargetGroup;
use rscaler_model::{Cluster, Credential, Ec2Profile, FollowedTag, HostKeyPolicy, Node, Spec};
use rscaler_test_support::ec2::ScalingGroup;

use super::*;

/// The hosts `i-1` and `i-2`, in a group that also has `i-3`.
struct Site {
    world: World,
    group: ScalingGroup,
}

impl Site {
    async fn start() -> Site {
        let world = World::start().await;
        let group = ScalingGroup::start(&["i-1", "i-2", "i-3"]).await;
        world.put_secret("aws", r#"{"access_key_id": "test", "secret_access_key": "test"}"#).await;
        let credentials = Some(Credential::Secret(name("aws")));
        let profile = Ec2Profile { credentials, ..rscaler_ec2::testing::profile(&group.url) };
        world.put("aws", Spec::Ec2Profile(Box::new(profile))).await;
        world.put("web", Spec::Cluster(cluster())).await;
        let site = Site { world, group };
        site.submit(Command::Configure(vec![host("i-1"), host("i-2")])).await;
        site
    }

    fn providers(&self) -> Providers {
        let ssh = (Arc::clone(&self.world.targets), self.world.pool.clone());
        Providers::new(self.world.handle.clone(), "plane".to_string(), ssh, None)
    }

    async fn submit(&self, command: Command) {
        self.world.handle.submit(Actor::System, command).await.unwrap();
    }

    async fn follow_group(&self, ssh_profile: Option<Name>) {
        let key = rscaler_ec2::GROUP_TAG.to_string();
        let tag = FollowedTag { ec2_profile: name("aws"), key, value: "web".to_string(), ssh_profile };
        self.world.put("web", Spec::Cluster(Cluster { follow: Some(tag), ..cluster() })).await;
    }

    async fn cordon(&self) {
        self.submit(Command::Cordon { node: name("i-1"), reason: String::new(), length: None }).await;
    }

    /// Returns the attachment of `i-1`.
    async fn round(&self) -> Attachment {
        let handle = &self.world.handle;
        for (profile, hosts) in hosts_by_profile(handle) {
            Round { handle, profile, hosts }.compare(&self.providers()).await.unwrap();
        }
        handle.read(|state| state.attachment(&name("i-1")).clone())
    }

    async fn round_after(&self, seconds: u32) -> Attachment {
        self.group.pass(seconds);
        self.round().await
    }

    fn sizes(&self) -> [usize; 3] {
        let state = self.group.state();
        [state.min, state.desired, state.max]
    }
}

fn cluster() -> Cluster {
    let entry = TargetGroup {
        arn: ScalingGroup::TARGET_GROUP.to_string(),
        ec2_profile: Some(name("aws")),
        position: 0,
    };
    Cluster { target_groups: vec![entry], ..Cluster::default() }
}

fn host(instance: &str) -> Change {
    let node = Node {
        cluster: name("web"),
        hostname: format!("{instance}.invalid"),
        port: None,
        ssh_profile: None,
        jvms: Vec::new(),
        peer_labels: BTreeSet::new(),
    };
    Change::Put {
        name: name(instance),
        spec: Spec::Node(node),
        labels: [(FollowedTag::INSTANCE.to_string(), instance.to_string())].into(),
        description: String::new(),
        expect: Expect::Absent,
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cordon_leaves_a_group_of_fixed_size_as_it_was_even_if_the_entry_is_removed() {
    let site = Site::start().await;
    site.cordon().await;
    assert_eq!(site.round().await, Attachment::Changing(None));
    assert_eq!(site.round_after(299).await, Attachment::Changing(None));
    assert_eq!(site.round_after(1).await, Attachment::Detached);

    site.world.put("web", Spec::Cluster(Cluster::default())).await;
    site.round_after(3600).await;
    assert_eq!(site.group.state().lifecycles["i-1"], "Standby");
    assert_eq!(site.sizes(), [2, 2, 3]);

    site.submit(Command::Uncordon(name("i-1"))).await;
    site.round().await;
    assert_eq!(site.sizes(), [3, 3, 3], "the group must not scale in while the instance is pending");
    assert_eq!(site.round_after(1).await, Attachment::Changing(None));
    assert_eq!(site.round_after(30).await, Attachment::Attached);
    site.round().await;
    assert_eq!(site.sizes(), [3, 3, 3]);
    assert!(site.group.state().lifecycles.values().all(|lifecycle| *lifecycle == "InService"));
    site.round().await;
    assert!(hosts_by_profile(&site.world.handle).is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn the_failure_to_restore_a_limit_is_stored_until_the_limit_is_back() {
    let site = Site::start().await;
    site.cordon().await;
    site.round().await;
    site.round_after(300).await;
    site.group.state().forbidden.insert("UpdateAutoScalingGroup");
    site.submit(Command::Uncordon(name("i-1"))).await;
    site.round().await;

    let handle = &site.world.handle;
    for (minimum, has_failed) in [(2, true), (3, false)] {
        for _ in 0..3 {
            site.group.pass(30);
            for (profile, hosts) in hosts_by_profile(handle) {
                Round { handle, profile, hosts }.run(&site.providers()).await;
            }
        }
        let row = handle.read(|state| target_groups::withdrawals(state, &name("aws")));
        assert_eq!(row.limit_failure.is_some(), has_failed, "{row:?}");
        assert_eq!(site.sizes(), [minimum, 3, 3]);
        site.group.state().forbidden.clear();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_own_hosts_that_the_group_keeps_are_registered_again() {
    let site = Site::start().await;
    site.group.state().targets.clear();
    site.group.state().lifecycles.insert("i-2".to_string(), "Terminating:Wait");
    site.round().await;
    assert_eq!(Vec::from_iter(site.group.state().targets.keys()), ["i-1"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_leader_does_not_register_a_detached_instance() {
    let site = Site::start().await;
    site.round().await;
    site.group.state().lifecycles.insert("i-1".to_string(), "Detached");
    site.group.state().targets.remove("i-1");
    assert!(matches!(site.round().await, Attachment::Withheld(Some(_))));
    assert!(!site.group.state().targets.contains_key("i-1"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cordon_waits_for_a_classic_load_balancer_of_the_group_if_that_can_be_read() {
    let site = Site::start().await;
    site.group.state().classic.insert("i-1", ("InService", "Instance deregistration currently in progress."));
    site.cordon().await;
    site.round().await;
    assert_eq!(site.round_after(300).await, Attachment::Changing(None));

    site.group.state().forbidden.insert("DescribeInstanceHealth");
    assert_eq!(site.round().await, Attachment::Detached);
    let findings = site.providers().check(&name("aws")).await.unwrap();
    let finding = findings.iter().find(|finding| finding.what == "load balancer internal").unwrap();
    assert!(finding.detail.contains("can't read it"), "{finding:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_instance_is_a_host_only_while_it_is_outside_the_warm_pool() {
    let site = Site::start().await;
    site.follow_group(None).await;
    let providers = site.providers();
    for (lifecycles, hosts) in [
        (["Warmed:Stopped", "Warmed:Running", "InService"], vec!["i-3"]),
        (["InService", "Warmed:Running", "Standby"], vec!["i-1", "i-3"]),
    ] {
        for (lifecycle, new) in site.group.state().lifecycles.values_mut().zip(lifecycles) {
            *lifecycle = new;
        }
        crate::follow::tests::follow_now(&site.world, &providers, "web").await;
        let found =
            site.world.handle.read(|state| Vec::from_iter(state.nodes_of(&name("web")).map(Name::to_string)));
        assert_eq!(found, hosts);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_check_says_what_records_the_keys_of_followed_instances() {
    let site = Site::start().await;
    let Spec::SshProfile(mut ssh_profile) = rscaler_state::testing::profile(None) else { unreachable!() };
    ssh_profile.host_key = HostKeyPolicy::Strict;
    ssh_profile.password = Some(Credential::Secret(name("aws")));
    site.world.put("strict", Spec::SshProfile(ssh_profile)).await;
    site.follow_group(Some(name("strict"))).await;
    let findings = site.providers().check(&name("aws")).await.unwrap();
    let finding = findings.iter().find(|finding| finding.what == "host keys of cluster web").unwrap();
    assert!(finding.detail.contains("on the console"), "{finding:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_missing_right_is_named_and_the_instance_is_not_deregistered_instead() {
    let site = Site::start().await;
    site.group.state().forbidden = ["EnterStandby", "RegisterTargets"].into();
    let before = format!("{:?}", site.group.state());
    let findings = site.providers().check(&name("aws")).await.unwrap();
    let missing = findings.iter().filter(|finding| !finding.ok);
    assert_eq!(
        Vec::from_iter(missing.map(|finding| &finding.what)),
        ["elasticloadbalancing:RegisterTargets", "autoscaling:EnterStandby"]
    );
    assert_eq!(format!("{:?}", site.group.state()), before, "the check changes nothing");
    assert!(
        site.providers()
            .policy(&name("aws"))
            .unwrap()
            .policy
            .to_string()
            .contains("autoscaling:EnterStandby")
    );

    site.cordon().await;
    let attachment = site.round().await;
    assert!(
        matches!(&attachment, Attachment::Changing(Some(why)) if why.contains("EnterStandby")),
        "{attachment:?}"
    );
    assert_eq!(site.group.state().targets["i-1"].0, "healthy");
    assert_eq!(site.sizes(), [3, 3, 3], "a lowered minimum would let the group scale in");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_host_that_returns_broken_is_replaced_or_reported_and_the_group_keeps_its_size() {
    for ignores_targets in [false, true] {
        let site = Site::start().await;
        site.group.state().ignores_targets = ignores_targets;
        site.cordon().await;
        site.round().await;
        site.round_after(300).await;
        site.group.state().broken.insert("i-1");
        site.submit(Command::Uncordon(name("i-1"))).await;
        site.round().await;
        site.round_after(1).await;
        let is_reported = matches!(site.round_after(30).await, Attachment::Changing(Some(_)));
        assert_eq!(is_reported, ignores_targets);
        assert_eq!(site.group.state().lifecycles.contains_key("i-4"), !ignores_targets);
        assert_eq!(site.sizes(), [3, 3, 3]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_deleted_host_that_is_added_again_leaves_its_standby() {
    let site = Site::start().await;
    site.cordon().await;
    site.round().await;
    let delete = Change::Delete { kind: rscaler_model::Kind::Node, name: name("i-1"), expect: Expect::Any };
    site.submit(Command::Configure(vec![delete])).await;
    site.round_after(300).await;
    site.submit(Command::Configure(vec![host("i-1")])).await;
    site.round().await;
    assert_eq!(site.group.state().lifecycles["i-1"], "Pending");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_control_plane_from_before_a_cordon_restores_the_minimum() {
    let original = Site::start().await;
    original.cordon().await;
    original.round().await;

    let restored = Site::start().await;
    *restored.group.state() = std::mem::take(&mut *original.group.state());
    assert!(matches!(restored.round_after(300).await, Attachment::Withheld(Some(_))));
    assert_eq!(restored.sizes(), [2, 2, 3]);

    // A person ends the standby.
    restored.group.state().lifecycles.insert("i-1".to_string(), "Pending");
    restored.group.state().desired = 3;
    restored.round_after(1).await;
    assert_eq!(restored.round_after(30).await, Attachment::Attached);
    assert_eq!(restored.sizes(), [3, 3, 3]);
    assert!(restored.group.state().tags.is_empty());
}
