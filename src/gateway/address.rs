//! How a program names a node, and how it asks which node that is.
//!
//! ```text
//! program -> {"host": "10.0.1.11", "port": 22, "user": null}
//! program <- {"name": "web01", "port": 22, "user": "deploy"}    or    {"error": "...", "is_unknown": true, "is_ambiguous": false}
//! ```

use serde::Deserialize;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::UnixStream;

use super::FindEndpoint;

/// One request line may have at most this many bytes.
const LINE_BYTES_MAX: u64 = 2048;

/// A host as a script writes it, such as `deploy@10.0.1.11:2222`.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
pub struct Address {
    /// The name or the hostname of a node.
    pub host: String,
    /// The port, if the program names one.
    pub port: Option<u16>,
    /// The user, if the program names one.
    pub user: Option<String>,
}

/// Why an address leads to no node, as a text for the program.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum NotFound {
    /// No node has this address.
    #[error("{0}")]
    Unknown(String),
    /// Several nodes have this address.
    #[error("{0}")]
    Ambiguous(String),
    /// A node has this address, but the program may not reach it.
    #[error("{0}")]
    Forbidden(String),
}

/// Finds the name of the node that has an address.
pub(crate) type FindNode = dyn Fn(&Address) -> Result<String, NotFound> + Send + Sync;

/// Answers the questions of a program until it leaves, or sends something else.
pub(super) async fn answer(
    mut stream: BufReader<UnixStream>,
    find: &FindNode,
    endpoint: &FindEndpoint,
) -> Option<()> {
    loop {
        let mut line = Vec::new();
        (&mut stream).take(LINE_BYTES_MAX).read_until(b'\n', &mut line).await.ok()?;
        let answer = describe(find(&serde_json::from_slice(&line).ok()?), endpoint);
        stream.write_all(format!("{answer}\n").as_bytes()).await.ok()?;
    }
}

fn describe(found: Result<String, NotFound>, endpoint: &FindEndpoint) -> Value {
    match found {
        Ok(name) => {
            // If this peer can't reach the node, the program gets the error when it connects.
            let endpoint = endpoint(&name).ok();
            let endpoint = endpoint.as_deref();
            json!({"name": name, "port": endpoint.map(|endpoint| endpoint.port), "user": endpoint.map(|endpoint| &endpoint.user)})
        }
        Err(why) => json!({
            "error": why.to_string(),
            "is_unknown": matches!(why, NotFound::Unknown(_)),
            "is_ambiguous": matches!(why, NotFound::Ambiguous(_)),
        }),
    }
}
