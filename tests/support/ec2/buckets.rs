//! The token buckets by which AWS limits the requests of an account, with the sizes that its documents give.

use std::collections::BTreeMap;
use std::time::Instant;

/// The tokens that are left in each bucket, and when they were counted.
#[derive(Default)]
pub(super) struct Buckets(BTreeMap<String, (f64, Instant)>);

impl Buckets {
    /// Takes a token for a request. Returns false if there is none. EC2 has a bucket for each action, and each version of the
    /// load balancers' API one for all reads and one for all writes.
    pub(super) fn take(&mut self, version: &str, action: &str) -> bool {
        let is_read = action.starts_with("Describe") || action.starts_with("Get");
        let (name, size, per_second) = match (version == super::xml::EC2, is_read) {
            (true, true) => (action.to_string(), 100.0, 20.0),
            (true, false) if action == "RunInstances" => (action.to_string(), 5.0, 2.0),
            (true, false) => (action.to_string(), 50.0, 5.0),
            (false, true) => (format!("{version} reads"), 40.0, 10.0),
            (false, false) => (format!("{version} writes"), 20.0, 4.0),
        };
        let now = Instant::now();
        let (left, counted) = self.0.entry(name).or_insert((size, now));
        *left = f64::min(size, *left + (now - *counted).as_secs_f64() * per_second);
        *counted = now;
        let has_token = *left >= 1.0;
        if has_token {
            *left -= 1.0;
        }
        has_token
    }
}
