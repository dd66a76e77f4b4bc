//! Finds the endpoint of a request. warp only takes the request apart: its filters never reject one, so that it can't replace
//! an error of ours with one of its own.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;

use warp::Filter;
use warp::filters::BoxedFilter;
use warp::http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use warp::path::FullPath;
use warp::reply::{Reply, Response};

use super::docs;
use super::endpoint::{Endpoint, answer};
use crate::context::Context;
use crate::request::{BodyStream, Request, RequestName, body_stream};
use rscaler_types::Problem;

/// The whole API and the page as one filter.
pub(crate) fn filter(ctx: &Context) -> BoxedFilter<(Response,)> {
    let router = Arc::new(Router::new(super::endpoints()));
    let ctx = ctx.clone();
    let serve = move |method: Method,
                      path: FullPath,
                      query: String,
                      headers: HeaderMap,
                      address: Option<SocketAddr>,
                      name: Option<RequestName>,
                      body: BodyStream| {
        let router = Arc::clone(&router);
        let ctx = ctx.clone();
        async move {
            let path = path.as_str();
            let Some((endpoint, params)) = router.find(&method, path) else {
                let asset = (method == Method::GET).then(|| docs::asset(&ctx, path, &headers)).flatten();
                return asset.unwrap_or_else(|| unknown(&method, path, &router.methods(path), name));
            };
            let request = Request {
                ctx,
                method,
                path: path.to_string(),
                params,
                query,
                headers,
                body: Some(body),
                room: None,
                caller: None,
                access: endpoint.access,
                address: address.map_or(IpAddr::V4(Ipv4Addr::UNSPECIFIED), |address| address.ip()),
                body_digest: [0; 32],
            };
            answer(endpoint, request, name).await
        }
    };
    warp::method()
        .and(warp::path::full())
        .and(warp::query::raw().or(warp::any().map(String::new)).unify())
        .and(warp::header::headers_cloned())
        .and(warp::ext::optional::<SocketAddr>())
        .and(warp::ext::optional::<RequestName>())
        .and(warp::body::stream().map(body_stream))
        .then(serve)
        .boxed()
}

/// Each method has its own paths, so that `POST /nodes/run` does not hide a node named `run` from `GET /nodes/{name}`.
struct Router([(Method, matchit::Router<Endpoint>); 5]);

impl Router {
    fn new(endpoints: Vec<Endpoint>) -> Router {
        let methods = [Method::GET, Method::POST, Method::PUT, Method::PATCH, Method::DELETE];
        let mut all = methods.map(|method| (method, matchit::Router::new()));
        for mut endpoint in endpoints {
            // Drop the OpenAPI descriptions, which take 3 MB in total. They are built again if a client asks for them.
            endpoint.operation = Default::default();
            let paths = all.iter_mut().find(|(method, _)| *method == endpoint.method);
            let (_, paths) = paths.expect("endpoints have no other methods");
            paths.insert(endpoint.path.to_string(), endpoint).expect("no two endpoints have the same path");
        }
        Router(all)
    }

    /// Finds the endpoint for a method and a path, and the values of the path's parameters. The path may end with a slash.
    fn find(&self, method: &Method, path: &str) -> Option<(&Endpoint, Vec<String>)> {
        let (_, paths) = self.0.iter().find(|(own, _)| own == method)?;
        let found = paths.at(path.strip_suffix('/').unwrap_or(path)).ok()?;
        let params = found.params.iter().map(|(_, value)| (!value.is_empty()).then(|| value.to_string()));
        Some((found.value, params.collect::<Option<_>>()?))
    }

    /// The methods that have an endpoint at this path.
    fn methods(&self, path: &str) -> Vec<&str> {
        let methods = self.0.iter().map(|(method, _)| method);
        methods.filter(|method| self.find(method, path).is_some()).map(Method::as_str).collect()
    }
}

/// The error for a request without an endpoint: 405 if other methods are `allowed` at its path, otherwise 404.
fn unknown(method: &Method, path: &str, allowed: &[&str], name: Option<RequestName>) -> Response {
    let allowed = allowed.join(", ");
    let mut problem = if allowed.is_empty() {
        let path: String = path.chars().take(200).collect();
        let detail = format!("there is nothing at `{path}`; /api/docs lists all endpoints");
        Problem::new(StatusCode::NOT_FOUND, "not_found", detail)
    } else {
        let detail = format!("{method} is not allowed here; allowed: {allowed}");
        Problem::new(StatusCode::METHOD_NOT_ALLOWED, "method_not_allowed", detail)
    };
    problem.request_id = name.map_or_else(String::new, |name| name.0.to_string());
    let mut response = problem.to_http().into_response();
    if !allowed.is_empty()
        && let Ok(allow) = HeaderValue::from_str(&allowed)
    {
        response.headers_mut().insert(header::ALLOW, allow);
    }
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fixed_path_hides_no_object_of_that_name() {
        let router = Router::new(crate::routes::endpoints());
        let find = |method: Method, path: &str| {
            let (endpoint, params) = router.find(&method, &format!("/api/v1/{path}"))?;
            Some(format!("{} {params:?}", endpoint.path.trim_start_matches("/api/v1/")))
        };
        assert_eq!(find(Method::POST, "nodes/run").as_deref(), Some("nodes/run []"));
        assert_eq!(find(Method::GET, "nodes/run").as_deref(), Some(r#"nodes/{name} ["run"]"#));
        assert_eq!(find(Method::POST, "nodes/run/run").as_deref(), Some(r#"nodes/{name}/run ["run"]"#));
        assert_eq!(find(Method::POST, "nodes/runner/run").as_deref(), Some(r#"nodes/{name}/run ["runner"]"#));
        assert_eq!(find(Method::GET, "nodes/").as_deref(), Some("nodes []"));
        assert_eq!(find(Method::GET, "nodes//checks"), None);
        assert_eq!(router.methods("/api/v1/nodes"), ["GET", "POST"]);
    }
}
