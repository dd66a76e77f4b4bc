//! Searches events by their facts. This is separate from [`Client`] and [`EventFilter`], whose released interface is fixed.

use rscaler_types::{Event, Name};
use serde::Serialize;

use crate::{ByteStream, Call, Client, Error, EventFilter};

/// Which events are wanted.
#[derive(Clone, PartialEq, Debug, Default, Serialize)]
pub struct Search {
    /// The conditions that are not about the fact.
    #[serde(flatten)]
    pub filter: EventFilter,
    /// Only these types of facts, with commas between them.
    pub fact: Option<String>,
    /// Only facts that name this host.
    pub host: Option<Name>,
    /// Only facts of this cluster and its hosts.
    pub cluster: Option<Name>,
    /// Only facts that name this run.
    pub run: Option<u64>,
    /// Only facts of this incident.
    pub incident: Option<u64>,
}

/// At most `limit` events, newest first.
///
/// # Errors
/// The request has failed.
pub async fn list(client: &Client, search: &Search, limit: usize) -> Result<Vec<Event>, Error> {
    client.read_list(Call::get("/api/v1/events").filter(search)?, limit).await
}

/// The audit trail as JSON lines, oldest first.
///
/// # Errors
/// The request has failed.
pub async fn export(client: &Client, search: &Search) -> Result<ByteStream, Error> {
    client.bytes(Call::get("/api/v1/events/export").filter(search)?.streams()).await
}
