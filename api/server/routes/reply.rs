//! Builds responses.

use rscaler_model::Name;
use serde::Serialize;
use warp::http::{HeaderValue, StatusCode, header};
use warp::reply::{Reply, Response};

use super::endpoint::Answer;
use super::resources::cursor;
use crate::request::Query;
use rscaler_types::List;
use rscaler_types::Problem;

pub(crate) fn json(status: StatusCode, body: &impl Serialize) -> Answer {
    let body = serde_json::to_vec(body).map_err(|error| Problem::internal(&error))?;
    let mut response = body.into_response();
    *response.status_mut() = status;
    response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
    Ok(response)
}

/// A JSON response with status 200.
pub(crate) fn ok(body: &impl Serialize) -> Answer {
    json(StatusCode::OK, body)
}

/// One page of a list that is completely in memory. The cursor is the number of items before the page.
pub(crate) fn paged<T: Serialize>(mut query: Query, items: impl IntoIterator<Item = T>) -> Answer {
    let limit = query.limit()?;
    let before = cursor::<usize>(&mut query)?.unwrap_or(0);
    query.finish()?;
    let items = items.into_iter().skip(before).take(limit.saturating_add(1)).collect();
    page(items, limit, |_| (before + limit).to_string())
}

/// One page of a list. If there are more items, `items` must have one more than `limit`. `after` returns the cursor
/// after an item.
pub(crate) fn page<T: Serialize>(mut items: Vec<T>, limit: usize, after: impl Fn(&T) -> String) -> Answer {
    let more = items.len() > limit;
    items.truncate(limit);
    let next = if more { items.last().map(after) } else { None };
    ok(&List { items, next })
}

/// A configuration object as JSON, with its ETag.
pub(crate) fn object(status: StatusCode, body: &impl Serialize, version: u64) -> Answer {
    Ok(tagged(json(status, body)?, version))
}

/// Adds a version as ETag.
pub(crate) fn tagged(mut response: Response, version: u64) -> Response {
    if let Ok(tag) = HeaderValue::from_str(&format!("\"{version}\"")) {
        response.headers_mut().insert(header::ETAG, tag);
    }
    response
}

/// Adds the header `Location`.
pub(crate) fn located(mut response: Response, location: &str) -> Response {
    if let Ok(location) = HeaderValue::from_str(location) {
        response.headers_mut().insert(header::LOCATION, location);
    }
    response
}

/// Adds a header `Warning` for each text, in the form that Kubernetes uses.
pub(crate) fn warning(mut response: Response, texts: &[String]) -> Response {
    /// A response has at most this many warnings, because clients and proxies refuse one with too many headers.
    const WARNINGS_MAX: usize = 10;
    for value in texts
        .iter()
        .take(WARNINGS_MAX)
        .filter_map(|text| HeaderValue::from_str(&format!("299 - {text:?}")).ok())
    {
        response.headers_mut().append(header::WARNING, value);
    }
    response
}

/// Lists at most `named_max` names for a sentence, and counts the others: `a, b and 3 more`.
pub(crate) fn name_list(names: &[Name], named_max: usize) -> String {
    let named = Vec::from_iter(names.iter().take(named_max).map(Name::as_str));
    named.join(", ") + &and_more(names.len().saturating_sub(named_max))
}

/// Returns the words that end a shortened list and say how many items were left out.
pub(crate) fn and_more(left_out: usize) -> String {
    if left_out > 0 { format!(" and {left_out} more") } else { String::new() }
}

pub(crate) fn no_content() -> Answer {
    let mut response = warp::reply().into_response();
    *response.status_mut() = StatusCode::NO_CONTENT;
    Ok(response)
}

/// A text response with a media type.
pub(crate) fn text(media: &'static str, body: impl Into<Vec<u8>>) -> Answer {
    let mut response = body.into().into_response();
    response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static(media));
    Ok(response)
}
