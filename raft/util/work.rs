//! Counts the rows that are read or changed when an entry is applied. Tests use it to check the limit of each command
//! independent of the speed of the machine.

use std::cell::Cell;

thread_local! {
    static ROWS: Cell<u64> = const { Cell::new(0) };
}

/// Counts rows that this thread has read or changed.
#[inline]
pub fn rows_touched(count: u64) {
    ROWS.set(ROWS.get().wrapping_add(count));
}

/// Runs `work`. Returns its result, and how many rows of the state and series it has read or changed.
pub fn count_rows<T>(work: impl FnOnce() -> T) -> (T, u64) {
    let before = ROWS.get();
    let done = work();
    (done, ROWS.get().wrapping_sub(before))
}
