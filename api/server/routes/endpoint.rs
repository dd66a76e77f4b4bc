//! An endpoint: its path and method, who may call it, its description, and its handler.
//!
//! Path, method, role, parameters and bodies are defined once. The router and the OpenAPI description are both built from that.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use hyper::body::Body as _;
use rscaler_model::{Right, Role};
use utoipa::openapi::content::ContentBuilder;
use utoipa::openapi::extensions::ExtensionsBuilder;
use utoipa::openapi::path::{Operation, ParameterBuilder, ParameterIn};
use utoipa::openapi::request_body::RequestBodyBuilder;
use utoipa::openapi::response::ResponseBuilder;
use utoipa::openapi::schema::{ObjectBuilder, Schema, Type};
use utoipa::openapi::security::SecurityRequirement;
use utoipa::openapi::{Ref, RefOr, Required};
use utoipa::{PartialSchema, ToSchema};
use warp::http::{HeaderMap, HeaderValue, Method};
use warp::reply::{Reply, Response};

use super::{compression, suggestions};
use crate::auth;
use crate::context::Context;
use crate::request::{Query, Request, RequestName};
use rscaler_access::Access;
use rscaler_types::{APPLIED, Problem};

/// The result of a handler.
pub(crate) type Answer = Result<Response, Problem>;
type Handler = Arc<dyn Fn(Request) -> BoxFuture<'static, Answer> + Send + Sync>;
type Components = Vec<(String, RefOr<Schema>)>;

/// How long a peer may take to catch up with what the client has already seen. After that, the client gets an error, so
/// that it asks another peer.
const CATCH_UP_MAX: Duration = Duration::from_secs(1);

/// The path template of the route that answered, for logs and metrics.
#[derive(Clone)]
pub(crate) struct Matched(pub(crate) Arc<str>);

/// One endpoint.
pub(crate) struct Endpoint {
    pub(crate) method: Method,
    pub(crate) path: Arc<str>,
    pub(crate) access: Access,
    pub(crate) operation: Operation,
    pub(crate) components: Vec<fn() -> Components>,
    /// How long it may take until the answer starts, if the default is too short.
    timeout: Option<Duration>,
    /// Whether "too many requests" has status 503 instead of 429.
    avoids_429: bool,
    /// Whether this is a query of Prometheus's API. Such queries only read, even with POST, and use Prometheus's error format.
    is_of_prometheus: bool,
    handler: Handler,
}

/// The description of the header `Idempotency-Key`.
pub(crate) const ONCE: &str = "If you repeat a request with the same key, it is not applied again, and you get the same \
                                answer. A different request with the same key gets 422.";

impl Endpoint {
    fn new<H, F>(method: Method, path: &str, access: Access, summary: &str, handler: H) -> Endpoint
    where
        H: Fn(Request) -> F + Send + Sync + 'static,
        F: Future<Output = Answer> + Send + 'static,
    {
        let handler: Handler = Arc::new(move |request| Box::pin(handler(request)));
        Endpoint::with_boxed_handler(method, path, access, summary, handler)
    }

    /// This constructor is not generic, so that it is compiled once and not for each endpoint.
    fn with_boxed_handler(
        method: Method,
        path: &str,
        access: Access,
        summary: &str,
        handler: Handler,
    ) -> Endpoint {
        let mut operation = Operation::new();
        operation.summary = Some(summary.to_string());
        operation.operation_id = Some(operation_id(&method, path));
        operation.tags = Some(vec![tag(path)]);
        if let Access::Needs(right, on) = access {
            let (role, right) = match right {
                Right::Identity => (Role::Viewer, None),
                Right::Role(role) => (role, None),
                Right::Terminals => (Role::Operator, Some("terminals")),
                Right::Secrets => (Role::Admin, Some("secrets")),
            };
            // `x-role` is the lowest role that has the right by default. The right may also be given or taken away separately from the
            // role.
            let needs = ExtensionsBuilder::new()
                .add("x-role", rscaler_types::Role::from(role).as_str())
                .add("x-where", on.as_str());
            operation.extensions =
                Some(right.into_iter().fold(needs, |needs, right| needs.add("x-right", right)).build());
            let ways = ["bearer", "session"];
            operation.security =
                Some(ways.map(|way| SecurityRequirement::new(way, Vec::<String>::new())).into());
        } else {
            operation.security = Some(Vec::new());
        }
        let mut endpoint = Endpoint {
            method,
            path: path.into(),
            access,
            operation,
            components: Vec::new(),
            timeout: None,
            avoids_429: false,
            is_of_prometheus: false,
            handler,
        };
        for segment in path.split('/') {
            if let Some(name) = segment.strip_prefix('{').and_then(|rest| rest.strip_suffix('}')) {
                endpoint.parameter(name, ParameterIn::Path, None);
            }
        }
        let problem = endpoint.reference::<Problem>();
        let content = ContentBuilder::new().schema(Some(problem)).build();
        let answer =
            ResponseBuilder::new().description("An error.").content("application/problem+json", content);
        endpoint.operation.responses.responses.insert("default".to_string(), answer.build().into());
        endpoint
    }

    pub(crate) fn get<H, F>(path: &str, access: Access, summary: &str, handler: H) -> Endpoint
    where
        H: Fn(Request) -> F + Send + Sync + 'static,
        F: Future<Output = Answer> + Send + 'static,
    {
        let endpoint = Endpoint::new(Method::GET, path, access, summary, handler);
        if access == Access::Public {
            return endpoint;
        }
        endpoint.query(
            "consistency",
            "`local` (default): what this peer knows. `linearizable`: everything that any peer has acknowledged.",
        )
    }

    pub(crate) fn post<H, F>(path: &str, access: Access, summary: &str, handler: H) -> Endpoint
    where
        H: Fn(Request) -> F + Send + Sync + 'static,
        F: Future<Output = Answer> + Send + 'static,
    {
        Endpoint::new(Method::POST, path, access, summary, handler).header("Idempotency-Key", ONCE)
    }

    pub(crate) fn put<H, F>(path: &str, access: Access, summary: &str, handler: H) -> Endpoint
    where
        H: Fn(Request) -> F + Send + Sync + 'static,
        F: Future<Output = Answer> + Send + 'static,
    {
        Endpoint::new(Method::PUT, path, access, summary, handler)
    }

    pub(crate) fn patch<H, F>(path: &str, access: Access, summary: &str, handler: H) -> Endpoint
    where
        H: Fn(Request) -> F + Send + Sync + 'static,
        F: Future<Output = Answer> + Send + 'static,
    {
        Endpoint::new(Method::PATCH, path, access, summary, handler)
    }

    pub(crate) fn delete<H, F>(path: &str, access: Access, summary: &str, handler: H) -> Endpoint
    where
        H: Fn(Request) -> F + Send + Sync + 'static,
        F: Future<Output = Answer> + Send + 'static,
    {
        Endpoint::new(Method::DELETE, path, access, summary, handler)
    }

    /// Sets how long it may take until the answer starts.
    pub(crate) fn within(mut self, timeout: Duration) -> Endpoint {
        self.timeout = Some(timeout);
        self
    }

    /// Adds a longer description.
    pub(crate) fn describe(mut self, text: &str) -> Endpoint {
        self.operation.description = Some(text.to_string());
        self
    }

    fn parameter(&mut self, name: &str, place: ParameterIn, description: Option<&str>) {
        let required = if place == ParameterIn::Path { Required::True } else { Required::False };
        let place_copy = place.clone();
        let parameter = ParameterBuilder::new()
            .name(name)
            .parameter_in(place)
            .required(required)
            .description(description)
            .schema(Some(parameter_schema(name, place_copy)))
            .build();
        self.operation.parameters.get_or_insert_default().push(RefOr::T(parameter));
    }

    /// Adds a query parameter.
    pub(crate) fn query(mut self, name: &str, description: &str) -> Endpoint {
        self.parameter(name, ParameterIn::Query, Some(description));
        self
    }

    /// Adds a request header.
    pub(crate) fn header(mut self, name: &str, description: &str) -> Endpoint {
        self.parameter(name, ParameterIn::Header, Some(description));
        self
    }

    /// Adds the parameters of paged lists.
    pub(crate) fn pages(self) -> Endpoint {
        self.query("limit", "Maximum number of items: 1 to 1000. Default: 100.")
            .query("cursor", "The `next` of the previous page.")
    }

    /// Makes the endpoint answer "too many requests" with 503 instead of 429, for clients that retry only after a 5xx status.
    pub(crate) fn without_429(self) -> Endpoint {
        Endpoint { avoids_429: true, ..self }
    }

    /// Marks the endpoint as a query of Prometheus's API: it only reads, even with POST, and has Prometheus's error format.
    pub(crate) fn of_prometheus(mut self) -> Endpoint {
        self.operation.parameters.iter_mut().for_each(|all| {
            all.retain(
                |parameter| !matches!(parameter, RefOr::T(inline) if inline.name == "Idempotency-Key"),
            );
        });
        self.operation.responses.responses.remove("default");
        let error = ResponseBuilder::new()
            .description("An error, with the fields `status`, `errorType` and `error`.")
            .content("application/json", ContentBuilder::new().build());
        self.operation.responses.responses.insert("default".to_string(), error.build().into());
        Endpoint { is_of_prometheus: true, ..self }
    }

    /// Adds the headers that make a write conditional and repeatable.
    pub(crate) fn guarded(self) -> Endpoint {
        self.header("If-Match", "Only if the object still has this ETag. `*`: only if the object exists.")
            .header("Idempotency-Key", ONCE)
    }

    fn reference<T: ToSchema>(&mut self) -> RefOr<Schema> {
        // The schemas are built only when the OpenAPI description is generated. Otherwise the router would keep tens of megabytes of them.
        self.components.push(|| {
            let mut all = vec![(T::name().into_owned(), <T as PartialSchema>::schema())];
            T::schemas(&mut all);
            all
        });
        RefOr::Ref(Ref::from_schema_name(T::name()))
    }

    /// Sets the JSON body.
    pub(crate) fn body<T: ToSchema>(self) -> Endpoint {
        self.body_as::<T>(&["application/json"], Required::True)
    }

    /// Sets the body, which may have one of several media types.
    pub(crate) fn body_as<T: ToSchema>(mut self, media: &[&str], required: Required) -> Endpoint {
        let schema = self.reference::<T>();
        self.body_of(&schema, media, required)
    }

    fn body_of(mut self, schema: &RefOr<Schema>, media: &[&str], required: Required) -> Endpoint {
        let mut body = RequestBodyBuilder::new().required(Some(required));
        for media in media {
            body = body.content(*media, ContentBuilder::new().schema(Some(schema.clone())).build());
        }
        self.operation.request_body = Some(RefOr::T(body.build()));
        self
    }

    /// Sets a body of any bytes.
    pub(crate) fn takes(mut self, media: &str) -> Endpoint {
        let body = RequestBodyBuilder::new().required(Some(Required::True));
        let body = body.content(media, ContentBuilder::new().schema(None::<RefOr<Schema>>).build());
        self.operation.request_body = Some(RefOr::T(body.build()));
        self
    }

    /// Adds a JSON response.
    pub(crate) fn answers<T: ToSchema>(mut self, status: u16, description: &str) -> Endpoint {
        let schema = self.reference::<T>();
        self.answer(status, description, &[("application/json", Some(schema))]);
        self
    }

    /// Adds a response of another media type.
    pub(crate) fn answers_as(mut self, status: u16, description: &str, media: &str) -> Endpoint {
        self.answer(status, description, &[(media, None)]);
        self
    }

    /// Adds a response without a body.
    pub(crate) fn answers_nothing(mut self, status: u16, description: &str) -> Endpoint {
        self.answer(status, description, &[]);
        self
    }

    fn answer(&mut self, status: u16, description: &str, media: &[(&str, Option<RefOr<Schema>>)]) {
        let responses = &mut self.operation.responses.responses;
        let mut response = match responses.remove(&status.to_string()) {
            Some(RefOr::T(response)) => response,
            _ => ResponseBuilder::new().description(description).build(),
        };
        for (media, schema) in media {
            let content = ContentBuilder::new().schema(schema.clone()).build();
            response.content.insert((*media).to_string(), content.into());
        }
        responses.insert(status.to_string(), response.into());
    }
}

/// Authenticates and authorizes the caller, waits for the requested consistency, and runs the handler with a time
/// limit.
pub(super) async fn answer(endpoint: &Endpoint, mut request: Request, name: Option<RequestName>) -> Response {
    let span = tracing::Span::current();
    span.record("route", &*endpoint.path);
    let ctx = request.ctx.clone();
    let reads = endpoint.method == Method::GET || endpoint.is_of_prometheus;
    let timeout = endpoint.timeout.unwrap_or(ctx.limits().request_timeout);
    let mut sender = None;
    let mut caller = None;
    let path = request.path.clone();
    let work = async {
        match endpoint.access {
            // Health checks must not fail because another client at the same address sends too many requests.
            Access::Public if endpoint.path.starts_with("/api/") => {
                ctx.limiter().check_visit(request.address)?
            }
            Access::Public => {}
            Access::Needs(..) => {
                let password = if endpoint.is_of_prometheus {
                    auth::BasicPassword::TokenOrOfProxy
                } else {
                    auth::BasicPassword::OfProxy
                };
                auth::resolve_basic(&ctx, &mut request.headers, password);
                request.caller =
                    Some(auth::authenticate(&ctx, &request.method, &request.headers, request.address).await?);
                let origin = request.origin()?;
                span.record("actor", origin.actor.to_string());
                sender = Some(origin);
                caller = request.caller.clone();
            }
        }
        for param in &mut request.params {
            *param = percent_encoding::percent_decode_str(param).decode_utf8_lossy().into_owned();
        }
        if endpoint.access != Access::Public {
            catch_up(&ctx, &request.headers).await?;
            authorize(&request, reads).await?;
            if reads {
                consistent(&ctx, &request.query).await?;
            }
        }
        let applied = ctx.handle().applied();
        let actor = request.caller.as_ref().map(|caller| caller.actor.clone());
        let compresses = reads && !endpoint.is_of_prometheus && compression::accepts_gzip(&request.headers);
        let mut response = (endpoint.handler)(request).await?;
        if compresses {
            response = compression::gzip(response).await?;
        }
        let bytes = response.body().size_hint().exact();
        // Only reads can be refused here: a write has already been applied, so its answer must be sent.
        if let (true, Some(actor), Some(bytes)) = (reads, actor, bytes)
            && let Some(charge) = ctx.response_budget().charge(&actor, bytes)?
        {
            response.extensions_mut().insert(charge);
        }
        Ok((response, if reads { applied } else { ctx.handle().applied() }))
    };
    let answered = match tokio::time::timeout(timeout, work).await {
        Ok(answered) => answered,
        Err(_) if reads => Err(Problem::unavailable("the answer took too long")),
        Err(_) => Err(Problem::unknown(
            "it took too long. The change may have been applied: check before you repeat it",
        )),
    };
    let (mut response, applied) = match answered {
        Ok(answered) => answered,
        Err(mut problem) => {
            span.record("problem", problem.code.as_str());
            if let (403, Some(sender)) = (problem.status, sender) {
                let path = &path[..path.floor_char_boundary(160)];
                ctx.refusals().count(sender, format!("{} {path}: {}", endpoint.method, problem.detail));
            }
            if problem.status == 429 && endpoint.avoids_429 {
                let status = warp::http::StatusCode::SERVICE_UNAVAILABLE;
                problem = Problem {
                    retry_after: problem.retry_after,
                    ..Problem::new(status, &problem.code, problem.detail)
                };
            }
            if let Some(caller) = &caller {
                suggestions::add_to(&mut problem, &ctx, caller);
                ctx.handle().read(|state| caller.hide_other_jobs(state, &mut problem.detail));
            }
            problem.request_id = name.map_or_else(String::new, |name| name.0.to_string());
            let response =
                if endpoint.is_of_prometheus { problem.to_prometheus() } else { problem.to_http() };
            (response.into_response(), ctx.handle().applied())
        }
    };
    response.headers_mut().insert(APPLIED, HeaderValue::from(applied));
    response.extensions_mut().insert(Matched(Arc::clone(&endpoint.path)));
    response
}

/// Checks that the caller has the right that the endpoint requires.
async fn authorize(request: &Request, reads: bool) -> Result<(), Problem> {
    let permit = request.permit()?;
    if permit.caller.has(permit.right) {
        return Ok(());
    }
    if !reads && permit.caller.has_somewhere(permit.right) {
        // Catch up with the leader first. Handlers check rights against this peer's state, and a host may have just moved to another
        // cluster.
        request.ctx.handle().linearize().await?;
    }
    match request.ctx.handle().read(|state| permit.check(state)) {
        Err(problem) if problem.status == 404 => request.referred(|state| permit.check(state)).await,
        checked => checked,
    }
}

/// Waits until this peer has applied everything that the client has seen at other peers. Otherwise a client that
/// changes peers could miss a run that it has just started.
async fn catch_up(ctx: &Context, headers: &HeaderMap) -> Result<(), Problem> {
    let Some(seen) = headers.get(APPLIED) else { return Ok(()) };
    let seen: Option<u64> = seen.to_str().ok().and_then(|text| text.parse().ok());
    let seen = seen.ok_or_else(|| {
        Problem::malformed("X-Rscaler-Applied must be a log index from the same header of an earlier answer")
    })?;
    if ctx.handle().wait_applied(seen, CATCH_UP_MAX).await {
        return Ok(());
    }
    let applied = ctx.handle().applied();
    Err(Problem::unavailable(format!(
        "this peer has to catch up first: it knows log entries up to {applied}, and you have seen entry {seen} at another peer"
    )))
}

/// With `consistency=linearizable`: waits until this peer has applied all changes that any peer has acknowledged.
async fn consistent(ctx: &Context, query: &str) -> Result<(), Problem> {
    if !query.contains("consistency") {
        return Ok(());
    }
    match Query::parse(query)?.text("consistency").as_deref() {
        None | Some("local") => Ok(()),
        Some("linearizable") => ctx.handle().linearize().await.map(|_| ()).map_err(|error| {
            Problem::unavailable(format!("a linearizable read is not possible now: {error}"))
        }),
        Some(_) => Err(Problem::malformed("parameter `consistency` is `local` or `linearizable`")),
    }
}

/// The schema of a parameter. Parameters of the same name have the same schema everywhere.
fn parameter_schema(name: &str, place: ParameterIn) -> ObjectBuilder {
    match (place, name) {
        (ParameterIn::Path, "id") => number_schema(),
        (ParameterIn::Path, "label") => text_schema(),
        (ParameterIn::Path, _) => text_schema().pattern(Some(rscaler_types::NAME_PATTERN)),
        (_, "consistency") => text_schema().enum_values(Some(["local", "linearizable"])),
        (_, "limit") => number_schema().minimum(Some(1)).maximum(Some(1000)),
        (_, "dry_run" | "prune" | "failing" | "follow" | "held" | "audit") => {
            ObjectBuilder::new().schema_type(Type::Boolean)
        }
        (_, "version" | "run" | "peer" | "after") => number_schema(),
        (_, "columns" | "rows") => number_schema().minimum(Some(1)).maximum(Some(1000)),
        (_, "Idempotency-Key") => text_schema().min_length(Some(1)).max_length(Some(255)),
        (_, "If-Match") => text_schema().pattern(Some(r#"^(\*|(W/)?"[0-9]{1,18}")$"#)),
        _ => text_schema(),
    }
}

fn text_schema() -> ObjectBuilder {
    ObjectBuilder::new().schema_type(Type::String)
}

fn number_schema() -> ObjectBuilder {
    ObjectBuilder::new().schema_type(Type::Integer).minimum(Some(0))
}

fn tag(path: &str) -> String {
    if path.starts_with("/prometheus/") {
        return "prometheus".to_string();
    }
    let segment = path.strip_prefix("/api/v1/").and_then(|rest| rest.split('/').next());
    segment.unwrap_or("peer").to_string()
}

fn operation_id(method: &Method, path: &str) -> String {
    let path = path.strip_prefix("/api/v1").unwrap_or(path);
    let words: String = path
        .chars()
        .filter(|c| !matches!(c, '{' | '}'))
        .map(|c| if c == '/' || c == '-' || c == '.' { '_' } else { c })
        .collect();
    format!("{}{words}", method.as_str().to_ascii_lowercase())
}
