//! A program as it could be written for the release `03bca96`: it names only `rscaler_api`, and every field of the
//! structs that it builds. Never adapt it. If it stops compiling, so do other people's programs.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use rscaler_api::client::{Client, Error, RunFilter, Trust};
use rscaler_api::types::{
    Action, ActionKind, ActionOptions, Aggregate, ApplyOptions, Cluster, CommandAction, Condition, Counter,
    CounterOptions, CounterSource, ExecutorLoss, Kind, Labels, Match, NoData, Node, OnFailure, Operator,
    Percent, PushCounter, Pushed, Resource, Retry, RunRequest, RunStarted, Sample, Span, Step, Target, Text,
    Trigger, When,
};

use crate::support::{ADMIN, name, start};

const MINUTE: Span = Span(Duration::from_secs(60));

fn node() -> Node {
    Node {
        cluster: name("shop"),
        hostname: "127.0.0.1".to_string(),
        port: Some(2222),
        ssh_profile: Some(name("login")),
        jvms: Vec::new(),
        peer_labels: BTreeSet::new(),
    }
}

fn counter() -> Counter {
    let clusters = vec!["shop".to_string()];
    let rest = CounterOptions {
        interval: Some(MINUTE),
        timeout: Span(Duration::from_secs(10)),
        unit: "jobs".to_string(),
        clusters,
    };
    Counter { of: CounterSource::Push(PushCounter {}), rest }
}

fn action() -> Action {
    let script = Text::Inline("uptime".to_string());
    let command = CommandAction { script, args: Vec::new(), env: BTreeMap::new(), stdin: None, sudo: false };
    let rest = ActionOptions {
        parameters: Vec::new(),
        timeout: Some(MINUTE),
        retry: Retry::default(),
        on_executor_loss: ExecutorLoss::Fail,
        parallelism: 0,
        batch: 0,
        canary: None,
        batch_pause: None,
        order: None,
        health: None,
        max_failures: Percent(100),
        result: None,
        peer_labels: BTreeSet::new(),
    };
    Action { of: ActionKind::Command(command), rest }
}

fn trigger() -> Trigger {
    let condition = Condition {
        counter: name("queue"),
        instance: None,
        op: Operator::Greater,
        threshold: 9.0,
        recover: None,
    };
    let step = Step {
        action: name("look"),
        target: Some(Target::Cluster),
        with: BTreeMap::new(),
        on_failure: OnFailure::Stop,
        when: When::default(),
        approve: false,
        approve_within: None,
        approve_role: None,
        timeout: None,
        retry: None,
    };
    Trigger {
        cluster: name("shop"),
        when: vec![condition],
        matching: Match::Any,
        hold: MINUTE,
        aggregate: Aggregate::Each,
        per: None,
        cooldown: MINUTE,
        no_data: NoData::Ignore,
        enabled: true,
        steps: vec![step],
        notify: None,
        group_wait: None,
        repeat: None,
        escalate: None,
        depends_on: Vec::new(),
        flapping: None,
    }
}

fn run_request() -> RunRequest {
    RunRequest {
        nodes: Vec::new(),
        labels: Labels::default(),
        cluster: None,
        with: BTreeMap::new(),
        command: None,
        action: Some(name("look")),
        invoke: None,
        args: Vec::new(),
        env: BTreeMap::new(),
        stdin: None,
        sudo: None,
        timeout: None,
        parallelism: None,
        batch: None,
        max_failures: None,
        canary: None,
        batch_pause: None,
        order: None,
        health: None,
    }
}

#[tokio::test]
async fn a_program_for_an_earlier_release_compiles_and_works() -> Result<(), Error> {
    let fixture = start().await;
    let client = Client::builder().endpoint(fixture.url()).token(ADMIN).trust(Trust::Insecure).build()?;

    let profile = "{kind: ssh-profile, name: login, user: ops, password: secret}";
    client.apply(profile, &ApplyOptions { dry_run: false, prune: false, selector: None }).await?;
    client.create(Kind::Cluster, &Resource::draft(name("shop"), Cluster { follow: None })).await?;
    client.create(Kind::Node, &Resource::draft(name("shop01"), node())).await?;
    client.create(Kind::Counter, &Resource::draft(name("queue"), counter())).await?;
    client.create(Kind::Action, &Resource::draft(name("look"), action())).await?;
    client.create(Kind::Trigger, &Resource::draft(name("long"), trigger())).await?;

    let mut read: Resource<Trigger> = client.get(Kind::Trigger, "long").await?;
    read.spec.when[0].threshold = 99.0;
    assert_eq!(client.put(Kind::Trigger, "long", &read, Some(read.version)).await?.spec, read.spec);

    let nodes: Vec<Resource<Node>> = client.list(Kind::Node, None, 10).await?;
    assert_eq!(nodes[0].spec, node());

    let sample =
        Sample { counter: "queue".into(), node: "shop01".into(), jvm: None, instance: None, t: None, v: 3.0 };
    assert_eq!(client.push_samples(&Pushed { samples: vec![sample] }).await?.accepted, 1);

    let RunStarted { run } = client.run_on_cluster("shop", &run_request()).await?;
    let filter = RunFilter {
        state: None,
        cluster: Some("shop".to_string()),
        node: None,
        trigger: None,
        schedule: None,
        messages_of: None,
    };
    assert_eq!(client.runs(&filter, 10).await?[0].id, run);
    Ok(())
}
