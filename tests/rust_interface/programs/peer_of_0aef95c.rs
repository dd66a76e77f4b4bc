//! Reads objects that only this release has, and puts them back.

use std::time::Duration;

use rscaler_api::types::{self, ApplyOptions, Resource};
use rscaler_raft::command::Command;
use rscaler_raft::level::FEATURE_LEVEL;
use rscaler_raft::model::{
    Action, ActionKind, Actor, Counter, CounterSource, Group, Kind, MaintenanceWindow, Per, ScalingPolicy,
    Schedule, Spec, Target, Trigger, WindowScope,
};

use super::peer_of_03bca96::{configured, trigger};
use super::support::{Fixture, name, put};

const DOCUMENTS: &str = r#"
- {kind: job, name: tour, cluster: shop, steps: [{action: look, target: cluster, when: finally}]}
- {kind: trigger, name: down, expr: up == 0, job: tour}
- {kind: trigger, name: braked, cluster: shop, when: [{counter: queue, op: ">", threshold: 9}], per: series, at_once: 1}
- {kind: schedule, name: daily, every: 1d, job: tour}
- {kind: maintenance-window, name: sundays, alert_labels: team=db, cron: "0 2 * * 0", for: 1h}
- {kind: scaling-policy, name: size, cluster: shop, min: 1, max: 4, deploy: grow, rules: [{type: target, measure: cpu, value: 60}]}
- {kind: action, name: each, type: fabric, fabfile: "def a(): pass", tasks: [a], fab: each, ssh_profile: login}
- {kind: action, name: shrink, type: remove-node, steps: [{action: look, target: {node: shop01}}]}
- {kind: counter, name: units, type: linux, clusters: [shop], units: [nginx]}
- {kind: group, name: deployers, grants: [{role: operator, jobs: [tour]}]}
"#;

async fn with_later_objects() -> Fixture {
    let fixture = configured().await;
    fixture.handle.submit(Actor::System, Command::UseLevel(FEATURE_LEVEL)).await.unwrap();
    fixture.client().apply(DOCUMENTS, &ApplyOptions::default()).await.unwrap();
    fixture
}

#[tokio::test]
async fn later_objects_have_their_variants() {
    let fixture = with_later_objects().await;
    fixture.handle.read(|state| {
        let spec = |kind, object| state.spec(kind, &name(object)).unwrap();
        assert!(matches!(spec(Kind::Trigger, "down"), Spec::ExtendedTrigger(_)));
        assert_eq!(state.trigger(&name("down")), None);
        let Spec::ExtendedTrigger(braked) = spec(Kind::Trigger, "braked") else { panic!("it has brakes") };
        assert_eq!(braked.brakes.at_once, Some(1));
        let braked: &Trigger = state.trigger(&name("braked")).unwrap();
        assert_eq!(braked.per, Per::Series);
        assert_eq!(braked.conditions, trigger().conditions);

        let daily: &Schedule = spec(Kind::Schedule, "daily").get().unwrap();
        assert_eq!(daily.steps[0].target, Target::Job);
        let Spec::RecurringWindow(sundays) = spec(Kind::MaintenanceWindow, "sundays") else {
            panic!("it recurs")
        };
        assert_eq!(sundays.length, Duration::from_secs(3600));
        let sundays: &MaintenanceWindow = spec(Kind::MaintenanceWindow, "sundays").get().unwrap();
        assert!(matches!(sundays.scope, WindowScope::Alerts(_)));

        assert!(matches!(spec(Kind::ScalingPolicy, "size"), Spec::ExtendedPolicy(_)));
        let size: &ScalingPolicy = state.scaling_policy(&name("size")).unwrap();
        assert_eq!(size.rules[0].measure().unwrap().counter, name("cpu"));

        let each: &Action = spec(Kind::Action, "each").get().unwrap();
        assert!(matches!(each.kind, ActionKind::Extended(_)));
        assert!(matches!(each.kind.plain(), ActionKind::Fabric(script) if script.tasks == ["a"]));
        assert_eq!(each.kind.as_str(), "fabric");
        let units: &Counter = state.counter(&name("units")).unwrap();
        assert!(matches!(units.source, CounterSource::Linux(_)));
        let deployers: &Group = spec(Kind::Group, "deployers").get().unwrap();
        assert!(deployers.rights.limited[0].is_limited());
    });
}

#[tokio::test]
async fn an_object_that_is_put_back_loses_nothing() {
    let fixture = with_later_objects().await;
    let client = fixture.client();
    let kinds = [
        Kind::Trigger,
        Kind::Schedule,
        Kind::MaintenanceWindow,
        Kind::ScalingPolicy,
        Kind::Action,
        Kind::Counter,
        Kind::Group,
        Kind::Job,
    ];
    for kind in kinds {
        let before: Vec<serde_json::Value> = client.list(kind, None, 100).await.unwrap();
        let changes = fixture.handle.read(|state| {
            state.objects_of(kind).map(|(object, stored)| put(object.as_str(), stored.spec.clone())).collect()
        });
        fixture.handle.submit(Actor::System, Command::Configure(changes)).await.unwrap();
        assert_eq!(client.list::<serde_json::Value>(kind, None, 100).await.unwrap(), before);
    }

    let units: Resource<types::Counter> = client.get(Kind::Counter, "units").await.unwrap();
    assert!(matches!(units.spec.of, types::CounterSource::Later(_)));
    assert_eq!(client.put(Kind::Counter, "units", &units, None).await.unwrap().version, units.version);
    let deployers: Resource<types::Group> = client.get(Kind::Group, "deployers").await.unwrap();
    assert_eq!(deployers.spec.grants[0].to_string(), "operator for job tour");
    assert_eq!(
        client.put(Kind::Group, "deployers", &deployers, None).await.unwrap().version,
        deployers.version
    );
}

#[tokio::test]
async fn the_run_of_a_job_is_read_like_any_other() {
    let fixture = with_later_objects().await;
    let started = fixture.client().run_schedule("daily").await.unwrap();
    let run: types::Run = fixture.client().run(started.run).await.unwrap();
    assert_eq!(run.steps[0].when, types::When::Finally);
    let stored = fixture.handle.read(|state| state.run(rscaler_raft::model::RunId(run.id)).cloned()).unwrap();
    assert_eq!(stored.steps[0].action, Some(name("look")));
}
