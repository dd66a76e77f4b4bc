//! Gives a program the password for sudo on a node when it needs it, so that it does not have those of all nodes that it may reach.
//!
//! ```text
//! program -> TOKEN sudo web01
//! program <- {"password": "..."}    or    {"password": null}
//! ```

use serde_json::json;
use tokio::io::{AsyncWriteExt, BufReader};
use tokio::net::UnixStream;

use super::Address;
use super::serve::Shared;
use rscaler_ssh::Secret;

/// Finds the password for sudo on the node with this name.
pub(crate) type FindPassword = dyn Fn(&str) -> Option<Secret> + Send + Sync;

/// Sends the sudo password of a node to the program. It gets no password for a node that it may not reach.
pub(super) async fn answer(mut stream: BufReader<UnixStream>, shared: &Shared, host: String) {
    let node = (shared.find)(&Address { host, port: None, user: None }).ok();
    let password = node.zip(shared.passwords.get()).and_then(|(node, find)| find(&node));
    let answer = json!({"password": password.as_ref().map(Secret::expose)});
    let _ = stream.write_all(format!("{answer}\n").as_bytes()).await;
}
