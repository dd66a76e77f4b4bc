//! Access to nodes for people: SSH connections, and terminals for the web page.

mod web;

use rscaler_model::{Kind, Name};
use warp::http::header::{CONNECTION, SEC_WEBSOCKET_KEY, SEC_WEBSOCKET_VERSION, UPGRADE};
use warp::http::{HeaderMap, HeaderValue, StatusCode, header};

use crate::auth;
use crate::node_access::{NotConnected, Visitor};
use crate::request::{Request, missing};
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::stream::reserve;
use rscaler_access::Access;
use rscaler_types::Problem;
use rscaler_types::{TerminalMessage, TerminalSize};

/// The size of a terminal if the client gives none.
const USUAL: TerminalSize = TerminalSize { columns: 80, rows: 24 };

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get("/api/v1/nodes/{name}/ssh", Access::TERMINALS.of(Kind::Node), "Opens an SSH connection to a host", ssh)
            .describe(
                "Needs HTTP/1.1 with `Connection: Upgrade` and `Upgrade: ssh`. After the answer, the connection is one to an SSH \
                 server that leads to this host alone, as the user of its SSH profile. It accepts every client without a key, and \
                 has a new host key each time. `rscaler ssh` and `rscaler cp` use it. It ends after an hour without input and output.",
            )
            .query("user", "The name with which the SSH client logs in. Refused if it is neither `rscaler` nor the profile's user.")
            .answers_nothing(101, "The connection is an SSH connection now."),
        Endpoint::get("/api/v1/nodes/{name}/terminal", Access::TERMINALS.of(Kind::Node), "Opens a terminal on a host", terminal)
            .describe(
                "A WebSocket. Binary frames are the bytes of the terminal, in both directions. Text frames are JSON: the client sends \
                 `{\"resize\": {\"columns\": 100, \"rows\": 30}}`, and the last message of the peer is `{\"end\": {\"exit_code\": 0}}` or \
                 `{\"end\": {\"reason\": \"...\"}}`. A frame has at most 1 MiB. With a session cookie, `Origin` must be the address of the \
                 peer. It ends after an hour without input and output.",
            )
            .query("columns", "The width of the terminal. Default: 80.")
            .query("rows", "The height of the terminal. Default: 24.")
            .answers::<TerminalMessage>(101, "The connection is a WebSocket now. This is the form of its text frames."),
    ]
}

async fn ssh(request: Request) -> Answer {
    let mut query = request.query()?;
    let user = query.text("user");
    query.finish()?;
    check_upgrade(&request.headers, "ssh")?;
    let visitor = visitor(&request, user).await?;
    let stream_permit = reserve(&request)?;
    let session = request.ctx.hooks().nodes.connect(visitor).await.map_err(|why| match why {
        NotConnected::Here(why) => Problem::unavailable(why),
        NotConnected::Anywhere(why) => Problem::conflict(why),
    })?;
    Ok(stream_permit.upgrade("ssh", |stream, end| async move {
        session.serve_ssh(Box::new(stream), Box::pin(async { end.await.detail })).await;
    }))
}

async fn terminal(request: Request) -> Answer {
    let mut query = request.query()?;
    let columns = query.value("columns")?.unwrap_or(USUAL.columns);
    let rows = query.value("rows")?.unwrap_or(USUAL.rows);
    query.finish()?;
    let size = TerminalSize { columns, rows };
    if !size.is_valid() {
        return Err(Problem::malformed("parameters `columns` and `rows` must be numbers from 1 to 1000"));
    }
    check_upgrade(&request.headers, "websocket")?;
    let key = request.headers.get(SEC_WEBSOCKET_KEY).map(HeaderValue::as_bytes);
    let is_known = request.headers.get(SEC_WEBSOCKET_VERSION).is_some_and(|version| version == "13");
    let key = match key {
        Some(key) if is_known => key,
        _ => return Err(Problem::malformed("this takes WebSockets of version 13")),
    };
    let accept = HeaderValue::from_str(&web::accept(key)).map_err(|error| Problem::internal(&error))?;
    let visitor = visitor(&request, None).await?;
    let stream_permit = reserve(&request)?;
    let nodes = request.ctx.hooks().nodes.clone();
    // Connect to the host only after the upgrade, because browsers don't tell a page why a WebSocket was refused.
    let mut response = stream_permit.upgrade("websocket", move |stream, end| async move {
        web::serve(stream, nodes.connect(visitor), size, end).await;
    });
    response.headers_mut().insert(header::SEC_WEBSOCKET_ACCEPT, accept);
    Ok(response)
}

/// Checks that the client wants to upgrade its connection, and that no other site has told it to.
fn check_upgrade(headers: &HeaderMap, protocol: &str) -> Result<(), Problem> {
    if !header_lists(headers, CONNECTION, "upgrade") || !header_lists(headers, UPGRADE, protocol) {
        let detail = format!("this needs HTTP/1.1 with `Connection: Upgrade` and `Upgrade: {protocol}`");
        return Err(Problem::new(StatusCode::UPGRADE_REQUIRED, "upgrade_required", detail));
    }
    auth::check_origin(headers)
}

/// Whether one of the comma-separated values of a header is `word`, in any case.
fn header_lists(headers: &HeaderMap, name: header::HeaderName, word: &str) -> bool {
    let values = headers.get_all(name).iter().filter_map(|value| value.to_str().ok());
    values.flat_map(|value| value.split(',')).any(|value| value.trim().eq_ignore_ascii_case(word))
}

async fn visitor(request: &Request, user: Option<String>) -> Result<Visitor, Problem> {
    let node: Name = request.name(0, Kind::Node)?;
    request.referred(|state| state.node(&node).map(drop).ok_or_else(|| missing(Kind::Node, &node))).await?;
    Ok(Visitor { node, origin: request.origin()?, user })
}
