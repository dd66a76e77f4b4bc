//! The objects that people configure for a setup.

use std::collections::BTreeMap;
use std::sync::Arc;

use rscaler_command::{Change, Command};
use rscaler_model::*;
use rscaler_state::testing::{cluster, command, counter, delete, name, node, profile, put, secs, step};
use rscaler_types::{Document, Fields};
use serde_json::json;

use super::{INTERVAL, verified_jobs, web};
use crate::releases::VersionSource;
use crate::scenario::{Period, Setup, Supply, UNHEALTHY_FOR};
use crate::site::{Balancer, TARGET};
use crate::world::World;

impl World {
    pub(crate) fn configure(&mut self) {
        let setup = self.setup;
        self.put(vec![put("ops", profile(None)), put("edge", cluster())]);
        for position in 0..setup.balancers {
            self.site
                .balancers
                .push(Balancer { address: format!("lb{position}.invalid"), ..Balancer::default() });
        }
        self.put_balancers();
        let release = release_job(&setup, self.plane.is_at_todays_level());
        self.put(vec![
            put("balance", action(|_| ())),
            put("install", action(|action| action.parameters = version_parameter())),
            put("web", web_cluster(&setup)),
            put("app", application_counter()),
            put("load", counter(INTERVAL.into())),
            put("release", release.clone()),
        ]);
        if let Some(job) = setup.verified_job {
            self.put(vec![put("switch-back", action(|_| ()))]);
            self.put(vec![put("look-up", action(|_| ()))]);
            if job.source == VersionSource::File {
                let from_file =
                    ActionKind::Command(rscaler_model::CommandAction::of(Value::File(name("app"))));
                let file = Spec::File(rscaler_model::File { content: "0".as_bytes().into() });
                self.put(vec![put("app", file), put("install", action(|install| install.kind = from_file))]);
            }
            self.put(verified_jobs::documents(&release, job));
        }
        let source = match setup.supply {
            Supply::Cloud => {
                // A real cloud has a profile. Without any, a backup from before the first launch has no owner to reclaim.
                self.put(vec![put("unused", pool(vec!["unused.invalid".to_string()]))]);
                MachineSource::Demo
            }
            Supply::Pool => {
                let hosts = (0..setup.max).map(|_| self.site.new_address()).collect();
                self.put(vec![put("spare", pool(hosts))]);
                MachineSource::Profile(name("spare"))
            }
            Supply::Static => {
                self.start_machines();
                return self.put_static_hosts();
            }
            Supply::Inventory => {
                self.start_machines();
                for balancer in &mut self.site.balancers {
                    balancer.list.extend(self.site.machines.iter().map(|machine| machine.address.clone()));
                }
                return;
            }
        };
        self.put(vec![put("add", deploy_action(source)), put("web", policy(&setup, self.is_twin))]);
    }

    fn start_machines(&mut self) {
        for number in 1..=self.setup.max {
            let address = self.site.new_address();
            self.site.launch(&format!("web{number}"), address).is_set_up = true;
        }
    }

    pub(crate) fn put_balancers(&self) {
        let balancers = self.site.balancers.iter().enumerate();
        self.put(
            balancers
                .map(|(position, balancer)| put(&format!("lb{position}"), host("edge", &balancer.address)))
                .collect(),
        );
    }

    /// Gives the cluster's hosts the present names and addresses of the machines.
    pub(crate) fn put_static_hosts(&self) {
        let machines =
            Vec::from_iter(self.site.machines.iter().filter(|machine| machine.switched_off_at.is_none()));
        let mut gone: Vec<Name> = self.plane.read(|state| state.nodes_of(&web()).cloned().collect());
        gone.retain(|host| machines.iter().all(|machine| machine.ordered_as != host.as_str()));
        let deletions = gone.iter().map(|host| delete(Kind::Node, host.as_str()));
        self.put(
            deletions
                .chain(machines.iter().map(|machine| put(&machine.ordered_as, host("web", &machine.address))))
                .collect(),
        );
        if self.setup.supply == Supply::Inventory {
            self.note_inventory(machines.len());
        }
    }

    fn note_inventory(&self, listed: usize) {
        let cluster = self.plane.read(|state| Arc::clone(state.object(Kind::Cluster, &web()).unwrap()));
        let report = Box::new(FollowReport { listed: Some(listed as u32), ..FollowReport::default() });
        let version = (cluster.meta.uid, cluster.meta.version);
        self.plane.apply(Command::NoteFollow { cluster: web(), version, report }).unwrap();
    }

    fn put(&self, changes: Vec<Change>) {
        self.plane.apply(Command::Configure(changes)).unwrap();
    }
}

fn host(cluster: &str, address: &str) -> Spec {
    Spec::Node(Node { hostname: address.to_string(), ..node(cluster).get::<Node>().unwrap().clone() })
}

fn action(change: impl FnOnce(&mut Action)) -> Spec {
    Spec::Action(Arc::new(Action { timeout: secs(900), ..command(change) }))
}

fn version_parameter() -> Vec<Parameter> {
    vec![Parameter { name: "version".to_string(), ..Parameter::default() }]
}

fn web_cluster(setup: &Setup) -> Spec {
    let targets = (0..setup.balancers).map(|position| Target::Named(name(&format!("lb{position}"))));
    Spec::Cluster(Cluster {
        balancers: targets.map(|target| step("balance", target, |_| ())).collect(),
        unhealthy: setup.health_check.map(str::to_string),
        unhealthy_for: setup.health_check.and(Some(secs(UNHEALTHY_FOR.into()))),
        inventory: (setup.supply == Supply::Inventory).then(|| Box::new(inventory())),
        ..Cluster::default()
    })
}

fn inventory() -> FollowedInventory {
    let script = Value::Inline("cat hosts".to_string());
    FollowedInventory {
        source: InventorySource::Script { script, env: BTreeMap::new(), node: None },
        group: None,
        keep_labels: Vec::new(),
        ssh_profile: None,
        interval: secs(60),
        timeout: secs(60),
    }
}

fn application_counter() -> Spec {
    let script = Value::Inline("cat metrics".to_string());
    Spec::Counter(Arc::new(Counter {
        source: CounterSource::Ssh(SshCounter { script, parse: Parse::Metrics }),
        interval: secs(INTERVAL.into()),
        timeout: secs(2),
        unit: String::new(),
        clusters: vec![ClusterSelector::Named(web())],
    }))
}

/// The shortest document of a release, with its defaults. Earlier feature levels get the nearest job that they know.
fn release_job(setup: &Setup, is_at_todays_level: bool) -> Spec {
    let mut document = json!({
        "release": true,
        "cluster": "web",
        "parameters": [{"name": "version"}],
        "steps": [{"action": "install", "target": "cluster"}],
    });
    if !setup.drains_releases {
        document["batch"] = json!("none");
    }
    let document: rscaler_types::Job = serde_json::from_value(document).unwrap();
    let Ok(Fields::Ready(Spec::Job(mut job))) = document.convert() else { panic!("the job is refused") };
    if !is_at_todays_level {
        job.pace = job.pace.map(|pace| Pace { batch: Some(HostCount::Hosts(1)), canary: 0, ..pace });
        (job.checks, job.rolls_back, job.queues_by_cluster) = (JobChecks::Unstated, false, false);
    }
    Spec::Job(job)
}

fn pool(hosts: Vec<String>) -> Spec {
    let supply = rscaler_model::Supply::Pool { hosts, start: None, stop: None };
    let profile = MachineProfile { supply, node: None, sudo: false, env: BTreeMap::new(), timeout: secs(5) };
    Spec::MachineProfile(Box::new(profile))
}

fn deploy_action(source: MachineSource) -> Spec {
    action(|action| {
        action.on_executor_loss = OnExecutorLoss::Retry;
        action.kind = ActionKind::DeployNode(DeployNodeAction {
            source,
            ssh_profile: name("ops"),
            jvms: Vec::new(),
            labels: BTreeMap::new(),
            steps: Vec::new(),
            part: DeployPart::Launch,
            pool_host: None,
        });
    })
}

/// The twin's policy only keeps the size that people order.
fn policy(setup: &Setup, is_twin: bool) -> Spec {
    let measure = if setup.scales_by_total {
        ScalingMeasure {
            source: MeasureSource::Expression("sum(load)".to_string()),
            aggregate: Aggregate::Sum,
        }
    } else {
        let source = MeasureSource::Counter { counter: name("load"), instance: None };
        ScalingMeasure { source, aggregate: Aggregate::Avg }
    };
    let mut rules = Vec::new();
    for period in [Period::Day, Period::Night, Period::Normal] {
        let (min, max) = setup.bounds(period);
        rules.push(ScalingRule::Schedule {
            cron: format!("0 {} * * *", period as u8 + 1),
            time_zone: "UTC".to_string(),
            min: Some(min),
            max: Some(max),
            desired: None,
        });
    }
    if !is_twin {
        rules.push(ScalingRule::Target { measure, value: TARGET.into() });
    }
    Spec::ScalingPolicy(Box::new(ScalingPolicy {
        cluster: web(),
        min: setup.min,
        max: setup.max,
        deploy: name("add"),
        remove: None,
        rules,
        cooldown_out: secs(5) * setup.slowness,
        cooldown_in: secs(20) * setup.slowness,
        warm_up: secs(10) * setup.slowness,
        replace_unreachable: Some(secs(30)),
        dry_run: false,
        balancers: Vec::new(),
        unhealthy: None,
        unhealthy_for: None,
        busy: setup.has_jobs.then(|| "jobs > 0".to_string()),
        interval: (setup.has_jobs || setup.scales_by_total && !is_twin).then_some(secs(INTERVAL.into())),
    }))
}
