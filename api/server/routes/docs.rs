//! Serves the OpenAPI description and the embedded UI.

use warp::http::{HeaderMap, HeaderValue, header};
use warp::reply::Response;

use super::endpoint::{Answer, Endpoint};
use super::{openapi, reply};
use crate::context::Context;
use crate::proxy::base_path;
use crate::request::Request;
use rscaler_access::Access;

const PAGE: &str = include_str!("docs/page.html");
const START_PAGE: &str = "index.html";
const SCRIPT: &str = include_str!("docs/page.js");
const STYLE: &str = include_str!("docs/page.css");
/// Only allows resources from this server, and no inline scripts or styles.
const POLICY: &str = "default-src 'self'; frame-ancestors 'none'; base-uri 'none'; form-action 'self'";

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get("/api/openapi.json", Access::Public, "Returns this description", description)
            .answers_as(200, "OpenAPI 3.1.", "application/json"),
        Endpoint::get("/api/docs", Access::Public, "Shows this description as a web page", page).answers_as(
            200,
            "The page.",
            "text/html",
        ),
        Endpoint::get("/api/docs/page.js", Access::Public, "The script of that page", script).answers_as(
            200,
            "JavaScript.",
            "text/javascript",
        ),
        Endpoint::get("/api/docs/page.css", Access::Public, "The style sheet of that page", style)
            .answers_as(200, "CSS.", "text/css"),
    ]
}

async fn description(request: Request) -> Answer {
    request.query()?.finish()?;
    reply::text("application/json", openapi::text().to_vec())
}

async fn page(request: Request) -> Answer {
    request.query()?.finish()?;
    let mut response = reply::text("text/html; charset=utf-8", rebased(PAGE, &request.headers))?;
    response.headers_mut().insert(header::CONTENT_SECURITY_POLICY, HeaderValue::from_static(POLICY));
    Ok(response)
}

async fn script(request: Request) -> Answer {
    request.query()?.finish()?;
    reply::text("text/javascript; charset=utf-8", SCRIPT)
}

async fn style(request: Request) -> Answer {
    request.query()?.finish()?;
    reply::text("text/css; charset=utf-8", STYLE)
}

/// Serves the files of the UI. If a browser asks for an unknown path, it gets the start page, because the UI has its
/// own routes.
pub(super) fn asset(ctx: &Context, path: &str, headers: &HeaderMap) -> Option<Response> {
    let path = path.trim_start_matches('/');
    if path == "api" || path.starts_with("api/") {
        return None;
    }
    let found = rscaler_ui::asset(path, header_text(headers, header::ACCEPT_ENCODING));
    let is_start_page = ["", START_PAGE].contains(&path)
        || found.is_none() && header_text(headers, header::ACCEPT).contains("text/html");
    let (file, shown) = if is_start_page { (start_page(headers)?, START_PAGE) } else { (found?, path) };
    let mut response = reply::text(media_type(shown), file.content.into_owned()).ok()?;
    let headers = response.headers_mut();
    let cache = if file.immutable { "public, max-age=31536000, immutable" } else { "no-cache" };
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static(cache));
    if let Some(encoding) = file.encoding {
        headers.insert(header::CONTENT_ENCODING, HeaderValue::from_static(encoding));
    }
    headers.insert(header::VARY, HeaderValue::from_static("accept-encoding"));
    if is_start_page {
        let policy = HeaderValue::from_str(&page_policy(ctx)).ok()?;
        headers.insert(header::CONTENT_SECURITY_POLICY, policy);
        headers.insert(header::REFERRER_POLICY, HeaderValue::from_static("same-origin"));
    }
    Some(response)
}

/// Returns the value of a header, or an empty text if it is missing or is not text.
fn header_text(headers: &HeaderMap, name: header::HeaderName) -> &str {
    headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or("")
}

/// Returns the start page of the UI. It is not compressed, because its links depend on the request.
fn start_page(headers: &HeaderMap) -> Option<rscaler_ui::Asset> {
    let mut page = rscaler_ui::asset(START_PAGE, "")?;
    page.content = rebased(str::from_utf8(&page.content).ok()?, headers).into_bytes().into();
    Some(page)
}

/// Puts the base path of a proxy before each absolute path in the attributes of a page.
fn rebased(html: &str, headers: &HeaderMap) -> String {
    html.replace("=\"/", &format!("=\"{}/", base_path(headers)))
}

/// The content security policy of the UI. Scripts must come from its own files. Inline styles are allowed, because its
/// components need them. It may connect to all peers, because it looks for another one if its own peer does not answer.
fn page_policy(ctx: &Context) -> String {
    let peers: Vec<String> =
        ctx.handle().read(|state| state.peers().filter_map(|(_, peer)| origin(&peer.api_url)).collect());
    format!(
        "default-src 'self'; connect-src 'self' {}; style-src 'self' 'unsafe-inline'; img-src 'self' data:; \
         object-src 'none'; frame-ancestors 'none'; base-uri 'none'; form-action 'none'",
        peers.join(" ")
    )
}

/// The origin of a URL; `None` if it cannot be used in a content security policy.
fn origin(url: &str) -> Option<String> {
    let (scheme, rest) = url.split_once("://")?;
    let host = rest.split('/').next()?;
    let is_origin = ["http", "https"].contains(&scheme) && !host.is_empty() && host.chars().all(is_host_char);
    is_origin.then(|| format!("{scheme}://{host}"))
}

fn is_host_char(c: char) -> bool {
    c.is_ascii_alphanumeric() || ".-:[]".contains(c)
}

fn media_type(path: &str) -> &'static str {
    match path.rsplit('.').next().unwrap_or("") {
        "html" => "text/html; charset=utf-8",
        "js" | "mjs" => "text/javascript; charset=utf-8",
        "css" => "text/css; charset=utf-8",
        "json" | "map" => "application/json",
        "svg" => "image/svg+xml",
        "png" => "image/png",
        "ico" => "image/x-icon",
        "woff2" => "font/woff2",
        "txt" => "text/plain; charset=utf-8",
        _ => "application/octet-stream",
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::origin;

    #[test]
    fn only_plain_origins_stand_in_a_policy() {
        assert_eq!(origin("https://10.0.0.1:7700/x").unwrap(), "https://10.0.0.1:7700");
        assert_eq!(origin("http://[::1]:7700").unwrap(), "http://[::1]:7700");
        for bad in ["10.0.0.1:7700", "ftp://a", "http://", "http://a; script-src *", "http://a b"] {
            assert_eq!(origin(bad), None, "{bad}");
        }
    }
}
