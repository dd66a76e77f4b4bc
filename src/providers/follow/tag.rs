//! Clusters can follow a tag: each running instance of EC2 that has it becomes a node. The node stays while its instance is
//! stopped, and is deleted when the instance is terminated.
//!
//! An instance in the warm pool of an Auto Scaling group has no node. So nothing watches it, lists it or waits for it, and it gets the
//! cluster's releases like any new node when it enters service.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use rscaler_command::{Change, Expect};
use rscaler_model::{FollowReport, FollowedTag, Kind, Name, Node, Object, Spec};
use rscaler_state::{State, ownership};
use rscaler_types::Ec2Instance;

use super::{Round, host_keys, jvms_of, one_group_each};
use crate::AccessError;
use crate::judge::is_ephemeral_address;
use rscaler_cloud::InstanceState;

/// Compares a cluster with the instances that have its tag.
pub(super) async fn follow(round: &Round<'_>, tag: &FollowedTag) -> Result<FollowReport, AccessError> {
    let mut report = FollowReport::default();
    let mut running = Vec::new();
    for instance in round.providers.tagged(&tag.ec2_profile, &tag.key, &tag.value).await? {
        match instance {
            Ok(instance) => running.push(instance),
            Err(error) => report.remarks.push(error.to_string()),
        }
    }
    report.listed = u32::try_from(running.len()).ok();
    let Compared { mut changes, absent } =
        round.handle.read(|state| compare(state, round.name, tag, &running));
    let ids: Vec<String> = absent.iter().map(|absent| absent.instance.clone()).collect();
    // If this read fails, the next round repeats it, and the other changes need not wait.
    let warm = round.providers.in_warm_pool(&tag.ec2_profile, &ids).await.unwrap_or_default();
    let (pooled, absent): (Vec<_>, Vec<_>) =
        absent.into_iter().partition(|absent| warm.contains(&absent.instance));
    changes.extend(pooled.into_iter().map(AbsentNode::delete));
    let states = round.providers.states(&tag.ec2_profile, ids).await;
    report.missing = absent
        .iter()
        .filter(|host| host.is_unconfirmed(states.as_ref().ok()))
        .map(|host| host.node.clone())
        .collect();
    if !report.missing.is_empty() {
        report.doubt = Some("EC2 has not shown what has become of them since the backup".to_string());
    }
    match states {
        Ok(states) => changes.extend(absent.into_iter().filter_map(|host| host.deletion(&states))),
        Err(why) => report.refused.push(format!("its instances that do not run can't be looked at: {why}")),
    }
    report.refused.extend(round.change(&one_group_each(changes)).await);
    let running = running.iter().map(|instance| instance.instance.as_str()).collect();
    report.refused.extend(host_keys::record(round, tag, &running).await);
    Ok(report)
}

#[derive(Default)]
struct Compared {
    /// The nodes to create, and those with a new address or further JVMs.
    changes: Vec<Change>,
    absent: Vec<AbsentNode>,
}

/// A node of the cluster whose instance is not among those that run with the tag.
struct AbsentNode {
    node: Name,
    version: u64,
    instance: String,
    /// Whether something else suggests that its instance has ended: another one has its address, or it does not answer.
    seems_gone: bool,
    /// Whether the node comes from a restored backup and is not confirmed yet. Its instance is not new then, so EC2 should know it.
    is_from_backup: bool,
}

impl AbsentNode {
    /// Whether EC2 has forgotten the instance, which happens an hour after its end. But EC2 gives the same answer for instances of other
    /// regions and accounts.
    fn is_forgotten(&self, state: &InstanceState) -> bool {
        *state == InstanceState::Missing || *state == InstanceState::Starting && self.is_from_backup
    }

    /// Whether a restored cluster must keep waiting, because it is unknown whether this node's instance exists. `states` is `None` if
    /// the states could not be read.
    fn is_unconfirmed(&self, states: Option<&BTreeMap<String, InstanceState>>) -> bool {
        let Some(states) = states else { return self.is_from_backup };
        let is_forgotten = states.get(&self.instance).is_some_and(|state| self.is_forgotten(state));
        self.is_from_backup && is_forgotten && !self.seems_gone
    }

    fn deletion(self, states: &BTreeMap<String, InstanceState>) -> Option<Change> {
        let is_gone = match states.get(&self.instance)? {
            InstanceState::Gone(_) | InstanceState::NoCapacity(_) => true,
            other => self.is_forgotten(other) && self.seems_gone,
        };
        is_gone.then(|| self.delete())
    }

    fn delete(self) -> Change {
        Change::Delete { kind: Kind::Node, name: self.node, expect: Expect::Version(self.version) }
    }
}

fn compare(state: &State, cluster: &Name, tag: &FollowedTag, running: &[Ec2Instance]) -> Compared {
    let mut known: BTreeMap<&str, (&Name, &Object, &Node)> = BTreeMap::new();
    let mut addresses = BTreeSet::new();
    for (name, object) in state.objects_of(Kind::Node) {
        let Some(node) = object.spec.get::<Node>() else { continue };
        addresses.insert(node.hostname.as_str());
        if let Some(instance) = object.meta.labels.get(FollowedTag::INSTANCE) {
            known.insert(instance, (name, object, node));
        }
    }
    let mut compared = Compared::default();
    let mut taken = BTreeSet::new();
    let jvms = jvms_of(state, cluster);
    for instance in running {
        // Skip instances that a control plane has launched, because that control plane manages their hosts.
        if instance.tags.contains_key(rscaler_cloud::LAUNCHED) {
            continue;
        }
        if let Some((name, object, node)) = known.remove(instance.instance.as_str()) {
            let updated = updated_node(node, instance, &jvms);
            if updated != *node && node.cluster == *cluster {
                compared.changes.push(Change::Put {
                    name: name.clone(),
                    spec: Spec::Node(updated),
                    labels: object.meta.labels.clone(),
                    description: object.meta.description.clone(),
                    expect: Expect::Version(object.meta.version),
                });
            }
        } else if !addresses.contains(instance.hostname.as_str()) {
            let name = instance.node_name(|name| taken.contains(name) || state.node(name).is_some());
            let node = Node {
                cluster: cluster.clone(),
                hostname: instance.hostname.clone(),
                port: None,
                ssh_profile: tag.ssh_profile.clone(),
                jvms: jvms.iter().cloned().collect(),
                peer_labels: BTreeSet::new(),
            };
            compared.changes.push(Change::Put {
                name: name.clone(),
                spec: Spec::Node(node),
                labels: [(FollowedTag::INSTANCE.to_string(), instance.instance.clone())].into(),
                description: instance.details.clone(),
                expect: Expect::Absent,
            });
            taken.insert(name);
        }
    }
    let own = known.into_iter().filter(|(_, (_, _, node))| node.cluster == *cluster);
    let in_use: BTreeSet<&str> = running.iter().map(|instance| instance.hostname.as_str()).collect();
    let is_restored = ownership::ends_wait(state, cluster, &FollowReport::default());
    for (id, (name, object, node)) in own {
        let is_from_backup = is_restored && state.cordon(name).is_none();
        let should_answer = is_from_backup || state.checks_of(name).next().is_some();
        // If no instance has the tag, the profile may have the wrong region or credentials.
        let is_silent = !running.is_empty() && should_answer && !state.reachability(name).is_reached();
        compared.absent.push(AbsentNode {
            node: name.clone(),
            version: object.meta.version,
            instance: id.to_string(),
            seems_gone: is_silent || in_use.contains(node.hostname.as_str()),
            is_from_backup,
        });
    }
    compared
}

/// Returns the node with its instance's current address, and with the JVMs of the cluster's counters added.
fn updated_node(node: &Node, instance: &Ec2Instance, jvms: &BTreeSet<Name>) -> Node {
    let mut updated = node.clone();
    // An instance may have another address after it was stopped. Only an address is replaced; a hostname that a user set is kept.
    if is_address(&node.hostname) && is_address(&instance.hostname) {
        updated.hostname.clone_from(&instance.hostname);
    }
    updated.jvms.extend(jvms.iter().filter(|jvm| !node.jvms.contains(jvm)).cloned());
    updated
}

fn is_address(text: &str) -> bool {
    text.parse::<IpAddr>().is_ok() || is_ephemeral_address(text)
}

#[cfg(all(test, feature = "aws", feature = "testing"))]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rscaler_command::Command;
    use rscaler_model::{Actor, Cluster, CounterSource, Credential};

    use super::*;
    use crate::Providers;
    use rscaler_ec2::testing::profile;
    use rscaler_inventory::testing::{World, name};
    use rscaler_test_support::ec2::{Cloud, values};

    #[test]
    fn a_restored_cluster_deletes_or_waits_for_the_hosts_that_ec2_has_forgotten() {
        use rscaler_state::testing::{Driver, step};

        let mut driver = Driver::with_peers(1);
        driver.fleet(&[]);
        driver.put("aws", Spec::Ec2Profile(Box::new(profile("http://127.0.0.1:1"))));
        let tag = FollowedTag {
            ec2_profile: name("aws"),
            key: "role".to_string(),
            value: "web".to_string(),
            ssh_profile: Some(name("ops")),
        };
        let balancers = vec![step("tidy", rscaler_model::Target::Cluster, |_| ())];
        driver.put(
            "web",
            Spec::Cluster(Cluster { follow: Some(tag.clone()), balancers, ..Cluster::default() }),
        );
        let instance = |number: u8| Ec2Instance {
            instance: format!("i-{number}"),
            hostname: format!("10.0.0.{number}"),
            details: String::new(),
            tags: BTreeMap::new(),
        };
        driver.configure(compare(&driver.state, &name("web"), &tag, &[instance(1)]).changes).unwrap();
        let states = [("i-1".to_string(), InstanceState::Starting)].into();
        for (is_restored, running, is_unconfirmed, is_deleted) in [
            (false, vec![instance(2)], false, false),
            (true, vec![instance(2)], false, true),
            (true, Vec::new(), true, false),
        ] {
            if is_restored {
                driver.change_outside_log(ownership::await_providers);
            }
            let old = compare(&driver.state, &name("web"), &tag, &running).absent.remove(0);
            assert_eq!(old.is_unconfirmed(None), is_restored);
            assert_eq!(old.is_unconfirmed(Some(&states)), is_unconfirmed);
            assert_eq!(old.deletion(&states).is_some(), is_deleted);
        }
    }

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "needs moto"]
    async fn a_new_instance_gets_the_host_keys_on_its_console_if_its_profile_is_strict() {
        const KEY: &str = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAILLAZA/h+w4ULOEAo/tKFL/Ym6aqCW6bwBs2yErfGjG6";
        let world = World::start().await;
        let cloud = Cloud::start().await;
        let credentials = Some(Credential::Secret(name("aws")));
        world.put_secret("aws", r#"{"access_key_id": "test", "secret_access_key": "test"}"#).await;
        world
            .put(
                "aws",
                Spec::Ec2Profile(Box::new(rscaler_model::Ec2Profile { credentials, ..profile(&cloud.url) })),
            )
            .await;
        let mut strict =
            rscaler_state::testing::profile(None).get::<rscaler_model::SshProfile>().unwrap().clone();
        strict.host_key = rscaler_model::HostKeyPolicy::Strict;
        world.put("strict", Spec::SshProfile(strict.into())).await;
        let tag = FollowedTag {
            ec2_profile: name("aws"),
            key: "Name".into(),
            value: "db".into(),
            ssh_profile: Some(name("strict")),
        };
        world.put("db", Spec::Cluster(Cluster { follow: Some(tag), ..Cluster::default() })).await;
        let launch = [
            ("Action", "RunInstances"),
            ("ImageId", "ami-12c6146b"),
            ("MinCount", "1"),
            ("MaxCount", "1"),
            ("TagSpecification.1.ResourceType", "instance"),
            ("TagSpecification.1.Tag.1.Key", "Name"),
            ("TagSpecification.1.Tag.1.Value", "db"),
        ];
        cloud.call("ec2", &launch).await;
        let reach = (std::sync::Arc::clone(&world.targets), world.pool.clone());
        let providers = Providers::new(world.handle.clone(), "plane".to_string(), reach, None);
        let booted =
            format!("-----BEGIN SSH HOST KEY KEYS-----\n{KEY} root@db\n-----END SSH HOST KEY KEYS-----\n");
        for (console, keys) in [("booting", 0), (&booted, 1)] {
            cloud.set_console(console);
            crate::follow::tests::follow_now(&world, &providers, "db").await;
            assert_eq!(world.handle.read(|state| state.host_keys(&name("db")).len()), keys);
        }
    }

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "needs moto"]
    async fn instances_with_the_tag_are_nodes_until_they_are_terminated() {
        let world = World::start().await;
        let cloud = Cloud::start().await;
        let credentials = Some(Credential::Secret(name("aws")));
        let ec2_profile = rscaler_model::Ec2Profile { credentials, ..profile(&cloud.url) };
        world.put_secret("aws", r#"{"access_key_id": "test", "secret_access_key": "test"}"#).await;
        world.put("aws", Spec::Ec2Profile(Box::new(ec2_profile))).await;
        let tag = FollowedTag {
            ec2_profile: name("aws"),
            key: "role".to_string(),
            value: "db".to_string(),
            ssh_profile: None,
        };
        world.put("db", Spec::Cluster(Cluster { follow: Some(tag), ..Cluster::default() })).await;
        let launch = async |role: &str, called: &str| {
            let asked = [
                ("Action", "RunInstances"),
                ("ImageId", "ami-12c6146b"),
                ("MinCount", "1"),
                ("MaxCount", "1"),
                ("TagSpecification.1.ResourceType", "instance"),
                ("TagSpecification.1.Tag.1.Key", "role"),
                ("TagSpecification.1.Tag.1.Value", role),
                ("TagSpecification.1.Tag.2.Key", "Name"),
                ("TagSpecification.1.Tag.2.Value", called),
            ];
            values(&cloud.call("ec2", &asked).await, "instanceId").remove(0)
        };
        let first = launch("db", "DB 1").await;
        let second = launch("db", "DB 1").await;
        launch("web", "web").await;
        // A node that people have made for an instance stays the only one.
        let third = launch("db", "DB 3").await;
        let described = cloud.call("ec2", &[("Action", "DescribeInstances"), ("InstanceId.1", &third)]).await;
        let mut node = Node {
            cluster: name("web"),
            hostname: values(&described, "privateIpAddress").remove(0),
            port: None,
            ssh_profile: None,
            jvms: Vec::new(),
            peer_labels: BTreeSet::new(),
        };
        world.put("by-hand", Spec::Node(node.clone())).await;
        // EC2 does not know this one, because it is in another region.
        (node.cluster, node.hostname) = (name("db"), "10.9.9.9".to_string());
        let labels = [(FollowedTag::INSTANCE.to_string(), "i-0123456789abcdef0".to_string())].into();
        let elsewhere = Change::Put {
            name: name("elsewhere"),
            spec: Spec::Node(node),
            labels,
            description: String::new(),
            expect: Expect::Absent,
        };
        world.handle.submit(Actor::System, Command::Configure(vec![elsewhere])).await.unwrap();
        let providers = Providers::new(
            world.handle.clone(),
            "plane".to_string(),
            (std::sync::Arc::clone(&world.targets), world.pool.clone()),
            None,
        );
        let nodes = async || {
            crate::follow::tests::follow_now(&world, &providers, "db").await;
            world.handle.read(|state| state.nodes_of(&name("db")).map(Name::to_string).collect::<Vec<_>>())
        };
        assert_eq!(nodes().await, ["db-1", "elsewhere", &second]);
        let app = rscaler_model::JvmProfile {
            port: Some(9010),
            url: None,
            user: None,
            password: None,
            tls: false,
            trust_store: None,
            trust_store_password: None,
            tls_server_name: None,
            transport: rscaler_model::JvmTransport::Rmi,
            process: None,
        };
        world.put("app", Spec::JvmProfile(Box::new(app))).await;
        let counter = rscaler_model::Counter {
            source: CounterSource::Jvm(Box::new(rscaler_model::JvmCounter {
                jvms: vec![name("app")],
                ..Default::default()
            })),
            interval: std::time::Duration::from_secs(15),
            timeout: std::time::Duration::from_secs(5),
            unit: String::new(),
            clusters: vec![rscaler_model::ClusterSelector::All],
        };
        world.put("jvm", Spec::Counter(counter.into())).await;
        nodes().await;
        assert_eq!(world.handle.read(|state| state.node(&name("db-1")).unwrap().jvms.clone()), [name("app")]);
        cloud.call("ec2", &[("Action", "StopInstances"), ("InstanceId.1", &first)]).await;
        assert_eq!(nodes().await.len(), 3, "it may be started again");
        cloud.call("ec2", &[("Action", "TerminateInstances"), ("InstanceId.1", &first)]).await;
        assert_eq!(nodes().await, ["elsewhere", &second]);

        // Once EC2 has not known it for a while, its node only stays until another instance needs its address.
        let tag = world.handle.read(|state| {
            state
                .object(Kind::Cluster, &name("db"))
                .unwrap()
                .spec
                .get::<Cluster>()
                .unwrap()
                .follow
                .clone()
                .unwrap()
        });
        let states = [("i-0123456789abcdef0".to_string(), InstanceState::Missing)].into();
        for (hostname, deleted) in [("10.9.9.8", 0), ("10.9.9.9", 1)] {
            let instance = "i-new".to_string();
            let hostname = hostname.to_string();
            let running = [Ec2Instance { instance, hostname, details: String::new(), tags: BTreeMap::new() }];
            let compared = world.handle.read(|state| compare(state, &name("db"), &tag, &running));
            assert_eq!(
                compared.absent.into_iter().filter_map(|host| host.deletion(&states)).count(),
                deleted
            );
        }

        // An instance without a public address keeps no other from being followed.
        let subnet = cloud.loopback_subnet().await;
        let without = [
            ("Action", "RunInstances"),
            ("ImageId", "ami-12c6146b"),
            ("MinCount", "1"),
            ("MaxCount", "1"),
            ("SubnetId", &subnet),
        ];
        let without = values(&cloud.call("ec2", &without).await, "instanceId").remove(0);
        let mark = [
            ("Action", "CreateTags"),
            ("ResourceId.1", &without),
            ("Tag.1.Key", "role"),
            ("Tag.1.Value", "db"),
        ];
        cloud.call("ec2", &mark).await;
        let credentials = Some(Credential::Secret(name("aws")));
        let address = rscaler_model::Ec2Address::PublicDns;
        let public = rscaler_model::Ec2Profile { credentials, address, ..profile(&cloud.url) };
        world.put("aws", Spec::Ec2Profile(Box::new(public))).await;
        assert!(!nodes().await.contains(&without));
        let moved = world.handle.read(|state| state.node(&name(&second)).unwrap().hostname.clone());
        assert!(moved.starts_with("ec2-"), "{moved}");
    }
}
