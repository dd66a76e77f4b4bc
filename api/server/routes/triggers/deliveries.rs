//! Lists the problems with delivering notifications.

use rscaler_model::Kind;

use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use rscaler_access::Access;
use rscaler_types::ResourceRef;
use rscaler_types::{DeliveryTrouble, List};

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
        .answers::<List<DeliveryTrouble>>(200, "One page of the list, sorted by name."),
    ]
}

async fn list(request: Request) -> Answer {
    let caller = request.caller()?;
    let troubles: Vec<DeliveryTrouble> = request.ctx.handle().read(|state| {
        let seen = state.delivery_troubles().into_iter().filter_map(|(action, trouble)| {
            let run = trouble
                .run
                .filter(|run| caller.sees(state, &ResourceRef::Run(*run)) && state.run(*run).is_some());
            // The answer of a receiver may quote a message about a cluster that the caller may not see.
            let reason = match trouble.run {
                Some(run) if !caller.sees(state, &ResourceRef::Run(run)) => {
                    "a message was not delivered".to_string()
                }
                _ => trouble.reason,
            };
            let shown = DeliveryTrouble {
                action: action.to_string(),
                since: trouble.since.into(),
                reason,
                run: run.map(|run| run.0),
                waiting: trouble.waiting,
            };
            caller.sees(state, &ResourceRef::Object(Kind::Action, action)).then_some(shown)
        });
        seen.collect()
    });
    reply::paged(request.query()?, troubles)
}
