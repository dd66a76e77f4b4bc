//! The OpenAPI description, generated from the endpoints.

use std::sync::OnceLock;

use utoipa::openapi::schema::Components;
use utoipa::openapi::security::{ApiKey, ApiKeyValue, HttpAuthScheme, HttpBuilder, SecurityScheme};
use utoipa::openapi::{InfoBuilder, LicenseBuilder, OpenApi, OpenApiBuilder, Paths};
use warp::http::Method;

const INTRODUCTION: &str = "Bodies are JSON in UTF-8. A list is `{\"items\": [...], \"next\": ...}`: pass `next` as `cursor` to \
get the next page, until it is `null`. A configuration object is one flat JSON object. Its `version` is also its ETag: with \
`If-Match`, a write fails if somebody else has changed the object since you read it. Durations are strings such as `90s` or \
`5m`. Times are in RFC 3339 format, but those of samples are in ms since the Unix epoch. Unknown fields and parameters are \
errors. Errors are RFC 9457 problems; programs should check their `code`. The header `X-Request-Id` of an answer identifies \
the request in the log of the peer. You can send requests to any peer. Some peers may be a little behind others: if you send \
the highest `X-Rscaler-Applied` that you have received from any peer, the peer first catches up with it, or answers 503 \
after one second. The wording of sentences for people, such as `detail`, `reason` and `summary`, may change in any release.";

// `MachineStep` has replaced this type. It stays, because clients that were generated from the description have a type of this name.
/// A step on a host that is deployed or removed.
#[derive(serde::Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
#[expect(dead_code, reason = "only its schema is used")]
struct NodeStep {
    /// The action to run on the host.
    action: String,
}

/// Generates the OpenAPI description.
pub fn describe() -> OpenApi {
    let mut paths = Paths::new();
    let mut components = Components::new();
    for endpoint in super::endpoints() {
        let item = paths.paths.entry(endpoint.path.to_string()).or_default();
        let place = match endpoint.method {
            Method::POST => &mut item.post,
            Method::PUT => &mut item.put,
            Method::PATCH => &mut item.patch,
            Method::DELETE => &mut item.delete,
            _ => &mut item.get,
        };
        *place = Some(endpoint.operation);
        components.schemas.extend(endpoint.components.iter().flat_map(|build| build()));
    }
    components.schemas.insert("NodeStep".to_string(), <NodeStep as utoipa::PartialSchema>::schema());
    let bearer = HttpBuilder::new()
        .scheme(HttpAuthScheme::Bearer)
        .description(Some("An API token: of an object of kind `token`, or from `POST /api/v1/login`."))
        .build();
    components.security_schemes.insert("bearer".to_string(), SecurityScheme::Http(bearer).into());
    let cookie = ApiKeyValue::with_description(
        crate::auth::SESSION_COOKIE,
        "The cookie of a browser session, from `POST /api/v1/session`. Changes also need the header `X-CSRF-Token`.",
    );
    components
        .security_schemes
        .insert("session".to_string(), SecurityScheme::ApiKey(ApiKey::Cookie(cookie)).into());
    let license = LicenseBuilder::new().name("Apache-2.0").identifier(Some("Apache-2.0")).build();
    let info = InfoBuilder::new()
        .title("rscaler")
        .version(env!("CARGO_PKG_VERSION"))
        .description(Some(INTRODUCTION))
        .license(Some(license))
        .build();
    let mut description = OpenApiBuilder::new().info(info).paths(paths).components(Some(components)).build();
    description.extensions = Some([("x-kinds", super::describe_kinds())].into_iter().collect());
    description
}

/// The OpenAPI description as JSON. It is generated once.
pub(crate) fn text() -> &'static [u8] {
    static TEXT: OnceLock<Vec<u8>> = OnceLock::new();
    TEXT.get_or_init(|| serde_json::to_vec(&describe()).unwrap_or_default())
}
