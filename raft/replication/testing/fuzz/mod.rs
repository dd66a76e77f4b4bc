//! Fuzz targets: one function for each decoder. For any input, a decoder must not panic, must use memory in proportion to
//! the input, and what it returns must survive encoding and decoding.
//!
//! The fuzzers are in `tests/fuzz`; `scripts/fuzz` runs them. Their seeds and the inputs that failed before are in
//! `tests/fuzz/seeds`, and the normal tests run them through the same functions. Data that has an envelope is fuzzed without
//! it, because a fuzzer can't guess a checksum.
#![allow(clippy::unwrap_used)]

#[cfg(test)]
mod seeds;

use std::io::Cursor;
use std::time::Duration;

use crate::engine::backup;
use crate::engine::backup::Piece;
use crate::engine::consensus::testing::fuzz as consensus;
use crate::engine::identity::Identity;
use crate::engine::network::certificate::PeerCertificate;
use crate::engine::network::frame;
use crate::engine::network::frame::Bounds;
use crate::engine::store::fuzz as store;
use rscaler_codec::FormatKind;
pub use rscaler_codec::fuzz::{Target, replay};
use rscaler_codec::fuzz::{parts, stable};
use rscaler_command::{Outcome, Proposal};
use rscaler_model::secrets::Keyring;
use rscaler_model::secrets::join_token::JoinToken;
use rscaler_model::{Neighbour, SeriesKey};
use rscaler_series::fuzz as series;
use rscaler_state::fuzz as state;

/// All fuzz targets of this package.
pub const TARGETS: &[Target] = &[
    ("apply", state::apply),
    ("backups", backups),
    ("blocks", series::blocks),
    ("certificates", certificates),
    ("checkpoint_rows", store::checkpoint_rows),
    ("frames", frames),
    ("log_records", store::log_records),
    ("messages", consensus::messages),
    ("own_files", own_files),
    ("proposals", proposals),
    ("segments", store::segments),
    ("series_rows", series::rows),
    ("snapshots", store::snapshots),
    ("state_rows", state::rows),
];

/// Runs the target `name` with `data`.
pub fn run(name: &str, data: &[u8]) {
    let target = TARGETS.iter().find(|(other, _)| *other == name);
    target.expect("fuzzers name targets that there are").1(data);
}

fn frames(data: &[u8]) {
    thread_local! {
        static RUNTIME: tokio::runtime::Runtime =
            tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
    }
    let bounds =
        Bounds { bytes_max: 1 << 20, idle_max: Duration::from_secs(9), stall_max: Duration::from_secs(9) };
    RUNTIME.with(|runtime| {
        runtime.block_on(async {
            let mut rest = data;
            loop {
                let before = rest;
                let Ok(Some(frame)) = frame::read(&mut rest, bounds).await else { return };
                let mut written = Vec::new();
                frame::write(&mut written, &frame).await.unwrap();
                assert_eq!(written, before[..before.len() - rest.len()]);
            }
        });
    });
}

fn proposals(data: &[u8]) {
    let _ = rscaler_codec::decode::<Proposal>(FormatKind::Proposal, 1, data);
    stable::<Proposal>(data);
    stable::<Outcome>(data);
}

fn backups(data: &[u8]) {
    let read = |bytes: &[u8]| {
        let Ok((mut reader, ..)) = backup::Reader::begin(Cursor::new(bytes)) else { return };
        while let Ok(Some(piece)) = reader.next_part() {
            assert!(matches!(piece, Piece::Section { .. } | Piece::Block { .. }));
        }
    };
    read(data);
    let mut whole = Vec::new();
    for part in parts(data) {
        stable::<Piece>(part);
        let sealed = rscaler_codec::seal(FormatKind::Backup, 1, part).unwrap();
        whole.extend_from_slice(&u32::try_from(sealed.len()).unwrap().to_le_bytes());
        whole.extend_from_slice(&sealed);
    }
    read(&whole);
}

fn own_files(data: &[u8]) {
    stable::<Identity>(data);
    stable::<Vec<Neighbour>>(data);
    stable::<SeriesKey>(data);
    let sealed = rscaler_codec::seal(FormatKind::Identity, 1, data).unwrap();
    if let Ok(keyring) = Keyring::decode(&sealed) {
        assert!(Keyring::decode(&keyring.encode().unwrap()).unwrap() == keyring);
    }
    crate::engine::identity::fuzz_pem(data);
}

fn certificates(data: &[u8]) {
    let _ = PeerCertificate::read(data);
    if let Ok(text) = std::str::from_utf8(data)
        && let Ok(token) = text.parse::<JoinToken>()
    {
        assert!(token.to_string().parse::<JoinToken>().unwrap() == token);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_fuzzers_begin_with_and_what_they_found_harms_nobody() {
        if std::env::var_os("UPDATE_SEEDS").is_some() {
            for (target, name, bytes) in super::seeds::all() {
                let path = rscaler_codec::fuzz::seeds().join(target);
                std::fs::create_dir_all(&path).unwrap();
                std::fs::write(path.join(name), bytes).unwrap();
            }
        }
        replay(TARGETS);
    }
}
