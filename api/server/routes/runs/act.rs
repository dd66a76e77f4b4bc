//! Starts runs of commands, actions and MBean operations.

use std::sync::Arc;

use rscaler_command::{Change, Command, Expect, Reply, StartRun, StartStep, What};
use rscaler_model::{
    ActionKind, CommandAction, JmxInvokeAction, Kind, LabelSelector, Name, NodeSelector, OnExecutorLoss,
    OnFailure, RunId, Scope, Spec, Spread, Target, ValidationErrors, Value,
};
use rscaler_state::State;
use utoipa::openapi::Required;
use warp::http::StatusCode;

use super::{arguments, sent_script};
use crate::request::{Request, missing};
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use crate::routes::resources::job_review::refusals::rolling_reboot;
use crate::routes::resources::refuse_masked;
use rscaler_access::Access;
use rscaler_access::caller::Caller;
use rscaler_types::{FieldError, Percent, RunRequest, RunStarted, Selected, TestAction, Text, read_order};
use rscaler_types::{Problem, old_wording};

pub(crate) fn endpoints() -> Vec<Endpoint> {
    let describe = "Give `command`, `action`, `invoke` or `script`. A `command` that uses `{secret: NAME}` needs the right `secrets`, because a \
                    script can print the secrets that it is given. Operators of the whole control plane can run stored actions that use \
                    secrets without it.";
    vec![
        Endpoint::post(
            "/api/v1/clusters/{name}/run",
            Access::OPERATOR.of(Kind::Cluster),
            "Runs a command, action or MBean operation on all hosts of a cluster",
            on_cluster,
        )
        .describe(describe)
        .body::<RunRequest>()
        .answers::<RunStarted>(202, "The run was started. `Location` is its path."),
        Endpoint::post(
            "/api/v1/nodes/{name}/run",
            Access::OPERATOR.of(Kind::Node),
            "Runs a command, action or MBean operation on a host",
            on_node,
        )
        .describe(describe)
        .body::<RunRequest>()
        .answers::<RunStarted>(202, "The run was started. `Location` is its path."),
        Endpoint::post(
            "/api/v1/nodes/run",
            Access::OPERATOR.somewhere(),
            "Runs a command, action or MBean operation on several hosts",
            on_nodes,
        )
        .describe(describe)
        .body::<RunRequest>()
        .answers::<RunStarted>(202, "The run was started. `Location` is its path."),
        Endpoint::post("/api/v1/actions/{name}/run", Access::OPERATOR, "Runs an action without a target", anywhere)
            .describe("For a Fabric script or a playbook that chooses its own hosts, and for actions that need none.")
            .body_as::<TestAction>(&["application/json"], Required::False)
            .answers::<RunStarted>(202, "The run was started. `Location` is its path."),
        Endpoint::post("/api/v1/actions/{name}/test", Access::OPERATOR, "Tests an action", test)
            .describe(
                "An action of type email or webhook sends a test message, and the result of the run says whether the receiver has taken it. \
                 One of type ansible, fabric or puppet is checked for mistakes on a peer, without contacting any host.",
            )
            .body_as::<TestAction>(&["application/json"], Required::False)
            .answers::<RunStarted>(202, "The run was started. `Location` is its path."),
        Endpoint::get(
            "/api/v1/selected-nodes",
            Access::VIEWER.somewhere(),
            "Shows the hosts that a run would be started on",
            selected,
        )
        .query("cluster", "Only hosts of this cluster.")
        .query("nodes", "Names with commas between them. They may contain `*` and `?`. One that begins with `!` leaves hosts out, and must match a host.")
        .query("labels", "Conditions such as `role=db,zone!=b`.")
        .answers::<Selected>(200, "The hosts in service that fit all parameters."),
    ]
}

async fn selected(request: Request) -> Answer {
    let mut query = request.query()?;
    let cluster = query.value::<Name>("cluster")?;
    let names =
        query.text("nodes").map(|text| text.split(',').map(str::to_string).collect()).unwrap_or_default();
    let labels = query.value::<LabelSelector>("labels")?.unwrap_or_default();
    query.finish()?;
    let selector = checked(&request, NodeSelector { cluster, names, labels }).await?;
    let caller = request.caller()?;
    let mut nodes = request.ctx.handle().read(|state| seen(state, caller, &selector));
    let count = nodes.len();
    nodes.truncate(100);
    reply::ok(&Selected { count, nodes })
}

/// The nodes that a selector chooses among those that the caller may see.
fn seen(state: &State, caller: &Caller, selector: &NodeSelector) -> Vec<Name> {
    let mut nodes = state.select(selector);
    nodes.retain(|node| caller.sees_node(state, node));
    nodes
}

async fn checked(request: &Request, selector: NodeSelector) -> Result<NodeSelector, Problem> {
    let mut errors = ValidationErrors::default();
    selector.check("", &mut errors);
    // Require a name, a cluster or a label. Otherwise a host list that is empty by mistake would select the rest of the fleet.
    let chooses =
        selector.included().next().is_some() || selector.cluster.is_some() || !selector.labels.0.is_empty();
    errors.require(
        chooses,
        "/nodes",
        "this only leaves hosts out: also give hosts, `labels` or `cluster`; `*` stands for all",
    );
    if let Some((pointer, detail)) = errors.found.into_iter().next() {
        return Err(Problem::field(if pointer.is_empty() { "/nodes" } else { &pointer }, detail));
    }
    let caller = request.caller()?;
    let check = |state: &State| state.check_exclusions(&selector, |node| caller.sees_node(state, node));
    request.referred(check).await.map_err(|why| Problem::field("/nodes", why))?;
    Ok(selector)
}

async fn test(mut request: Request) -> Answer {
    request.query()?.finish()?;
    let name = existing(&request, Kind::Action).await?;
    let TestAction { with } = request.json_or_default().await?;
    if request.ctx.handle().read(|state| can_be_tested(state, &name)) == Some(false) {
        return Err(Problem::field("", format!("`{name}` sends no message: run it on a host instead")));
    }
    let body = RunRequest { action: Some(name), with, ..RunRequest::default() };
    start(&request, body, Scope::default(), Target::Nowhere).await
}

/// Returns whether an action can be tested, or `None` if there is no such action.
fn can_be_tested(state: &State, name: &Name) -> Option<bool> {
    let content = state.spec(Kind::Action, name)?.get::<rscaler_model::Action>()?.kind.content();
    Some(content.is_message() || matches!(content.type_name(), "ansible" | "fabric" | "puppet"))
}

async fn anywhere(mut request: Request) -> Answer {
    request.query()?.finish()?;
    let name = existing(&request, Kind::Action).await?;
    let TestAction { with } = request.json_or_default().await?;
    let target = request.ctx.handle().read(|state| {
        match state
            .action(&name)
            .filter(|action| action.kind.content().needs_node())
            .map(|action| action.why_needs_target())
        {
            None => Ok(Target::Nowhere),
            Some(None) => Ok(Target::Script),
            Some(Some(why)) => Err(Problem::field("", format!("name the hosts for `{name}`: {why}"))),
        }
    })?;
    let body = RunRequest { action: Some(name), with, ..RunRequest::default() };
    start(&request, body, Scope::default(), target).await
}

async fn on_cluster(mut request: Request) -> Answer {
    request.query()?.finish()?;
    let name = existing(&request, Kind::Cluster).await?;
    let body = without_nodes(&mut request).await?;
    start(&request, body, Scope { cluster: Some(name), node: None }, Target::Cluster).await
}

async fn on_node(mut request: Request) -> Answer {
    request.query()?.finish()?;
    let name = existing(&request, Kind::Node).await?;
    let body = without_nodes(&mut request).await?;
    start(&request, body, Scope { cluster: None, node: Some(name) }, Target::Node).await
}

async fn on_nodes(mut request: Request) -> Answer {
    request.query()?.finish()?;
    let mut body: RunRequest = request.json().await?;
    let selector = NodeSelector {
        cluster: body.cluster.take(),
        names: std::mem::take(&mut body.nodes),
        labels: std::mem::take(&mut body.labels).0,
    };
    if selector == NodeSelector::default() && body.script.is_some() {
        return start(&request, body, Scope::default(), Target::Script).await;
    }
    if selector.names.len() > Target::NODES_MAX || selector == NodeSelector::default() {
        return Err(Problem::field(
            "/nodes",
            format!("name 1 to {} hosts, or give `labels` or `cluster`", Target::NODES_MAX),
        ));
    }
    // A name without `*` and `?` that no node has is a mistake.
    let mut named: Vec<Name> = selector.included().filter_map(|name| Name::new(name).ok()).collect();
    request.referred(|state| check_nodes_exist(state, &named)).await?;
    let is_list = !named.is_empty() && named.len() == selector.included().count();
    let (nodes, target) = if is_list && selector.cluster.is_none() && selector.labels.0.is_empty() {
        // Put only the exclusions into a selector, because the list of names may be longer than a selector allows.
        let exclusions = selector.names.iter().filter(|name| name.starts_with('!')).cloned();
        let names = exclusions.chain(["*".to_string()]).collect();
        let others = checked(&request, NodeSelector { names, ..NodeSelector::default() }).await?;
        named.retain(others.name_filter());
        if named.is_empty() {
            return Err(Problem::field("/nodes", "each of these hosts is also left out"));
        }
        (named.clone(), Target::These(named))
    } else {
        let selector = checked(&request, selector).await?;
        let caller = request.caller()?;
        let nodes = request.referred(|state| select_nodes(state, caller, &selector)).await?;
        // Use a fixed list of hosts unless the caller may operate all that the selector can match. Otherwise it could later select hosts
        // for which the rights were not checked.
        let is_open = request.ctx.handle().read(|state| caller.operates_all(state, &selector));
        let target =
            if is_open { Target::Selected(Box::new(selector)) } else { Target::These(nodes.clone()) };
        (nodes, target)
    };
    let cluster = request.ctx.handle().read(|state| common_cluster(state, &nodes));
    start(&request, body, Scope { cluster, node: None }, target).await
}

fn check_nodes_exist(state: &State, named: &[Name]) -> Result<(), Problem> {
    match named.iter().find(|name| state.node(name).is_none()) {
        Some(name) => Err(missing(Kind::Node, name)),
        None => Ok(()),
    }
}

/// The hosts that a selector chooses and the caller may see. It is an error if there are none.
fn select_nodes(state: &State, caller: &Caller, selector: &NodeSelector) -> Result<Vec<Name>, Problem> {
    match seen(state, caller, selector) {
        // A selector prints itself in the stored wording.
        nodes if nodes.is_empty() => {
            Err(Problem::field("/nodes", old_wording::reason(&format!("there are no {selector}"))))
        }
        nodes => Ok(nodes),
    }
}

/// The cluster of these nodes, if they all belong to the same one.
fn common_cluster(state: &State, nodes: &[Name]) -> Option<Name> {
    let mut clusters = nodes.iter().filter_map(|node| state.node(node)).map(|node| &node.cluster);
    let first = clusters.next()?;
    clusters.all(|other| other == first).then(|| first.clone())
}

pub(crate) async fn existing(request: &Request, kind: Kind) -> Result<Name, Problem> {
    let name = request.name(0, kind)?;
    request.referred(|state| state.object(kind, &name).map(drop).ok_or_else(|| missing(kind, &name))).await?;
    Ok(name)
}

async fn start(request: &Request, mut body: RunRequest, scope: Scope, target: Target) -> Answer {
    let sent = sent_script::take(request, &mut body).await?;
    let given = std::mem::take(&mut body.with);
    let what = match &sent {
        Some((action, _)) => match action.why_needs_target() {
            Some(why) if target == Target::Script => {
                return Err(Problem::field("", format!("name the hosts: {why}")));
            }
            _ => What::Inline(Arc::clone(action)),
        },
        None => what(request, body)?,
    };
    if let What::Inline(action) = &what
        && let Some(why) = rolling_reboot(action)
    {
        return Err(Problem::field("/command", why));
    }
    let with = match &what {
        _ if given.is_empty() => rscaler_model::Arguments::new(),
        What::Inline(_) => {
            return Err(Problem::field("/with", "this goes with `action`; give a command `env`"));
        }
        What::Named(name) => {
            // Catch up with the leader first, because a parameter may have just been made secret through another peer.
            let _ = request.ctx.handle().linearize().await;
            let parameters = request.ctx.handle().read(|state| {
                let action = state.spec(Kind::Action, name)?.get()?;
                Some(state.parameters_of(action).into_iter().cloned().collect::<Vec<_>>())
            });
            arguments::prepare(request, &parameters.ok_or_else(|| missing(Kind::Action, name))?, given)?
        }
    };
    let steps = vec![StartStep { what, target, on_failure: OnFailure::Stop, with }];
    let start = StartRun { scope, steps };
    let caller = request.caller()?;
    request.ctx.handle().read(|state| caller.may_start(state, &start))?;
    let command = match sent {
        Some((_, files)) => Command::StartRunWithFiles { start, files },
        None => Command::StartRun(start),
    };
    let reply = request.submit(0, command).await?;
    started(request, &reply).await
}

/// Answers with the number of the new run. Waits until this peer knows the run as well.
pub(crate) async fn started(request: &Request, reply: &Reply) -> Answer {
    let Reply::Run(run) = reply else {
        return Err(Problem::internal(&format!("an unexpected reply: {reply:?}")));
    };
    let run: RunId = *run;
    request.ctx.wait_for(|state| state.run(run).map(|_| ())).await;
    let response = reply::json(StatusCode::ACCEPTED, &RunStarted { run: run.0 })?;
    Ok(reply::located(response, &format!("/api/v1/runs/{run}")))
}

/// Reads the request body for a path that already names the cluster or the host.
async fn without_nodes(request: &mut Request) -> Result<RunRequest, Problem> {
    let body: RunRequest = request.json().await?;
    let given = [
        ("/nodes", !body.nodes.is_empty()),
        ("/labels", !body.labels.is_empty()),
        ("/cluster", body.cluster.is_some()),
    ];
    match given.into_iter().find(|(_, is_given)| *is_given) {
        Some((field, _)) => Err(Problem::field(field, "this goes with `POST /api/v1/nodes/run`")),
        None => Ok(body),
    }
}

fn what(request: &Request, mut body: RunRequest) -> Result<What, Problem> {
    match (body.command.take(), body.action.take(), body.invoke.take()) {
        (Some(script), None, None) => {
            refuse_masked(&mut serde_json::json!({"env": body.env})).map_err(Problem::invalid)?;
            let kind = ActionKind::Command(CommandAction {
                script: script.into(),
                args: values(std::mem::take(&mut body.args)),
                env: std::mem::take(&mut body.env)
                    .into_iter()
                    .map(|(name, value)| (name, value.into()))
                    .collect(),
                stdin: body.stdin.take().map(Into::into),
                sudo: body.sudo.unwrap_or(false),
            });
            inline(request, kind, &body)
        }
        (None, Some(action), None) => {
            refuse(only_with_command(&body).chain(only_inline(&body)), "the action defines this itself")?;
            Ok(What::Named(action))
        }
        (None, None, Some(invoke)) => {
            refuse(only_with_command(&body), "an operation is not a script")?;
            let kind = ActionKind::JmxInvoke(JmxInvokeAction {
                jvm: invoke.jvm,
                mbean: invoke.mbean,
                operation: invoke.operation,
                args: values(std::mem::take(&mut body.args)),
                signature: invoke.signature,
            });
            inline(request, kind, &body)
        }
        (None, None, None) => {
            Err(Problem::field("/command", "give the `command`, the `action` or the operation to run"))
        }
        _ => Err(Problem::field("/action", "give one of `command`, `action` and `invoke`")),
    }
}

fn values(texts: Vec<Text>) -> Vec<Value> {
    texts.into_iter().map(Into::into).collect()
}

fn refuse(given: impl Iterator<Item = (&'static str, bool)>, why: &str) -> Result<(), Problem> {
    let errors: Vec<FieldError> = given
        .filter(|(_, is_given)| *is_given)
        .map(|(field, _)| FieldError::new(field, format!("this goes with `command`; {why}")))
        .collect();
    if errors.is_empty() { Ok(()) } else { Err(Problem::invalid(errors)) }
}

fn only_with_command(body: &RunRequest) -> impl Iterator<Item = (&'static str, bool)> {
    [("/env", !body.env.is_empty()), ("/stdin", body.stdin.is_some()), ("/sudo", body.sudo.is_some())]
        .into_iter()
}

fn only_inline(body: &RunRequest) -> impl Iterator<Item = (&'static str, bool)> {
    [
        ("/args", !body.args.is_empty()),
        ("/timeout", body.timeout.is_some()),
        ("/parallelism", body.parallelism.is_some()),
        ("/batch", body.batch.is_some()),
        ("/max_failures", body.max_failures.is_some()),
        ("/canary", body.canary.is_some()),
        ("/batch_pause", body.batch_pause.is_some()),
        ("/order", body.order.is_some()),
        ("/health", body.health.is_some()),
        ("/retry", body.retry.is_some()),
    ]
    .into_iter()
}

/// An action that is part of the request. The same rules apply to it as to a stored one.
pub(crate) fn inline(request: &Request, kind: ActionKind, body: &RunRequest) -> Result<What, Problem> {
    let never = rscaler_types::Retry { on: Vec::new(), ..rscaler_types::Retry::default() };
    let default_timeout = if kind.runs_script() {
        rscaler_model::Action::SCRIPT_TIMEOUT
    } else {
        kind.content().timeout_default()
    };
    // Only a health check needs to know this. Other commands also start while peers are being upgraded.
    let has_default_timeout = body.timeout.is_none() && body.health.is_some();
    let batch = body.batch.unwrap_or(0);
    let action = Arc::new(rscaler_model::Action {
        kind,
        timeout: body.timeout.map_or(default_timeout, Into::into),
        retry: body.retry.clone().unwrap_or(never).into(),
        on_executor_loss: OnExecutorLoss::Fail,
        spread: Spread {
            parallelism: body.parallelism.unwrap_or(0),
            batch,
            max_failures_percent: body.max_failures.unwrap_or(Percent::of_failures(batch)).0,
            canary: body.canary.unwrap_or(0),
            pause: body.batch_pause.map(Into::into).unwrap_or_default(),
            order: body.order.as_deref().map(read_order).unwrap_or_default(),
            health: body.health.clone().map(Into::into),
        },
        parameters: Vec::new(),
        result: None,
        script: rscaler_model::ScriptOptions { has_default_timeout, ..Default::default() },
        peer_labels: Default::default(),
        ssh_profile: None,
    });
    check(request, &action)?;
    Ok(What::Inline(action))
}

/// Validates the action as if it were about to be stored.
fn check(request: &Request, action: &Arc<rscaler_model::Action>) -> Result<(), Problem> {
    let name = Name::new("command").map_err(|error| Problem::internal(&error))?;
    let change = Change::Put {
        name,
        spec: Spec::Action(Arc::clone(action)),
        labels: Default::default(),
        description: String::new(),
        expect: Expect::Any,
    };
    let Err(rejection) = request.ctx.handle().read(|state| state.preview(&[change])) else { return Ok(()) };
    let errors = rejection.fields.into_iter().map(|field| {
        let pointer = match field.pointer.as_str() {
            "/script" => "/command".to_string(),
            field @ ("/jvm" | "/mbean" | "/operation" | "/signature") => format!("/invoke{field}"),
            other => other.to_string(),
        };
        FieldError::new(pointer, field.detail)
    });
    Err(Problem::invalid(errors.collect()))
}
