//! What the manual guarantees about the scripts of a machine profile. They run on a real host.

#![allow(clippy::unwrap_used)]

use rscaler_cloud::Order;
use rscaler_command::{Ending, EndingResult, Progress, StartRun, StartStep, TaskReport, What};
use rscaler_handle::wall_clock;
use rscaler_inventory::testing::{World, name, until};
use rscaler_model::{
    ActionKind, Arguments, DeployNodeAction, DeployPart, MachineChoice, MachineProfile, OnExecutorLoss,
    OnFailure, ScalingPolicy, Scope, Spec, Supply, Target, Value,
};
use rscaler_state::testing::{cluster, command, secs};
use rscaler_test_support::sshd::{Setup, Sshd};

use super::*;

struct Site {
    host: Sshd,
    world: World,
    sweeper: Sweeper,
}

fn source() -> MachineSource {
    MachineSource::Profile(name("vm"))
}

impl Site {
    async fn start() -> Site {
        let host = Sshd::start(Setup::default());
        let world = World::start().await;
        world.add_host("hypervisor", &host).await;
        let ssh = (Arc::clone(&world.targets), world.pool.clone());
        let providers = Providers::new(world.handle.clone(), "plane-1".to_string(), ssh, None);
        let sweeper = Sweeper::new(world.handle.clone(), Arc::new(providers));
        Site { host, world, sweeper }
    }

    /// Saves the profile `vm` with these scripts, and opens its provider.
    async fn provider(&self, create: &str, list: &str) -> Arc<dyn Provider> {
        let supply = Supply::Scripts {
            create: Value::Inline(create.to_string()),
            list: Value::Inline(list.to_string()),
            delete: Value::Inline("false".to_string()),
            zones: Vec::new(),
            types: Vec::new(),
        };
        let node = Some(name("hypervisor"));
        let profile = MachineProfile { supply, node, sudo: false, env: BTreeMap::new(), timeout: secs(60) };
        self.world.put("vm", Spec::MachineProfile(Box::new(profile))).await;
        self.sweeper.providers.of(&source()).await.unwrap()
    }

    /// Whether two sweeps report a machine in service as failed or gone, if `list` is this script.
    async fn gives_up(&mut self, list: &str, answers: bool) -> bool {
        let provider = self.provider("false", list).await;
        let watched = [Watched { instance: "7/ab".to_string(), zone: String::new(), registered: None }];
        let serving = [Serving {
            node: name("web-1"),
            stored: StoredMachine::default(),
            is_reached: answers,
            is_silent: !answers,
            last_failure: String::new(),
        }];
        let mut reports = Vec::new();
        for _ in 0..2 {
            let survey = provider.survey(&watched).await;
            reports.extend(self.sweeper.judge(&source(), &serving, &watched, &survey, wall_clock()));
        }
        reports.iter().any(|report| matches!(report.state, MachineState::Gone | MachineState::Impaired))
    }

    /// Starts a deployment in the cluster `shop`, and fails it with `reason`.
    async fn fail_a_deployment(&self, reason: String) {
        let deploy = command(|action| {
            action.on_executor_loss = OnExecutorLoss::Retry;
            action.kind = ActionKind::DeployNode(DeployNodeAction {
                source: source(),
                ssh_profile: name("hypervisor-profile"),
                jvms: Vec::new(),
                labels: BTreeMap::new(),
                steps: Vec::new(),
                part: DeployPart::Launch,
                pool_host: None,
            });
        });
        let policy = ScalingPolicy {
            cluster: name("shop"),
            min: 0,
            max: 1,
            deploy: name("add"),
            remove: None,
            rules: Vec::new(),
            cooldown_out: secs(60),
            cooldown_in: secs(60),
            warm_up: secs(0),
            replace_unreachable: None,
            dry_run: false,
            balancers: Vec::new(),
            unhealthy: None,
            unhealthy_for: None,
            busy: None,
            interval: None,
        };
        self.world.put("shop", cluster()).await;
        self.world.put("add", Spec::Action(Arc::new(deploy))).await;
        self.world.put("shop", Spec::ScalingPolicy(Box::new(policy))).await;

        let handle = &self.world.handle;
        let step = StartStep {
            what: What::Named(name("add")),
            target: Target::Cluster,
            on_failure: OnFailure::Stop,
            with: Arguments::new(),
        };
        let start = StartRun { scope: Scope { cluster: Some(name("shop")), node: None }, steps: vec![step] };
        handle.submit(Actor::User(name("ada")), Command::StartRun(start)).await.unwrap();

        let assigned =
            || handle.read(|state| state.open_tasks().find_map(|task| Some((task.id, task.executor?))));
        until("the launch has a peer", || assigned().is_some(), || ()).await;
        let (task, executor) = assigned().unwrap();
        let ending = Ending {
            result: EndingResult::Failed,
            exit_code: None,
            reason: Some(reason),
            added_node: None,
            failure: None,
        };
        let reports = [Progress::Started, Progress::Finished(ending)].map(|progress| TaskReport {
            task,
            attempt: 1,
            session: executor.session,
            progress,
        });
        handle.submit(Actor::System, Command::TaskReports(reports.into())).await.unwrap();

        let failure = || handle.read(|state| state.scaling(&name("shop"))?.failure.clone());
        until("the cluster has the failure", || failure().is_some(), failure).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_machine_is_gone_only_if_a_successful_list_lacks_it_and_it_does_not_answer() {
    let lacks_it = r#"echo '[{"id": 8, "token": "cd"}]'"#;
    let mut site = Site::start().await;
    for failing in [format!("{lacks_it}; exit 1").as_str(), "true", "echo 'Service unavailable'"] {
        assert!(!site.gives_up(failing, false).await, "{failing}");
    }
    assert!(!site.gives_up(lacks_it, true).await);
    assert!(site.gives_up(lacks_it, false).await);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn no_further_machine_is_ordered_after_create_has_made_one_without_its_token() {
    let site = Site::start().await;
    let file = site.host.dir().join("machines");
    std::fs::write(&file, "").unwrap();
    let create = format!(r#"echo "{{\"id\": $$, \"token\": \"wrong\"}}" >>{}"#, file.display());
    let list = format!("grep . {} || echo '[]'", file.display());
    let provider = site.provider(&create, &list).await;
    let order = |digit: &str| Order {
        node: name("shop-1"),
        cluster: name("shop"),
        token: digit.repeat(32),
        choice: MachineChoice::default(),
        is_repeated: false,
    };

    let refused = provider.launch(&order("a")).await.unwrap_err();
    site.fail_a_deployment(refused.to_string()).await;
    provider.launch(&order("b")).await.unwrap_err();
    assert_eq!(std::fs::read_to_string(&file).unwrap().lines().count(), 1);
}
