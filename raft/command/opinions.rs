//! Second opinions: the results that peers get when they try to reach a host or a site whose readings fail.

use rscaler_model::{Name, stored};
use serde::{Deserialize, Serialize};

/// One command may contain at most this many opinions.
pub const AT_ONCE_MAX: usize = 250;

/// Something that peers contact directly, so that one peer may reach it while another does not.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Route {
    /// A host, or the cluster of a counter with one URL for all hosts.
    pub place: Name,
    /// A counter that is read without SSH. `None` for the host's SSH login, which all other counters share.
    pub counter: Option<Name>,
}

impl Route {
    /// The SSH login of a host. It sorts before the host's other routes.
    pub fn login(host: &Name) -> Route {
        Route { place: host.clone(), counter: None }
    }
}

/// The result of one peer's last attempt at a [`Route`].
#[stored(variants = 3)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Opinion {
    /// The peer has succeeded, although the readings fail.
    Reaches,
    /// The peer has failed, as the readings do.
    Fails,
    /// The peer has failed after another peer had succeeded. It gets no work on this route.
    CutOff,
    /// The peer's probe has got an answer with this HTTP status, but not the expected answer.
    #[since(rscaler_model::level::ONE_CHECK)]
    Error(u16),
}
