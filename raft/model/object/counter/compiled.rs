//! A cache for values, such as regular expressions, that are compiled from the fields of a stored value.

use std::sync::OnceLock;

/// A cached value that is compiled on first use. It is derived from the other fields, so it is neither stored nor compared.
#[derive(Clone, Debug)]
pub(super) struct Compiled<T>(OnceLock<T>);

impl<T> Compiled<T> {
    pub(super) fn get(&self, compile: impl FnOnce() -> T) -> &T {
        self.0.get_or_init(compile)
    }
}

impl<T> Default for Compiled<T> {
    fn default() -> Self {
        Compiled(OnceLock::new())
    }
}

impl<T> PartialEq for Compiled<T> {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}
