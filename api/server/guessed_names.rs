//! Remembers the fully qualified name, such as `web01.example.org`, that was matched to each host. A host has only one.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use rscaler_model::Name;

/// How long a peer remembers a name after its last use.
const REMEMBERED_FOR: Duration = Duration::from_secs(600);

/// Maps each host to its fully qualified name and the time when that name was last used.
#[derive(Default)]
pub(crate) struct GuessedNames(Mutex<HashMap<Name, (String, Instant)>>);

impl GuessedNames {
    /// Records `host` as the fully qualified name of `node` if the node has none yet, and returns whether it is the node's name. `stored`
    /// looks up a name that another peer has already chosen.
    pub(crate) fn claim(&self, node: &Name, host: &str, stored: impl FnOnce() -> Option<String>) -> bool {
        let mut all = self.0.lock();
        if all.get(node).is_none_or(|(_, used)| used.elapsed() > REMEMBERED_FOR) {
            all.retain(|_, (_, used)| used.elapsed() <= REMEMBERED_FOR);
        }
        let (known, used) = all
            .entry(node.clone())
            .or_insert_with(|| (stored().unwrap_or_else(|| host.to_string()), Instant::now()));
        if known == host {
            *used = Instant::now();
        }
        known == host
    }
}
