//! Tests the connection to a host and to its JVMs, before or after they are saved.

use std::time::Duration;

use futures::future::join_all;
use rscaler_model::{Kind, Name, Needs};

use crate::request::{Request, missing};
use crate::routes::ask::{ask, peer_name, worker_of};
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use crate::routes::resources::unsaved;
use rscaler_access::Access;
use rscaler_types::Problem;
use rscaler_types::{
    ConnectionQuestion, ConnectionStage, ConnectionTest, Document, JvmProfile, JvmTest, JvmTestQuestion,
    Node, ReportedStep, Resource, Subject,
};

/// How long the steps over SSH may take.
const LIMIT_MS: u32 = 20_000;
/// How long the tests of the JVMs may take. They run in parallel.
const JVM_LIMIT_MS: u32 = 15_000;

pub(crate) fn endpoints() -> Vec<Endpoint> {
    let steps = "Looks up the host name, connects, checks the host key, logs in, runs a script and, if the SSH profile has a \
                 `sudo_password`, becomes root. Then it reads each JVM of the host. It changes nothing on the host, and records no \
                 host key.";
    vec![
        Endpoint::post(
            "/api/v1/nodes/test-connection",
            Access::ADMIN,
            "Tests the connection to a host that is not saved yet",
            test_document,
        )
        .describe(&format!("{steps} The document must be valid, as if it were saved."))
        .body::<Resource<Node>>()
        .answers::<ConnectionTest>(200, "The result of each step."),
        Endpoint::post(
            "/api/v1/nodes/{name}/test-connection",
            Access::OPERATOR.of(Kind::Node),
            "Tests the connection to a host",
            test_saved,
        )
        .describe(&format!(
            "{steps} If the script has run, all peers log in anew for their next work on the host. Work in progress goes on."
        ))
        .answers::<ConnectionTest>(200, "The result of each step."),
        Endpoint::post("/api/v1/nodes/{name}/test-jvm", Access::ADMIN, "Tests a JVM profile on a host", test_jvm)
            .describe("Reads the JVM once, and stores nothing. The profile need not be saved, and the host need not list it.")
            .body::<Resource<JvmProfile>>()
            .answers::<JvmTest>(200, "The version of Java, or why the JVM can't be read."),
    ]
}

async fn test_document(mut request: Request) -> Answer {
    request.query()?.finish()?;
    let (name, spec) = unsaved(&mut request, Kind::Node).await?;
    let node = spec.get().map(Node::show).ok_or_else(|| missing(Kind::Node, &name))?;
    reply::ok(&test(&request, &name, &node).await?)
}

async fn test_saved(request: Request) -> Answer {
    request.query()?.finish()?;
    let (name, node) = saved_node(&request)?;
    let mut tested = test(&request, &name, &node).await?;
    // Reconnect only if the test reached a shell, so that a connection that may still work is not replaced by a broken one.
    if tested.steps.iter().any(|step| step.step == ConnectionStage::Shell && step.ok) {
        tested.not_reconnected = reconnect(&request, &name).await;
    }
    reply::ok(&tested)
}

async fn test_jvm(mut request: Request) -> Answer {
    request.query()?.finish()?;
    let (name, node) = saved_node(&request)?;
    let (jvm, spec) = unsaved(&mut request, Kind::JvmProfile).await?;
    let profile = spec.get::<rscaler_model::JvmProfile>().ok_or_else(|| missing(Kind::JvmProfile, &jvm))?;
    let tested = test_jvms(&request, &name, &node, vec![(jvm, profile.clone())]).await?;
    reply::ok(tested.first().ok_or_else(|| Problem::unavailable("the peer has sent no result"))?)
}

pub(crate) fn saved_node(request: &Request) -> Result<(Name, Node), Problem> {
    let name = request.name(0, Kind::Node)?;
    let node = request.ctx.handle().read(|state| state.node(&name).map(Node::show));
    let node = node.ok_or_else(|| missing(Kind::Node, &name))?;
    Ok((name, node))
}

/// Asks all running peers to log in anew, because any that has run a command may hold a connection. Returns the names of those
/// that did not confirm it.
async fn reconnect(request: &Request, node: &Name) -> Vec<String> {
    let peers: Vec<_> = request
        .ctx
        .handle()
        .read(|state| state.sessions().map(|(peer, _)| (peer, peer_name(state, peer))).collect());
    let asked = peers.into_iter().map(|(peer, name)| async move {
        let answer = ask::<()>(request, Some(peer), Subject::Reconnect(node.clone()), Duration::ZERO).await;
        answer.is_err().then_some(name)
    });
    join_all(asked).await.into_iter().flatten().collect()
}

async fn test(request: &Request, name: &Name, node: &Node) -> Result<ConnectionTest, Problem> {
    let worker = request.ctx.handle().read(|state| worker_of(state, name, &Needs::new()));
    let has_only_jvms = node.ssh_profile.is_none() && !node.jvms.is_empty();
    let reported: Vec<ReportedStep> = if has_only_jvms {
        Vec::new()
    } else {
        let question = ConnectionQuestion { node: name.clone(), document: node.clone(), limit_ms: LIMIT_MS };
        ask(request, worker, Subject::Connection(question), Duration::from_millis(LIMIT_MS.into())).await?
    };
    let fingerprint = reported.iter().find_map(|step| step.fingerprint.clone());
    let steps = Vec::from_iter(reported.into_iter().map(|step| step.shown));
    let ok = steps.iter().all(|step| step.ok);
    let jvms =
        if ok && !node.jvms.is_empty() { test_listed_jvms(request, name, node).await } else { Vec::new() };
    let peer = worker.map_or(0, |peer| peer.0);
    let ok = ok && jvms.iter().all(|jvm| jvm.ok);
    Ok(ConnectionTest { ok, peer, steps, not_reconnected: Vec::new(), jvms, fingerprint })
}

/// Tests the JVMs that the host lists. An error does not fail the request, because the result
/// of the SSH steps must still be returned.
async fn test_listed_jvms(request: &Request, name: &Name, node: &Node) -> Vec<JvmTest> {
    let profiles = request.ctx.handle().read(|state| {
        node.jvms.iter().filter_map(|jvm| Some((jvm.clone(), state.jvm_profile(jvm)?.clone()))).collect()
    });
    test_jvms(request, name, node, profiles).await.unwrap_or_else(|problem| {
        let why = format!("it could not be tested: {}", problem.detail);
        node.jvms.iter().map(|jvm| JvmTest::failed(jvm.clone(), "unavailable", why.clone())).collect()
    })
}

pub(crate) async fn test_jvms(
    request: &Request,
    name: &Name,
    node: &Node,
    profiles: Vec<(Name, rscaler_model::JvmProfile)>,
) -> Result<Vec<JvmTest>, Problem> {
    let needs = profiles.iter().flat_map(|(_, profile)| profile.transport.needs());
    let needs: Needs = needs.map(|need| (*need).to_string()).collect();
    // If no peer has Java, ask any peer; it then reports that Java is missing.
    let worker = request
        .ctx
        .handle()
        .read(|state| worker_of(state, name, &needs).or_else(|| worker_of(state, name, &Needs::new())));
    let ports = Vec::from_iter(profiles.iter().map(|(_, profile)| profile.port));
    let question =
        JvmTestQuestion { node: name.clone(), document: node.clone(), profiles, limit_ms: JVM_LIMIT_MS };
    let mut tests: Vec<JvmTest> =
        ask(request, worker, Subject::JvmTest(question), Duration::from_millis(JVM_LIMIT_MS.into())).await?;
    for (test, port) in tests.iter_mut().zip(ports) {
        test.port_fault = port.and_then(|port| rscaler_types::old_wording::port_fault(&test.detail, port));
    }
    Ok(tests)
}
