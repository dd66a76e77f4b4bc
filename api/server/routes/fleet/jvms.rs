//! Lists the MBeans of a node's JVMs. The question is forwarded to the peer that is connected to the JVM.

use std::time::Duration;

use rscaler_model::{Kind, Name};
use warp::http::StatusCode;

use crate::request::{Request, missing};
use crate::routes::ask::{ask, worker_of};
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use crate::routes::resources::cursor;
use rscaler_access::Access;
use rscaler_types::Problem;
use rscaler_types::{JvmAnswer, JvmQuestion, Mbeans, Subject};

/// How long the JVM may take to answer.
const LIMIT: Duration = Duration::from_secs(20);
/// Maximum number of MBeans on a page, because each may have hundreds of attributes.
const PAGE_MAX: usize = 500;

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get("/api/v1/nodes/{name}/jvms/{jvm}/mbeans", Access::OPERATOR.of(Kind::Node), "Lists the MBeans of a JVM", mbeans)
            .describe(
                "Each with its attributes, their present values, and its operations, as the JVM reports them now. Needs role \
                 operator, because the values may contain secrets of the JVM, such as passwords.",
            )
            .pages()
            .query("pattern", "Only MBeans that match this object name, such as `java.lang:*`. Default: all.")
            .query("values", "`false`: do not read the values of the attributes.")
            .answers::<Mbeans>(200, "Sorted by name."),
    ]
}

async fn mbeans(request: Request) -> Answer {
    let node = request.name(0, Kind::Node)?;
    let jvm = request.name(1, Kind::JvmProfile)?;
    let mut query = request.query()?;
    let limit = query.limit()?.min(PAGE_MAX);
    let after = cursor::<String>(&mut query)?.unwrap_or_default();
    let pattern = query.text("pattern").filter(|text| !text.is_empty()).unwrap_or_else(|| "*:*".to_string());
    let values = query.value::<bool>("values")?.unwrap_or(true);
    query.finish()?;
    let (has_jvm, worker) = request.ctx.handle().read(|state| {
        let has_jvm = state.node(&node).map(|node| node.jvms.contains(&jvm));
        (has_jvm, worker_of(state, &node, &state.needs_of_jvm(&jvm)))
    });
    match has_jvm {
        None => return Err(missing(Kind::Node, &node)),
        Some(false) => return Err(Problem::not_found(format!("JVM of host `{node}`"), &jvm)),
        Some(true) => {}
    }
    let question = JvmQuestion {
        node: node.to_string(),
        jvm: jvm.to_string(),
        pattern,
        limit: u32::try_from(limit).unwrap_or(u32::MAX),
        after,
        values,
        limit_ms: u32::try_from(LIMIT.as_millis()).unwrap_or(u32::MAX),
    };
    match ask(&request, worker, Subject::Mbeans(question), LIMIT).await? {
        JvmAnswer::Mbeans(mbeans) => reply::ok(&mbeans),
        JvmAnswer::Fault { kind, text } => Err(problem(&kind, &jvm, &text)),
    }
}

fn problem(kind: &str, jvm: &Name, text: &str) -> Problem {
    let (status, code) = match kind {
        "missing" => (StatusCode::NOT_FOUND, "not_found"),
        "invalid" => (StatusCode::UNPROCESSABLE_ENTITY, "invalid"),
        "too-large" => (StatusCode::UNPROCESSABLE_ENTITY, "too_much"),
        "timed-out" => (StatusCode::GATEWAY_TIMEOUT, "jvm_timed_out"),
        "authentication" => (StatusCode::BAD_GATEWAY, "jvm_authentication"),
        "no-java" => (StatusCode::BAD_GATEWAY, "no_java"),
        _ => (StatusCode::BAD_GATEWAY, "jvm_unreachable"),
    };
    Problem::new(status, code, format!("jvm `{jvm}`: {text}"))
}
