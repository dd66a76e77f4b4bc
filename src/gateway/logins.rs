//! Records how the logins to each node have gone, and tells a program which of its errors mean that a node did not answer.
//!
//! SSH passes only text to a client, and Ansible also calls a refused login "unreachable". So a program asks the gateway, which
//! has seen the typed errors:
//!
//! ```text
//! program -> TOKEN connection-errors web01
//! program <- ["the text of a login error", ...]
//! ```

use std::collections::VecDeque;

use serde_json::json;
use tokio::io::{AsyncWriteExt, BufReader};
use tokio::net::UnixStream;

use super::serve::Shared;
use rscaler_ssh::Error;

/// How many different connection errors are kept for a node.
const ERRORS_MAX: usize = 16;

/// How the logins to a node have gone.
#[derive(Default)]
pub(super) struct Logins {
    /// Whether the node has ever answered. Refusing a login counts as an answer.
    pub(super) has_answered: bool,
    /// The error of the last login, or `None` if it succeeded.
    pub(super) last_error: Option<String>,
    /// The texts that clients have received for [`Error::Unreachable`], newest first.
    pub(super) connection_errors: VecDeque<String>,
}

impl Logins {
    pub(super) fn record(&mut self, result: &Result<(), Error>) {
        self.last_error = result.as_ref().err().map(Error::to_string);
        let Err(error @ Error::Unreachable { .. }) = result else {
            self.has_answered = true;
            return;
        };
        let text = error.to_string();
        if !self.connection_errors.contains(&text) {
            self.connection_errors.push_front(text);
            self.connection_errors.truncate(ERRORS_MAX);
        }
    }
}

pub(super) async fn answer(mut stream: BufReader<UnixStream>, shared: &Shared, node: &str) {
    let errors = shared.logins.lock().get(node).map(|logins| logins.connection_errors.clone());
    let answer = json!(errors.unwrap_or_default());
    let _ = stream.write_all(format!("{answer}\n").as_bytes()).await;
}
