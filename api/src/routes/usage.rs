//! How much space stored data takes, and how much it may take.

use super::endpoint::{Answer, Endpoint};
use super::reply;
use crate::access::Access;
use crate::request::Request;
use crate::types::{List, Usage};

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get(
            "/api/v1/usage",
            Access::VIEWER.somewhere(),
            "Shows how much space stored data takes, and how much it may take",
            show,
        )
        .pages()
        .answers::<List<Usage>>(
            200,
            "If a limit is reached, the oldest data is deleted; for the configuration, changes that need more are refused.",
        ),
    ]
}

async fn show(request: Request) -> Answer {
    let usage = request.ctx.handle().read(|state| state.usage());
    reply::paged(request.query()?, usage.into_iter().map(Usage::from))
}
