//! Lists the failing counters among those that are read once for a whole cluster.

use rscaler_model::Kind;

use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use rscaler_access::{Access, VIEW};
use rscaler_types::{ClusterFailure, List, ResourceRef};

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get("/api/v1/cluster-failures", Access::VIEWER.somewhere(), "Lists the counters that fail for a whole cluster", list)
            .describe("These are queries, and URLs that are the same for all hosts. `/api/v1/checks` has the readings on hosts.")
            .pages()
            .answers::<List<ClusterFailure>>(200, "One page of the list, sorted by counter."),
    ]
}

async fn list(request: Request) -> Answer {
    let caller = request.caller()?;
    let failures: Vec<_> = request.ctx.handle().read(|state| {
        let all = state.cluster_reading_failures();
        all.filter(|(_, cluster, _)| {
            caller.has_for(state, VIEW, &ResourceRef::Object(Kind::Cluster, (*cluster).clone()))
        })
        .map(|(counter, cluster, reason)| ClusterFailure {
            counter: counter.to_string(),
            cluster: cluster.to_string(),
            reason: reason.to_string(),
        })
        .collect()
    });
    reply::paged(request.query()?, failures)
}
