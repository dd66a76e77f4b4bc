//! A cluster as its planner sees it. `rscaler-state` fills these types, and `rscaler-planners` reads them. They are not stored.
#![allow(missing_docs, reason = "most comments would only repeat a field's name")]

use rscaler_model::{Elapsed, Name, Timestamp};

#[derive(Clone, Debug)]
pub struct Cluster {
    pub name: Name,
    pub now: Timestamp,
    pub elapsed: Elapsed,
}
