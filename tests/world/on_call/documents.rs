//! The configuration: offered triggers with their default times, two plugins, a probe, two triggers with `depends_on`, a
//! schedule, and the receivers.

use std::sync::Arc;

use rscaler_command::{Change, Command, Expect};
use rscaler_documents::packs::LINUX;
use rscaler_model::{ActionKind, HostCount, Node, Pace, Preset, Secret, Spec, Target, Value};
use rscaler_state::testing::{
    cluster, command, job, name, node_with, pager, profile, put, sealed, secs, step, webhook,
};
use rscaler_types::{Counter, Document, Draft, Fields, Schedule, Trigger, read_document};

use super::Shift;
use super::fleet::BASTION;

const COUNTERS: &str = "
{kind: counter, name: raid, type: ssh, script: check_raid, parse: nagios, interval: 10s, clusters: [web]}
---
{kind: counter, name: updates, type: ssh, script: check_apt, parse: nagios, interval: 10m, clusters: [web]}
---
{kind: counter, name: shop, type: scrape, url: 'https://shop.invalid/', probe: true, interval: 10s, clusters: [web]}
";

const TRIGGERS: &str = "
{kind: trigger, name: database, expr: database_down == 1, for: 2m, interval: 10s, labels: {severity: critical}}
---
{kind: trigger, name: queue, expr: queue_long == 1, for: 2m, interval: 10s, labels: {severity: critical}, depends_on: [database]}
";

const SCHEDULE: &str = "
{kind: schedule, name: sync, every: 1m, cluster: web, steps: [{action: sync, target: cluster}], labels: {severity: critical}}
";

impl Shift {
    pub(super) fn configure(&self) {
        let mut changes = vec![
            put("web", cluster()),
            put("edge", cluster()),
            put("direct", profile(None)),
            put("behind", profile(Some(BASTION))),
            put("key", Spec::Secret(Secret { sealed: sealed() })),
            put("pager", pager()),
            put("chat", chat()),
            put("restart", Spec::Action(Arc::new(command(|action| action.timeout = secs(900))))),
            put("restart", restart_job()),
            put("reboot", reboot_script()),
            put("reboot", job(|job| job.steps = vec![step("reboot", Target::Cluster, |_| ())])),
            put("sync", Spec::Action(Arc::new(command(|_| ())))),
            offered::<Counter>("linux"),
        ];
        changes.extend(["host-down", "reboot", "disk-filling"].map(offered::<Trigger>));
        changes.extend(self.fleet.hosts.keys().map(|name| put(name, host(name))));
        changes.extend(put_all::<Counter>(COUNTERS));
        changes.extend(put_all::<Trigger>(TRIGGERS));
        changes.extend(put_all::<Schedule>(SCHEDULE));
        self.peers.apply(Command::Configure(changes));

        let mut settings = Box::new(self.peers.read(|state| state.settings().clone()));
        settings.notify = vec![name("chat"), name("pager")];
        settings.routes.insert(name("pager"), "severity=critical".parse().unwrap());
        self.peers.apply(Command::PutSettings { settings, version: None });
    }
}

fn put_all<T: Document>(text: &str) -> Vec<Change> {
    let documents = rscaler_documents::parse(text).unwrap();
    documents.iter().map(|document| put_draft(read_document::<T>(document.to_document()).unwrap())).collect()
}

fn offered<T: Document>(member: &str) -> Change {
    let member = LINUX.members().iter().find(|candidate| candidate.name() == member).unwrap();
    put_draft(read_document::<T>(member.document.clone()).unwrap())
}

fn put_draft<T: Document>(draft: Draft<T>) -> Change {
    let Draft { name, labels, description, spec } = draft;
    let Ok(Fields::Ready(spec)) = spec.convert() else { panic!("{name:?} is invalid, or has a secret") };
    Change::Put { name: name.unwrap(), spec, labels, description, expect: Expect::Any }
}

fn host(host: &str) -> Spec {
    let spec =
        if host == BASTION { node_with("edge", Some("direct")) } else { node_with("web", Some("behind")) };
    Spec::Node(Node { hostname: format!("{host}.invalid"), ..spec.get::<Node>().unwrap().clone() })
}

fn chat() -> Spec {
    let Spec::Action(mut action) = webhook() else { panic!("it is an action") };
    let ActionKind::Webhook(hook) = &mut Arc::make_mut(&mut action).kind else { panic!("it is a webhook") };
    hook.preset = Some(Preset::Slack);
    hook.url = Some(Value::Secret(name("key")));
    Spec::Action(action)
}

fn reboot_script() -> Spec {
    Spec::Action(Arc::new(command(|action| {
        let ActionKind::Command(script) = &mut action.kind else { panic!("it is a command") };
        script.script = Value::Inline("reboot".to_string());
    })))
}

fn restart_job() -> Spec {
    job(|job| {
        job.steps = vec![step("restart", Target::Cluster, |_| ())];
        job.pace = Some(Pace {
            batch: Some(HostCount::Hosts(5)),
            canary: 0,
            max_failures: HostCount::Hosts(0),
            drains: true,
            stops_on_alert: false,
        });
    })
}
