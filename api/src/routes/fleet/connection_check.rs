//! Tests the connection to a node, before or after the node is saved.

use std::time::Duration;

use futures::future::join_all;
use rscaler_command::{Change, Expect};
use rscaler_model::{Kind, Name, Needs, Spec};

use crate::request::{Request, missing};
use crate::routes::ask::{ask, peer_name, worker_of};
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use rscaler_access::Access;
use rscaler_types::Problem;
use rscaler_types::{
    ConnectionQuestion, ConnectionStage, ConnectionStep, ConnectionTest, Document, Node, Resource, Subject,
    read_document,
};

/// How long the whole test may take.
const LIMIT: Duration = Duration::from_secs(20);

pub(crate) fn endpoints() -> Vec<Endpoint> {
    let steps = "Looks up the host name, connects, checks the host key, logs in, runs a script and, if the SSH profile has a \
                 `sudo_password`, becomes root. It changes nothing on the node, and records no host key.";
    vec![
        Endpoint::post(
            "/api/v1/nodes/test-connection",
            Access::ADMIN,
            "Tests the connection to a node that is not saved yet",
            test_document,
        )
        .describe(&format!("{steps} The document must be valid, as if it were saved."))
        .body::<Resource<Node>>()
        .answers::<ConnectionTest>(200, "The result of each step."),
        Endpoint::post(
            "/api/v1/nodes/{name}/test-connection",
            Access::OPERATOR.of(Kind::Node),
            "Tests the connection to a node",
            test_saved,
        )
        .describe(&format!(
            "{steps} If the script has run, all peers log in anew for their next work on the node. Work in progress goes on."
        ))
        .answers::<ConnectionTest>(200, "The result of each step."),
    ]
}

async fn test_document(mut request: Request) -> Answer {
    request.query()?.finish()?;
    let body = request.document(request.ctx.limits().body_bytes_max, None).await?.to_document_of(Kind::Node);
    let draft = read_document::<Node>(body).map_err(Problem::invalid)?;
    let name = draft.name.ok_or_else(|| Problem::field("/name", "this field is needed"))?;
    let change = Change::Put {
        name: name.clone(),
        spec: Spec::Node(draft.spec.clone().into()),
        labels: Default::default(),
        description: String::new(),
        expect: Expect::Any,
    };
    request.ctx.handle().read(|state| state.preview(&[change]))?;
    reply::ok(&test(&request, name, draft.spec).await?)
}

async fn test_saved(request: Request) -> Answer {
    request.query()?.finish()?;
    let name = request.name(0, Kind::Node)?;
    let node = request.ctx.handle().read(|state| state.node(&name).map(Node::show));
    let node = node.ok_or_else(|| missing(Kind::Node, &name))?;
    let mut tested = test(&request, name.clone(), node).await?;
    // A connection that may still work is only given up for one that is known to work.
    if tested.steps.iter().any(|step| step.step == ConnectionStage::Shell && step.ok) {
        tested.not_reconnected = reconnect(&request, &name).await;
    }
    reply::ok(&tested)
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

async fn test(request: &Request, name: Name, document: Node) -> Result<ConnectionTest, Problem> {
    let worker = request.ctx.handle().read(|state| worker_of(state, &name, &Needs::new()));
    let limit_ms = u32::try_from(LIMIT.as_millis()).unwrap_or(u32::MAX);
    let question = ConnectionQuestion { node: name, document, limit_ms };
    let steps: Vec<ConnectionStep> = ask(request, worker, Subject::Connection(question), LIMIT).await?;
    let ok = steps.iter().all(|step| step.ok);
    Ok(ConnectionTest { ok, peer: worker.map_or(0, |peer| peer.0), steps, not_reconnected: Vec::new() })
}
