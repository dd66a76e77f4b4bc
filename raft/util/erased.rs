//! [`Erased`]: a shared value whose fields the compiler does not look at again.

use std::borrow::Borrow;
use std::ops::Deref;
use std::sync::Arc;

/// Like an `Arc<T>`, but a trait object inside.
///
/// To prove that an async method is `Send`, the compiler visits every field of every type that the method holds, at any
/// depth, and starts again for the next method. For large types that takes seconds each time. The visit ends at a trait
/// object. The destructor of `T` is compiled only once, too. The price is one indirect call for each access.
pub struct Erased<T>(Arc<dyn Borrow<T> + Send + Sync>);

impl<T: Send + Sync + 'static> Erased<T> {
    /// Wraps `value`. The compiler checks only here that it is `Send` and `Sync`.
    pub fn new(value: T) -> Erased<T> {
        Erased(Arc::new(value))
    }
}

impl<T> Clone for Erased<T> {
    fn clone(&self) -> Erased<T> {
        Erased(Arc::clone(&self.0))
    }
}

impl<T> Deref for Erased<T> {
    type Target = T;

    fn deref(&self) -> &T {
        (*self.0).borrow()
    }
}
