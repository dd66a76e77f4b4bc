//! Lists the problems with delivering notifications.

use rscaler_model::Kind;

use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use rscaler_access::Access;
use rscaler_types::ResourceRef;
use rscaler_types::{DeliveryIssue, List};

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get(
            "/api/v1/delivery-troubles",
            Access::VIEWER.somewhere(),
            "Lists the receivers whose notifications fail",
            list,
        )
        .describe("An action is listed from its first failed attempt until it has delivered a message, and none waits for another attempt.")
        .pages()
        .answers::<List<DeliveryIssue>>(200, "One page of the list, sorted by name."),
    ]
}

async fn list(request: Request) -> Answer {
    let caller = request.caller()?;
    let issues: Vec<DeliveryIssue> = request.ctx.handle().read(|state| {
        let seen = state.delivery_issues().into_iter().filter_map(|(action, issue)| {
            let run = issue
                .run
                .filter(|run| caller.sees(state, &ResourceRef::Run(*run)) && state.run(*run).is_some());
            // The answer of a receiver may quote a message about a cluster that the caller may not see.
            let reason = match issue.run {
                Some(run) if !caller.sees(state, &ResourceRef::Run(run)) => {
                    "a message was not delivered".to_string()
                }
                _ => issue.reason,
            };
            let shown = DeliveryIssue {
                action: action.to_string(),
                since: issue.since.into(),
                reason,
                run: run.map(|run| run.0),
                waiting: issue.waiting,
            };
            caller.sees(state, &ResourceRef::Object(Kind::Action, action)).then_some(shown)
        });
        seen.collect()
    });
    reply::paged(request.query()?, issues)
}
