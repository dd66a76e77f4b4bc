//! The bytes of what the engine stores and sends.
#![allow(clippy::unwrap_used)]

mod files;
mod wire;

use rscaler_codec::golden::check;

#[test]
fn messages_between_peers_are_what_they_were() {
    check("messages", wire::family());
}

#[test]
fn files_and_records_are_what_they_were() {
    check("files", files::family());
}
