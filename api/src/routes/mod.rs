//! Every endpoint, by file.
//!
//! | file | endpoints |
//! | --- | --- |
//! | `resources` | `GET POST /api/v1/{kind}`, `GET PUT PATCH DELETE /api/v1/{kind}/{name}`, `POST /api/v1/apply` |
//! | `files` | `GET /api/v1/files/{name}/versions`, `GET PUT /api/v1/files/{name}/content` |
//! | `puts` | `POST /api/v1/puts`: contents of files, one after the other |
//! | `nodes` | `GET PUT DELETE /api/v1/nodes/{name}/host-keys`, `GET /api/v1/nodes/{name}/checks`, `GET /api/v1/checks` |
//! | `node_states` | `GET /api/v1/node-states` |
//! | `connection_test` | `POST /api/v1/nodes/test-connection`, `/nodes/{name}/test-connection` |
//! | `ec2_profiles` | `POST /api/v1/ec2-profiles/{name}/check`, `GET …/instances` |
//! | `jvms` | `GET /api/v1/nodes/{name}/jvms/{jvm}/mbeans` |
//! | `samples` | `GET /api/v1/series`, `GET /api/v1/clusters/{name}/counters/{counter}/samples` and of nodes and JVMs |
//! | `push` | `POST /api/v1/samples` |
//! | `act` | `POST /api/v1/clusters/{name}/run`, `/nodes/{name}/run`, `/nodes/run` |
//! | `runs` | `GET /api/v1/runs`, `/runs/{id}`, `/tasks`, `/tasks/{id}`; `POST .../cancel`, `/runs/{id}/retry` |
//! | `output` | `GET /api/v1/tasks/{id}/output` |
//! | `task_files` | `GET /api/v1/tasks/{id}/files`, `/tasks/{id}/files/{name}` |
//! | `terminal_sessions` | `GET /api/v1/terminal-sessions`, `/terminal-sessions/{id}/recording` |
//! | `terminals` | `GET /api/v1/nodes/{name}/ssh`, `/nodes/{name}/terminal` |
//! | `scaling` | `GET /api/v1/clusters/{name}/scaling`, `POST /api/v1/clusters/{name}/scale`, `/clusters/{name}/renew` |
//! | `triggers` | `GET /api/v1/trigger-states`, `/triggers/{name}/state`, `POST .../execute`, `.../test` |
//! | `events` | `GET /api/v1/events` |
//! | `peers` | `GET /api/v1/peers`, `POST /peers/{id}/promote`, `/demote`, `/drain`, `/resume`, `DELETE /peers/{id}`, `POST /peers/leader`, `/peers/join-tokens`, `GET /backup` |
//! | `settings` | `GET PATCH /api/v1/settings` |
//! | `usage` | `GET /api/v1/usage` |
//! | `watch` | `GET /api/v1/watch` |
//! | `login` | `POST /api/v1/login`, `/logout`, `GET /whoami` |
//! | `session` | `POST GET /api/v1/session` |
//! | `health` | `GET /healthz`, `/readyz`, `/metrics` |
//! | `docs` | `GET /api/openapi.json`, `/api/docs`, the UI |
//!
//! A handler is an `async fn` from a [`Request`](crate::request::Request) to an answer or a problem.

pub(crate) mod endpoint;
mod reply;
mod stream;

mod act;
mod ask;
mod connection_test;
mod docs;
mod ec2_profiles;
mod events;
mod files;
mod health;
mod input;
mod jvms;
mod login;
mod node_states;
mod nodes;
mod output;
mod peers;
mod push;
mod puts;
mod resources;
mod runs;
mod samples;
mod scaling;
mod scaling_test;
mod session;
mod settings;
mod task_files;
mod terminal_sessions;
mod terminals;
mod trigger_test;
mod triggers;
mod usage;
mod watch;

use std::collections::BTreeMap;
use std::sync::Arc;

use warp::Filter;
use warp::filters::BoxedFilter;
use warp::http::{HeaderValue, Method, header};
use warp::reply::Response;

use crate::context::Context;
use crate::error::Problem;
use crate::request::RequestName;
use endpoint::Endpoint;
pub(crate) use resources::describe_kinds;
#[cfg(any(test, feature = "fuzz"))]
pub(crate) use {push::fuzz_pushed, puts::fuzz_puts, resources::fuzz_documents, samples::fuzz_queries};

/// All endpoints of the API.
pub(crate) fn endpoints() -> Vec<Endpoint> {
    [
        resources::endpoints(),
        files::endpoints(),
        puts::endpoints(),
        nodes::endpoints(),
        node_states::endpoints(),
        connection_test::endpoints(),
        terminals::endpoints(),
        ec2_profiles::endpoints(),
        jvms::endpoints(),
        act::endpoints(),
        samples::endpoints(),
        runs::endpoints(),
        input::endpoints(),
        output::endpoints(),
        task_files::endpoints(),
        terminal_sessions::endpoints(),
        scaling::endpoints(),
        triggers::endpoints(),
        events::endpoints(),
        peers::endpoints(),
        settings::endpoints(),
        usage::endpoints(),
        watch::endpoints(),
        login::endpoints(),
        session::endpoints(),
        health::endpoints(),
        docs::endpoints(),
    ]
    .into_iter()
    .flatten()
    .collect()
}

/// The whole API as one filter. It never rejects a request: unknown paths get an error response.
pub(crate) fn filter(ctx: &Context) -> BoxedFilter<(Response,)> {
    let endpoints: Vec<Arc<Endpoint>> = endpoints().into_iter().map(Arc::new).collect();
    // Grouped by their first segments, so that a request is compared with about a dozen routes instead of all.
    let mut groups: BTreeMap<Vec<String>, Vec<Arc<Endpoint>>> = BTreeMap::new();
    for endpoint in &endpoints {
        let fixed = endpoint.path.split('/').filter(|segment| !segment.is_empty()).take(3);
        let key = fixed.take_while(|segment| !segment.starts_with('{')).map(str::to_string).collect();
        groups.entry(key).or_default().push(Arc::clone(endpoint));
    }
    let mut all = docs::assets(ctx.clone());
    for (prefix, group) in groups {
        let skip = prefix.len();
        let mut guard = warp::any().boxed();
        for segment in prefix {
            guard = guard.and(warp::path(segment)).boxed();
        }
        // Fixed paths come first, so that `leader` in `/peers/leader` is not taken for a peer's number.
        let mut group = group;
        group.sort_by_key(|endpoint| endpoint.path.contains('{'));
        let routes = group.into_iter().map(|endpoint| endpoint.filter(ctx.clone(), skip));
        let Some(routes) = routes.reduce(|routes, route| routes.or(route).unify().boxed()) else { continue };
        all = guard.and(routes).or(all).unify().boxed();
    }
    let templates: Arc<[(Method, Arc<str>)]> =
        endpoints.iter().map(|endpoint| (endpoint.method.clone(), Arc::clone(&endpoint.path))).collect();
    let otherwise = warp::method()
        .and(warp::path::full())
        .and(warp::ext::optional::<RequestName>())
        .map(move |method: Method, path: warp::path::FullPath, name: Option<RequestName>| {
            unknown(&templates, &method, path.as_str(), name)
        })
        .boxed();
    all.or(otherwise).unify().boxed()
}

/// The error for a request without a route: 405 if the path exists with other methods, otherwise 404.
fn unknown(
    templates: &[(Method, Arc<str>)],
    method: &Method,
    path: &str,
    name: Option<RequestName>,
) -> Response {
    let allowed: Vec<&str> = templates
        .iter()
        .filter(|(_, template)| fits(template, path))
        .map(|(method, _)| method.as_str())
        .collect();
    let mut problem = if allowed.is_empty() {
        let path: String = path.chars().take(200).collect();
        Problem::new(
            warp::http::StatusCode::NOT_FOUND,
            "not_found",
            format!("there is nothing at `{path}`; /api/docs lists all endpoints"),
        )
    } else {
        Problem::new(
            warp::http::StatusCode::METHOD_NOT_ALLOWED,
            "method_not_allowed",
            format!("{method} is not allowed here; allowed: {}", allowed.join(", ")),
        )
    };
    problem.request_id = name.map_or_else(String::new, |name| name.0.to_string());
    let mut response = problem.into_response();
    if !allowed.is_empty()
        && let Ok(allow) = HeaderValue::from_str(&allowed.join(", "))
    {
        response.headers_mut().insert(header::ALLOW, allow);
    }
    response
}

/// Whether a path matches a template.
fn fits(template: &str, path: &str) -> bool {
    let mut wanted = template.split('/');
    let mut found = path.split('/');
    loop {
        match (wanted.next(), found.next()) {
            (None, None) => return true,
            (Some(wanted), Some(found)) if wanted.starts_with('{') && !found.is_empty() => {}
            (Some(wanted), Some(found)) if wanted == found => {}
            _ => return false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::fits;

    #[test]
    fn templates_fit_their_paths() {
        assert!(fits("/a/{b}/c", "/a/x/c"));
        for other in ["/a/x", "/a//c", "/a/x/c/", "/a/x/d", "/"] {
            assert!(!fits("/a/{b}/c", other), "{other}");
        }
    }
}
