//! Seeds for the fuzzers: small, realistic inputs. With `UPDATE_SEEDS=1`, a test writes them to `tests/fuzz/seeds`.
#![allow(clippy::unwrap_used)]

use crate::engine::backup::Piece;
use crate::engine::consensus::testing::fuzz as consensus;
use crate::engine::identity::{ControlPlaneId, Identity, Origin};
use crate::engine::network::certificate;
use crate::engine::network::frame;
use crate::engine::network::frame::{Frame, Kind as FrameKind};
use crate::engine::store::{Applied, Manifest, Section, SectionKind};
use rscaler_codec::encode_plain;
use rscaler_command::{Command, EndingResult, Progress, Proposal, Reply, StartStep, What};
use rscaler_model::secrets::Keyring;
use rscaler_model::secrets::join_token::JoinToken;
use rscaler_model::*;
use rscaler_series::fuzz as series;
use rscaler_state::fuzz::settled;
use rscaler_state::testing::{Driver, name};

/// A seed: target, file name, bytes.
type Seed = (&'static str, String, Vec<u8>);

/// Joins parts in the format that [`rscaler_codec::fuzz::parts`] splits.
pub(crate) fn joined(parts: impl IntoIterator<Item = Vec<u8>>) -> Vec<u8> {
    let with_length = |part: Vec<u8>| [&u16::try_from(part.len()).unwrap().to_le_bytes()[..], &part].concat();
    parts.into_iter().flat_map(with_length).collect()
}

/// A row with its key, in the format that the targets for rows take.
fn row(key: &[u8], value: &[u8]) -> Vec<u8> {
    [&[u8::try_from(key.len()).unwrap()], key, value].concat()
}

/// A state with a typical history: samples, a trigger that fires, a run with output, a removed peer. Also returns how many
/// log entries were made before that.
fn lived() -> (Driver, usize) {
    let mut driver = settled();
    let from = driver.log.len();
    driver.push(&[("web01", 1, 5.0), ("web02", 1, 1.0)]);
    driver.pass(2000);
    let on = Scope { cluster: Some(name("web")), node: None };
    let step = StartStep {
        what: What::Named(name("tidy")),
        target: Target::Cluster,
        on_failure: OnFailure::Stop,
        with: Default::default(),
    };
    driver.start(on, vec![step]);
    let open: Vec<u64> = driver.state.open_tasks().map(|task| task.id.0).collect();
    for task in open {
        driver.report(task, Progress::Started);
        let chunks = vec![OutputChunk { attempt: 1, stream: Stream::Stdout, bytes: (*b"hello\n").into() }];
        driver.report(task, Progress::Output { chunks, missed_bytes: 3 });
        driver.report(task, rscaler_state::testing::finished(EndingResult::Succeeded));
    }
    let path = driver.state.host_path(&name("web01")).unwrap();
    driver
        .apply(Command::RecordHostKey { node: name("web01"), path, key: "ssh-ed25519 AAAA".to_string() })
        .unwrap();
    driver.push(&[("web01", 11, 1.0)]);
    driver.pass(2000);
    driver.apply(Command::RemovePeer(PeerId(2))).unwrap();
    (driver, from)
}

fn of_state(seeds: &mut Vec<Seed>) {
    let (mut driver, from) = lived();
    let log: Vec<Proposal> = driver.log.split_off(from);
    for (at, proposal) in log.iter().enumerate().take(16) {
        seeds.push(("proposals", format!("entry-{at}"), encode_plain(proposal)));
    }
    let rejected = driver.apply(Command::CancelRun(RunId(77)));
    for (file, outcome) in [("refused", rejected), ("done", Ok(Reply::Done))] {
        seeds.push(("proposals", file.to_string(), encode_plain(&outcome)));
    }
    let mut entries: Vec<Vec<u8>> = log.iter().map(encode_plain).collect();
    entries.insert(3, Vec::new());
    entries.insert(6, vec![0]);
    seeds.push(("apply", "lived".to_string(), joined(entries)));

    let rows = driver.state.drain().rows;
    let mut all = Vec::new();
    let mut samples = Vec::new();
    for change in rows {
        let Some(value) = change.value.map(|make| make()) else { continue };
        // The targets add the envelope of rows of samples themselves: version and checksum.
        let of_series = b"dhi".contains(&change.key[0]);
        let row = row(&change.key, if of_series { &value[5..] } else { &value });
        if of_series {
            samples.push(row.clone());
        }
        all.push(row);
    }
    seeds.push(("series_rows", "three".to_string(), joined(samples)));
    for (at, row) in all.iter().enumerate().take(8) {
        seeds.push(("checkpoint_rows", format!("row-{at}"), row.clone()));
    }
    seeds.push(("state_rows", "lived".to_string(), joined(all)));
}

fn of_files(seeds: &mut Vec<Seed>) {
    let control_plane = ControlPlaneId(7);
    let manifest = Manifest {
        applied: Applied::default(),
        feature_level: 1,
        parts: 3,
        blocks: 1,
        sections: vec![
            Section { kind: SectionKind::Rows, len: 60, crc: 1 },
            Section { kind: SectionKind::Blocks, len: 43, crc: 2 },
        ],
    };
    seeds.push(("snapshots", "manifest".to_string(), encode_plain(&manifest)));
    let part = [&[0, 2, 0, 0, 0, 1, 0, 0, 0, 3][..], b"Ok", b"abc"].concat();
    seeds.push(("snapshots", "rows".to_string(), [part.clone(), part].concat()));
    seeds.push((
        "segments",
        "one-block".to_string(),
        [&[0, 0, 0, 9, 1, 0, 2, 4, 6, 8, 10, 18][..], &[7; 8], &[1, 12]].concat(),
    ));
    seeds.push(("snapshots", "blocks".to_string(), vec![0; 43]));
    let pieces = [
        Piece::Header { control_plane, manifest: manifest.encode().unwrap() },
        Piece::Section { offset: 0, bytes: b"rows".to_vec() },
        Piece::Block { key: [0; 11], bytes: b"block".to_vec() },
        Piece::End { pieces: 3 },
    ];
    seeds.push(("backups", "whole".to_string(), joined(pieces.iter().map(encode_plain))));
    let identity = Identity { control_plane, peer: PeerId(3), name: "p3".to_string(), origin: Origin::Join };
    seeds.push(("own_files", "identity".to_string(), encode_plain(&identity)));
    let neighbour =
        Neighbour { peer: PeerId(1), addr: "10.0.0.1:7401".to_string(), key: Fingerprint([5; 32]) };
    let neighbours = vec![neighbour];
    seeds.push(("own_files", "neighbours".to_string(), encode_plain(&neighbours)));
    let keyring = Keyring::generate().unwrap().encode().unwrap();
    seeds.push(("own_files", "keyring".to_string(), keyring[rscaler_codec::HEADER_BYTES..].to_vec()));
    let pem = "-----BEGIN PRIVATE KEY-----\nAAECAw==\n-----END PRIVATE KEY-----\n";
    seeds.push(("own_files", "pem".to_string(), pem.into()));

    let name = certificate::subject(control_plane, PeerId(12));
    let peer = certificate::self_signed(&certificate::generate_key().unwrap(), name).unwrap();
    let token = JoinToken::of([7; 32]).to_string();
    for (file, bytes) in [("peer", peer), ("join-token", token.into())] {
        seeds.push(("certificates", file.to_string(), bytes));
    }
}

fn of_wire(seeds: &mut Vec<Seed>) {
    let mut stream = Vec::new();
    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
    for (req, kind) in [FrameKind::Hello, FrameKind::Append, FrameKind::Rows].into_iter().enumerate() {
        let frame = Frame::request(req as u64, kind, 0, vec![0xaa; 20]);
        runtime.block_on(frame::write(&mut stream, &frame)).unwrap();
    }
    seeds.push(("frames", "three".to_string(), stream));
    for (at, bytes) in consensus::seeds().into_iter().enumerate() {
        seeds.push(("messages", format!("message-{at}"), bytes));
    }
    let records = [
        [&[0u8, 0, 0, 4][..], &[1, 1, b'a', b'b']].concat(),
        [3u64.to_be_bytes(), 9u64.to_be_bytes()].concat(),
        [3u64.to_be_bytes(), 2u64.to_be_bytes(), 1u64.to_be_bytes()].concat(),
    ];
    for (file, bytes) in ["entry", "position", "vote"].iter().zip(records) {
        seeds.push(("log_records", file.to_string(), bytes));
    }
}

/// All seeds.
pub(crate) fn all() -> Vec<Seed> {
    let mut seeds = Vec::new();
    of_state(&mut seeds);
    of_files(&mut seeds);
    of_wire(&mut seeds);
    for (at, bytes) in series::seeds().into_iter().enumerate() {
        seeds.push(("blocks", format!("block-{at}"), bytes));
    }
    seeds
}
