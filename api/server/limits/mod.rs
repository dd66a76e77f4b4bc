//! What one client, and all of them together, may use of this peer: requests, memory, streams and processors.

pub(crate) mod bodies;
pub(crate) mod fair;
pub(crate) mod rates;
pub(crate) mod response_budget;
pub(crate) mod streams;

use std::time::Duration;

/// Limit (Documents): The size of the request that one `apply` sends.
const DOCUMENT_BYTES_MAX: usize = 16 << 20;

/// The limits of the API server.
#[derive(Clone, Debug)]
pub struct Limits {
    /// Maximum number of connections. If it is reached, the connection that has been idle for the longest time is
    /// closed; if all are busy, new connections wait to be accepted.
    pub connections_max: usize,
    /// Maximum number of connections per address (for IPv6 per /64 network). If it is reached, an idle connection of
    /// this address is closed. If all are busy, new ones get an error response, and beyond a few of these they are
    /// closed at once.
    pub connections_per_address_max: usize,
    /// Maximum number of open streams: watches, followed outputs, backups, terminals. At most half of `connections_max`; one in
    /// eight is reserved for admins.
    pub streams_max: usize,
    /// Maximum number of open streams per caller, over all tokens of that caller.
    pub streams_per_caller_max: usize,
    /// Maximum number of bytes of large answers that wait to be read, for all callers together.
    pub answers_bytes_max: u64,
    /// Maximum number of bytes of large answers that wait to be read by one caller. A caller without unread answers may have one of any
    /// size.
    pub answers_bytes_per_caller_max: u64,
    /// Maximum number of bytes of request bodies that are in memory, for all requests together. One client can use at
    /// most half of it. Further requests are refused, and can be sent again a moment later.
    pub bodies_bytes_max: usize,
    /// Maximum size of most request bodies.
    pub body_bytes_max: usize,
    /// Maximum size of request bodies that may contain files: files and apply.
    pub document_bytes_max: usize,
    /// How long the TLS handshake, or the head of a request, may take.
    pub head_timeout: Duration,
    /// How long a connection may be idle.
    pub idle_timeout: Duration,
    /// How long a request body may take to arrive.
    pub body_timeout: Duration,
    /// How long it may take until an answer starts.
    pub request_timeout: Duration,
    /// How long a client may read nothing of an answer before it is disconnected.
    pub stall_timeout: Duration,
    /// How long running requests may continue after a shutdown has started.
    pub grace: Duration,
    /// Requests per second and token, on average.
    pub requests_per_second: u32,
    /// How many requests a token may send at once.
    pub requests_burst: u32,
    /// Requests per second and address to routes that need no token, on average.
    pub visits_per_second: u32,
    /// Requests with an invalid token per minute and address. The same limit applies to logins.
    pub attempts_per_minute: u32,
}

impl Default for Limits {
    fn default() -> Self {
        Limits {
            connections_max: 4096,
            connections_per_address_max: 1024,
            bodies_bytes_max: 128 << 20,
            streams_max: 1024,
            streams_per_caller_max: 128,
            answers_bytes_max: 512 << 20,
            answers_bytes_per_caller_max: 128 << 20,
            body_bytes_max: 1 << 20,
            document_bytes_max: DOCUMENT_BYTES_MAX,
            head_timeout: Duration::from_secs(15),
            idle_timeout: Duration::from_secs(60),
            body_timeout: Duration::from_secs(30),
            request_timeout: Duration::from_secs(40),
            stall_timeout: Duration::from_secs(30),
            grace: Duration::from_secs(10),
            requests_per_second: 500,
            requests_burst: 1000,
            visits_per_second: 200,
            attempts_per_minute: 30,
        }
    }
}
