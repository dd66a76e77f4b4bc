//! Looks for the services of the packs on a host, and contacts none of them.
//!
//! It runs the program's own scripts, because a stored counter may be old or edited, and may not know `only_look`.

use std::time::Duration;

use rscaler_access::Access;
use rscaler_command::Activity;
use rscaler_documents::packs;
use rscaler_model::{Kind, Name, Needs};
use rscaler_state::State;
use rscaler_types::{CounterQuestion, CounterTrial, FoundService, FoundServices, Problem, Subject};
use serde_json::json;
use tokio::time::timeout;

use crate::request::{Request, missing};
use crate::routes::ask::{ask, worker_of};
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;

/// How long the whole search may take.
const LIMIT: Duration = Duration::from_secs(35);
/// A database prints this line if it has a certificate. The triggers for that are in the pack [`CERTIFICATES`].
const HAS_TLS: &str = "# TLS";
const CERTIFICATES: &str = "certificates";

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::post(
            "/api/v1/nodes/{name}/find-services",
            Access::ADMIN.of(Kind::Node),
            "Looks for the services of packs on a host",
            find,
        )
        .describe(
            "Reads `/proc`, units and configuration files over SSH. It connects to no service, tries no sudo, and sets up \
             nothing. The audit trail records it as a trial of the counter `find-services`.",
        )
        .answers::<FoundServices>(200, "The packs that have something to watch there."),
    ]
}

async fn find(request: Request) -> Answer {
    request.query()?.finish()?;
    let node = request.name(0, Kind::Node)?;
    let cluster = request.ctx.handle().read(|state| state.node(&node).map(|host| host.cluster.clone()));
    let cluster = cluster.ok_or_else(|| missing(Kind::Node, &node))?;
    let counter = Name::new("find-services").map_err(|error| Problem::internal(&error))?;
    let trial = Activity::CounterTrial { counter: counter.clone(), what: format!("on host `{node}`") };
    request.record_at(trial, &cluster, Some(&node)).await?;

    let search = Search { request: &request, counter, cluster, node };
    let mut found = FoundServices::default();
    match timeout(LIMIT, search.run(&mut found)).await {
        Ok(ended) => ended?,
        Err(_) => found.failure = Some(format!("the search took longer than {LIMIT:?}")),
    }
    reply::ok(&found)
}

struct Search<'a> {
    request: &'a Request,
    counter: Name,
    cluster: Name,
    node: Name,
}

impl Search<'_> {
    async fn run(&self, found: &mut FoundServices) -> Result<(), Problem> {
        let mut has_tls = false;
        for pack in packs::ALL {
            let documents = pack.documents();
            let Some(script) = documents.first().and_then(|document| document["script"].as_str()) else {
                continue;
            };
            let trial = self.run_search(script).await?;
            // Without an exit code, the script has not run to its end.
            let Some(output) = trial.output.filter(|output| output.exit_code.is_some()) else {
                found.failure = trial.failure;
                break;
            };
            // The database packs come first in the list, so `has_tls` is known by the time the certificates pack is checked.
            has_tls |= output.stdout.lines().any(|line| line == HAS_TLS);
            if !trial.absent || (has_tls && pack.name == CERTIFICATES) {
                let stored =
                    self.request.ctx.handle().read(|state| last_failure(state, &self.node, pack.name));
                found
                    .services
                    .push(FoundService { pack: pack.name.to_string(), trouble: trial.failure.or(stored) });
            }
        }
        Ok(())
    }

    async fn run_search(&self, script: &str) -> Result<CounterTrial, Problem> {
        let document = json!({
            "type": "ssh",
            "parse": "metrics",
            "script": format!("only_look=1\n{script}"),
            "interval": "1m",
            "timeout": "20s",
            "clusters": [self.cluster],
        });
        let question = CounterQuestion {
            name: self.counter.clone(),
            document,
            cluster: self.cluster.clone(),
            node: Some(self.node.clone()),
        };
        let worker = self.request.ctx.handle().read(|state| worker_of(state, &self.node, &Needs::new()));
        ask(self.request, worker, Subject::CounterTrial(question), LIMIT).await
    }
}

/// Why the last reading of a pack that is set up has failed on a host.
fn last_failure(state: &State, node: &Name, pack: &str) -> Option<String> {
    state.checks_of(node).find_map(|(counter, check)| {
        let label = state.object(Kind::Counter, counter)?.meta.labels.get(packs::LABEL)?;
        let (_, reason) = check.failure.as_ref()?;
        (label == pack).then(|| reason.clone())
    })
}
