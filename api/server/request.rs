//! A request as handlers see it, after it was routed and authenticated.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::pin::Pin;
use std::str::FromStr;
use std::sync::Arc;

use bytes::{Buf, Bytes, BytesMut};
use futures::{Stream, StreamExt};
use rscaler_access::caller;
use rscaler_command::{Activity, Change, Command, Expect, Reply};
use rscaler_handle::SubmitError;
use rscaler_model::secrets::sha256;
use rscaler_model::{Actor, Kind, Name, Object, Origin, RequestId};
use rscaler_state::State;
use rscaler_state::limits::size_text;
use serde::de::DeserializeOwned;
use warp::http::{HeaderMap, Method, header};

use crate::auth;
use crate::context::Context;
use crate::limits::bodies::{BodyRoom, Client};
pub(crate) use crate::query::Query;
use crate::sync_stream::SyncStream;
use rscaler_access::caller::Caller;
use rscaler_access::{ADMINISTER, Access, Permit};
use rscaler_documents::Node;
use rscaler_types::Problem;
use rscaler_types::{FieldError, UniqueFields};

/// A request body while it arrives.
pub(crate) type BodyStream = Pin<Box<dyn Stream<Item = Result<Bytes, warp::Error>> + Send + Sync>>;

/// The largest body of a request without a token, such as a login.
const ANONYMOUS_BYTES_MAX: usize = 16 << 10;
const KEY_BYTES_MAX: usize = 255;

/// A request that was routed and authenticated.
pub(crate) struct Request {
    pub(crate) ctx: Context,
    pub(crate) method: Method,
    pub(crate) path: String,
    pub(crate) params: Vec<String>,
    pub(crate) query: String,
    pub(crate) headers: HeaderMap,
    pub(crate) body: Option<BodyStream>,
    /// Memory that is reserved for the body until the request is answered.
    pub(crate) room: Option<BodyRoom>,
    pub(crate) caller: Option<Caller>,
    /// Who may call this route.
    pub(crate) access: Access,
    pub(crate) address: IpAddr,
    /// SHA-256 of the body. Set when the body has been read, if the request has an `Idempotency-Key`.
    pub(crate) body_digest: [u8; 32],
}

/// The result of [`Request::seed`], from which secrets are derived. It is never stored.
#[derive(Clone, Copy)]
pub(crate) struct Seed(pub(crate) [u8; 32]);

/// The precondition of a write, from the headers `If-Match` and `If-None-Match`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Guard {
    None,
    /// `If-Match: "3"`
    Version(u64),
    /// `If-Match: *`
    Present,
    /// `If-None-Match: *`
    Absent,
}

impl Guard {
    pub(crate) fn expect(self) -> Expect {
        match self {
            Guard::None => Expect::Any,
            Guard::Version(version) => Expect::Version(version),
            Guard::Present => Expect::Present,
            Guard::Absent => Expect::Absent,
        }
    }
}

impl Request {
    /// The caller. An error for public routes, which have none.
    pub(crate) fn caller(&self) -> Result<&Caller, Problem> {
        self.caller.as_ref().ok_or_else(|| Problem::unauthenticated("this needs a token"))
    }

    /// Reads an object that a change refers to. If the read fails, this peer catches up with the leader and reads again, because the
    /// object may have just been created through another peer.
    pub(crate) async fn referred<T, E>(&self, read: impl Fn(&State) -> Result<T, E>) -> Result<T, E> {
        let handle = self.ctx.handle();
        match handle.read(&read) {
            Ok(found) => Ok(found),
            // Without a leader, the change fails anyway.
            Err(_) => match handle.linearize().await {
                Ok(_) | Err(_) => handle.read(&read),
            },
        }
    }

    /// Returns the caller together with the right that the route requires.
    pub(crate) fn permit(&self) -> Result<Permit, Problem> {
        let caller = self.caller()?.clone();
        match self.access {
            Access::Needs(right, on) => {
                Ok(Permit { caller, right, on, parameter: self.param(0).to_string() })
            }
            Access::Public => Err(Problem::internal(&"a route for anybody needs no permit")),
        }
    }

    /// Checks that the caller may make these changes. Each change then applies only to the version of the object that was checked.
    pub(crate) fn authorize(&self, changes: &mut [Change]) -> Result<(), Problem> {
        let caller = self.caller()?;
        if caller.has(ADMINISTER) {
            return Ok(());
        }
        for change in changes {
            self.ctx.handle().read(|state| caller.may_change(state, change))?;
        }
        Ok(())
    }

    /// The caller, its login and its address.
    pub(crate) fn origin(&self) -> Result<Origin, Problem> {
        let caller = self.caller()?;
        Ok(self.origin_of(caller.actor.clone(), caller.login.then(|| caller.token.clone())))
    }

    /// Like [`Request::origin`], for requests that authenticate with their body, such as a login.
    pub(crate) fn origin_of(&self, actor: Actor, login: Option<Name>) -> Origin {
        let address = Some(self.address.to_canonical()).filter(|address| !address.is_unspecified());
        Origin { actor, address, login }
    }

    /// Records what the caller is about to do, in the audit trail.
    pub(crate) async fn record(&self, activity: Activity) -> Result<(), Problem> {
        self.ctx.handle().submit(self.origin()?, Command::RecordActivity(activity)).await?;
        Ok(())
    }

    /// Like [`Request::record`], for an activity in a cluster or on one of its hosts.
    pub(crate) async fn record_at(
        &self,
        activity: Activity,
        cluster: &Name,
        node: Option<&Name>,
    ) -> Result<(), Problem> {
        let command = Command::RecordActivityAt { activity, cluster: cluster.clone(), node: node.cloned() };
        self.ctx.handle().submit(self.origin()?, command).await?;
        Ok(())
    }

    /// The path parameter at `index`, counted from 0. Empty if the route has fewer parameters.
    pub(crate) fn param(&self, index: usize) -> &str {
        self.params.get(index).map_or("", String::as_str)
    }

    /// A path parameter that names an object. If it is not a valid name, there is no such object.
    pub(crate) fn name(&self, index: usize, kind: Kind) -> Result<Name, Problem> {
        let text = self.param(index);
        Name::new(text).map_err(|_| {
            let shown: String = text.chars().take(80).collect();
            Problem::not_found(kind.noun(), shown)
        })
    }

    /// A path parameter that is a number.
    pub(crate) fn id<T: FromStr>(&self, index: usize, what: &str) -> Result<T, Problem> {
        let text = self.param(index);
        text.parse().map_err(|_| {
            let shown: String = text.chars().take(40).collect();
            Problem::not_found(what, shown)
        })
    }

    pub(crate) fn query(&self) -> Result<Query, Problem> {
        Query::parse(&self.query)
    }

    fn header(&self, name: impl header::AsHeaderName) -> Result<Option<&str>, Problem> {
        match self.headers.get(name) {
            None => Ok(None),
            Some(value) => value
                .to_str()
                .map(Some)
                .map_err(|_| Problem::malformed("a header holds bytes that are not text")),
        }
    }

    /// Reads the precondition from the headers `If-Match` and `If-None-Match`.
    pub(crate) fn guard(&self) -> Result<Guard, Problem> {
        let matching = self.header(header::IF_MATCH)?;
        let none_matching = self.header(header::IF_NONE_MATCH)?;
        match (matching.map(str::trim), none_matching.map(str::trim)) {
            (None, None) => Ok(Guard::None),
            (Some("*"), None) => Ok(Guard::Present),
            (Some(tag), None) => parse_tag(tag).map(Guard::Version).ok_or_else(|| {
                Problem::malformed("If-Match takes one ETag as an answer gave it, such as \"3\", or *")
            }),
            (None, Some("*")) => Ok(Guard::Absent),
            (None, Some(_)) => Err(Problem::malformed("on a write, If-None-Match takes * only")),
            (Some(_), Some(_)) => Err(Problem::malformed("give If-Match or If-None-Match, not both")),
        }
    }

    /// Whether `If-None-Match` has this version, so that the client need not get the object again.
    pub(crate) fn has_version(&self, version: u64) -> bool {
        let tags = self.headers.get(header::IF_NONE_MATCH).and_then(|value| value.to_str().ok());
        tags.is_some_and(|tags| tags.split(',').any(|tag| parse_tag(tag.trim()) == Some(version)))
    }

    /// Whether the client prefers the media type `media`: it is the first one in `Accept`.
    pub(crate) fn accepts(&self, media: &str) -> bool {
        let accept = self.headers.get(header::ACCEPT).and_then(|value| value.to_str().ok()).unwrap_or("");
        let first = accept.split(',').next().unwrap_or("");
        first.split(';').next().unwrap_or("").trim().eq_ignore_ascii_case(media)
    }

    /// The media type of the body in lower case, without its parameters. `None` if the header is missing.
    pub(crate) fn media_type(&self) -> Result<Option<String>, Problem> {
        let content_type = self.header(header::CONTENT_TYPE)?;
        Ok(content_type
            .map(|content_type| content_type.split(';').next().unwrap_or("").trim().to_ascii_lowercase()))
    }

    /// The id under which the result of the request is stored, if the client sent an `Idempotency-Key`. Requests with
    /// the same caller, method, path and key have the same id; if their query or body differs, they are refused. `part`
    /// distinguishes several commands of one request.
    pub(crate) fn request_id(&self, part: u32) -> Result<Option<RequestId>, Problem> {
        let who = self.caller.as_ref().map_or_else(String::new, |caller| caller.actor.to_string());
        let digest = self.digest("rscaler request", &who, part)?;
        let asked = sha256(&[self.query.as_bytes(), &self.body_digest]);
        Ok(digest.map(|digest| {
            let (name, _) = digest.split_first_chunk().expect("32 bytes begin with 16");
            let (asked, _) = asked.split_first_chunk().expect("and with 4");
            RequestId::named(u128::from_be_bytes(*name), u32::from_be_bytes(*asked))
        }))
    }

    /// A seed for secrets that the answer contains, so that a repeated request returns the same secret. `None` if the
    /// client sent no `Idempotency-Key`. It is derived from the text of the caller's token, because that is not stored.
    /// The request id would not be safe, because it is stored.
    pub(crate) fn seed(&self, part: u32) -> Result<Option<Seed>, Problem> {
        let token = auth::token_text(&self.headers).unwrap_or("");
        Ok(self.digest("rscaler seed", token, part)?.map(Seed))
    }

    fn digest(&self, purpose: &str, who: &str, part: u32) -> Result<Option<[u8; 32]>, Problem> {
        let Some(key) = self.header("idempotency-key")? else { return Ok(None) };
        if key.is_empty() || key.len() > KEY_BYTES_MAX {
            return Err(Problem::malformed(format!("an Idempotency-Key takes 1 to {KEY_BYTES_MAX} bytes")));
        }
        let mut bytes = Vec::new();
        for text in [purpose, who, self.method.as_str(), &self.path, key] {
            bytes.extend_from_slice(&(text.len() as u64).to_be_bytes());
            bytes.extend_from_slice(text.as_bytes());
        }
        bytes.extend_from_slice(&part.to_be_bytes());
        Ok(Some(sha256(&[&bytes])))
    }

    /// Submits a command in the name of the caller. With an `Idempotency-Key` it is applied only once, even if the
    /// request is repeated.
    pub(crate) async fn propose(
        &self,
        part: u32,
        command: Command,
    ) -> Result<Result<Reply, SubmitError>, Problem> {
        let origin = self.origin()?;
        let handle = self.ctx.handle();
        Ok(match self.request_id(part)? {
            Some(request) => handle.submit_once(request, origin, command).await,
            None => handle.submit(origin, command).await,
        })
    }

    /// Like [`Request::propose`], but a refusal becomes the error response.
    pub(crate) async fn submit(&self, part: u32, command: Command) -> Result<Reply, Problem> {
        self.propose(part, command).await?.map_err(Into::into)
    }

    /// Reserves a total of `bytes` from the client's share of memory until the request ends. The memory is for the body, or for data that
    /// is decoded from it.
    pub(crate) fn reserve(&mut self, bytes: usize) -> Result<(), Problem> {
        let client = || Client::new(self.caller.as_ref().map(|caller| &caller.actor), self.address);
        if self.room.get_or_insert_with(|| self.ctx.bodies().begin(client())).widen(bytes) {
            return Ok(());
        }
        Err(Problem::unavailable("too many large requests at the same time: try again in a moment"))
    }

    /// The length of the body, if the client has declared it.
    pub(crate) fn declared_bytes(&self) -> Option<u64> {
        self.headers.get(header::CONTENT_LENGTH)?.to_str().ok()?.parse().ok()
    }

    /// Reads the whole body, at most `bytes_max`.
    pub(crate) async fn bytes(&mut self, bytes_max: usize) -> Result<Bytes, Problem> {
        // Without a token, only small bodies are accepted.
        let bytes_max = if self.caller.is_some() { bytes_max } else { bytes_max.min(ANONYMOUS_BYTES_MAX) };
        self.bytes_of_anybody(bytes_max).await
    }

    /// Like `bytes`, but without the lower limit for requests that have no token. This is for bodies that a signature authenticates.
    pub(crate) async fn bytes_of_anybody(&mut self, bytes_max: usize) -> Result<Bytes, Problem> {
        if self.declared_bytes().is_some_and(|bytes| bytes > bytes_max as u64) {
            return Err(body_too_large(bytes_max));
        }
        // Compressed bodies are refused, so that no body can be larger in memory than it was on the wire.
        if let Some(encoding) = self.header(header::CONTENT_ENCODING)?.map(str::trim)
            && !encoding.eq_ignore_ascii_case("identity")
        {
            let shown: String = encoding.chars().take(40).collect();
            return Err(Problem::media_type(format!(
                "compressed bodies are not supported: send the body without `Content-Encoding: {shown}`"
            )));
        }
        let Some(mut body) = self.body.take() else { return Ok(Bytes::new()) };
        let timeout = self.ctx.limits().body_timeout;
        let read = async {
            let mut whole = BytesMut::new();
            while let Some(chunk) = body.next().await {
                let chunk =
                    chunk.map_err(|error| Problem::malformed(format!("the body is incomplete: {error}")))?;
                if whole.len() + chunk.len() > bytes_max {
                    return Err(body_too_large(bytes_max));
                }
                self.reserve(whole.len() + chunk.len())?;
                whole.extend_from_slice(&chunk);
            }
            Ok(whole.freeze())
        };
        let read = tokio::time::timeout(timeout, read).await.map_err(|_| {
            Problem::new(
                warp::http::StatusCode::REQUEST_TIMEOUT,
                "body_timeout",
                "the body took too long to arrive",
            )
        })?;
        if let Ok(whole) = &read
            && self.headers.contains_key("idempotency-key")
        {
            self.body_digest = sha256(&[whole]);
        }
        read
    }

    /// Reads the body as a JSON value. `also` is another media type that is accepted.
    pub(crate) async fn json_value(
        &mut self,
        bytes_max: usize,
        also: Option<&str>,
    ) -> Result<serde_json::Value, Problem> {
        json_of(&self.json_body(bytes_max, also).await?)
    }

    /// Like [`Request::json_value`], for a configuration document.
    pub(crate) async fn document(&mut self, bytes_max: usize, also: Option<&str>) -> Result<Node, Problem> {
        Ok(rscaler_documents::parse_json_body(&self.json_body(bytes_max, also).await?)?)
    }

    /// Reads a JSON body without parsing it.
    pub(crate) async fn json_bytes(&mut self, bytes_max: usize) -> Result<Bytes, Problem> {
        self.json_body(bytes_max, None).await
    }

    async fn json_body(&mut self, bytes_max: usize, also: Option<&str>) -> Result<Bytes, Problem> {
        match self.media_type()?.as_deref() {
            None | Some("application/json") => {}
            Some(media) if Some(media) == also => {}
            Some(media) => {
                return Err(Problem::media_type(format!(
                    "`{media}` is not supported here: send JSON with `Content-Type: {}`",
                    also.unwrap_or("application/json")
                )));
            }
        }
        let body = self.bytes(bytes_max).await?;
        if body.is_empty() {
            return Err(Problem::malformed("this needs a JSON body, but there is none"));
        }
        Ok(body)
    }

    /// Reads a JSON body and deserializes it.
    pub(crate) async fn json<T: DeserializeOwned>(&mut self) -> Result<T, Problem> {
        let bytes_max = self.ctx.limits().body_bytes_max;
        let value = self.json_value(bytes_max, None).await?;
        read_as(value)
    }

    /// Like [`Request::json`], but without a body it returns the default.
    pub(crate) async fn json_or_default<T: DeserializeOwned + Default>(&mut self) -> Result<T, Problem> {
        let empty = self.headers.get(header::CONTENT_LENGTH).is_none_or(|length| length == "0")
            && self.headers.get(header::CONTENT_TYPE).is_none()
            && self.headers.get(header::TRANSFER_ENCODING).is_none();
        if empty {
            return Ok(T::default());
        }
        let bytes_max = self.ctx.limits().body_bytes_max;
        let body = self.bytes(bytes_max).await?;
        if body.is_empty() {
            return Ok(T::default());
        }
        self.body = Some(Box::pin(futures::stream::once(async { Ok(body) })));
        self.json().await
    }
}

fn body_too_large(bytes_max: usize) -> Problem {
    Problem::too_large(format!("the body is too large: at most {} here", size_text(bytes_max)))
}

/// Decodes a body as text.
pub(crate) fn text_of(body: &[u8]) -> Result<Cow<'_, str>, Problem> {
    rscaler_util::text::decode(body).map_err(|error| Problem::malformed(error.to_string()))
}

/// Parses a body as JSON. Duplicate fields are errors.
pub(crate) fn json_of(body: &[u8]) -> Result<serde_json::Value, Problem> {
    let UniqueFields(value) = serde_json::from_str(&text_of(body)?)
        .map_err(|error| Problem::malformed(format!("this is not JSON: {error}")))?;
    Ok(value)
}

/// Deserializes a value strictly. A wrong field is reported with status 422.
pub(crate) fn read_as<T: DeserializeOwned>(value: serde_json::Value) -> Result<T, Problem> {
    rscaler_types::read(value).map_err(|error| Problem::invalid(vec![error]))
}

/// Converts the chunks of a body to `Bytes`.
pub(crate) fn body_stream<B: Buf>(
    body: impl Stream<Item = Result<B, warp::Error>> + Send + 'static,
) -> BodyStream {
    let body = body.map(|chunk| chunk.map(|mut chunk| chunk.copy_to_bytes(chunk.remaining())));
    Box::pin(SyncStream::new(Box::pin(body)))
}

fn parse_tag(tag: &str) -> Option<u64> {
    tag.strip_prefix("W/").unwrap_or(tag).strip_prefix('"')?.strip_suffix('"')?.parse().ok()
}

/// The error for an object that does not exist.
pub(crate) fn missing(kind: Kind, name: &Name) -> Problem {
    Problem::not_found(kind.noun(), name)
}

/// The labels to store: those of the document, and the present ones that only the API may set. The document may contain
/// the latter unchanged, so that an object can be sent back as it was read.
pub(crate) fn labels(
    mut given: BTreeMap<String, String>,
    existing: Option<&Object>,
) -> Result<BTreeMap<String, String>, FieldError> {
    let stored = existing.map(|object| &object.meta.labels);
    for (key, value) in given.iter().filter(|(key, _)| is_reserved_label(key)) {
        if stored.and_then(|labels| labels.get(key)) != Some(value) {
            let detail = format!("`{key}`: labels that begin with `rscaler/` are set by rscaler alone");
            return Err(FieldError::new("/labels", detail));
        }
    }
    for (key, value) in stored.into_iter().flatten().filter(|(key, _)| is_reserved_label(key)) {
        given.insert(key.clone(), value.clone());
    }
    Ok(given)
}

/// Whether only the API may set this label.
fn is_reserved_label(key: &str) -> bool {
    key.starts_with(caller::OWN_LABELS) && !rscaler_model::pack_labels::contains(key)
}

/// The request id for logs and answers.
#[derive(Clone, Debug)]
pub(crate) struct RequestName(pub(crate) Arc<str>);

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn etags_are_versions() {
        assert_eq!(parse_tag("\"3\""), Some(3));
        assert_eq!(parse_tag("W/\"3\""), Some(3));
        assert_eq!(parse_tag("3"), None);
        assert_eq!(parse_tag("\"x\""), None);
    }
}
