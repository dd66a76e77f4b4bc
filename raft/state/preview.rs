//! The effect of a change of the configuration. The topic `objects` computes it, and other topics react to it.

use std::sync::Arc;

use rscaler_command::Changed;
use rscaler_model::Object;

/// An object before a change; `None` if it is new.
pub type Before = Option<Arc<Object>>;

/// An object after a change; `None` if it was deleted.
pub type After = Option<Arc<Object>>;

/// A preview of the effect of some changes, computed without applying them.
#[derive(Clone, PartialEq, Debug)]
pub struct Preview {
    /// The effect of each change, in order.
    pub changed: Vec<Changed>,
    /// Each object before and after, in the same order.
    pub objects: Vec<(Before, After)>,
}
