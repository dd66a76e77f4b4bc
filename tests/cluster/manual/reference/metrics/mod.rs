//! Generates the page of metrics. Each submodule writes one part of it.

mod constants;
mod jvms;
mod linux;
mod packs;
mod peers;
mod topics;

use super::title;

pub(super) fn page() -> String {
    [
        title("Metrics", "the program's descriptions of its metrics"),
        linux::section(),
        jvms::section(),
        packs::section(),
        constants::of_probes(),
        constants::of_current_state(),
        peers::section(),
    ]
    .concat()
}
