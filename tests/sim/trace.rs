//! A digest of all events. Two runs with the same digest were identical.

use std::cell::RefCell;

use ring::digest::{Context, SHA256};

use crate::simulated::clock;

thread_local! {
    static TRACE: RefCell<Trace> = RefCell::new(Trace { events: 0, digest: Context::new(&SHA256) });
}

struct Trace {
    events: u64,
    digest: Context,
}

/// Adds an event. If the environment variable `SIM_TRACE` is set, it is also printed.
pub(crate) fn event(what: &str, bytes: &[u8]) {
    TRACE.with_borrow_mut(|trace| {
        trace.events += 1;
        trace.digest.update(&clock::now().to_be_bytes());
        trace.digest.update(&(what.len() as u64).to_be_bytes());
        trace.digest.update(what.as_bytes());
        trace.digest.update(&(bytes.len() as u64).to_be_bytes());
        trace.digest.update(bytes);
    });
    if is_printed() {
        println!("{:>8} {what} [{} bytes]", clock::now(), bytes.len());
    }
}

/// Adds an event that is described by a text.
pub(crate) fn text_event(what: &str) {
    event(what, &[]);
}

fn is_printed() -> bool {
    thread_local! {
        static IS_PRINTED: bool = std::env::var_os("SIM_TRACE").is_some();
    }
    IS_PRINTED.with(|is_set| *is_set)
}

/// The number of events and their digest, in hexadecimal digits.
pub(crate) fn end() -> (u64, String) {
    TRACE.with_borrow(|trace| {
        let digest = trace.digest.clone().finish();
        (trace.events, hex::encode(digest))
    })
}
