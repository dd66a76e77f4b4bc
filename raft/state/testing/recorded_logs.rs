//! Logs that a release has applied must give the same hashes today. Otherwise its peers and ours would disagree in an upgrade.
//!
//! `scripts/record-logs` copies this file into the release's sources, and saves the log of each of its tests. So this file may
//! use only items that the release has. The hashes leave out the sentences of refusals, which may be reworded.

use std::path::{Path, PathBuf};

use rscaler_codec::{decode_plain, encode_plain, fingerprint};
use rscaler_command::{Command, Outcome, Proposal, Rejection, Reply};
use rscaler_model::Actor;
use rscaler_model::level::{FEATURE_LEVEL, FIRST};
use serde::{Deserialize, Serialize};

use crate::requests::CachedOutcome;
use crate::storage::prefix;
use crate::{State, StateDigest, Undigested};

/// Names the directory to which tests save their logs.
const DIRECTORY_VARIABLE: &str = "RECORD_LOGS";
/// Longer logs are truncated, because their tests only repeat commands to reach some limit.
const ENTRIES_MAX: usize = 20_000;
const BYTES_MAX: usize = 2 << 20;
/// Property tests make hundreds of logs.
const LOGS_PER_TEST_MAX: usize = 6;
const ENTRIES_PER_DIGEST: usize = 16;
/// Each recorded hash covers the outcomes and digests of so many entries.
const ENTRIES_PER_HASH: usize = 256;

#[derive(Serialize, Deserialize)]
struct RecordedLog {
    test: String,
    entries: Vec<Proposal>,
    replays: Vec<Replay>,
}

#[derive(Serialize, Deserialize)]
struct Replay {
    levels: Levels,
    hashes: Vec<[u8; 6]>,
}

/// The feature levels at which a log is applied. A command of a higher level still raises the level.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
enum Levels {
    AsWritten,
    Fixed(u16),
    /// The first half of the log runs one level lower.
    UpgradeTo(u16),
}

impl Levels {
    fn at(self, position: usize, length: usize) -> Option<u16> {
        match self {
            Levels::AsWritten => None,
            Levels::UpgradeTo(level) if position < length / 2 => Some(level - 1),
            Levels::UpgradeTo(level) | Levels::Fixed(level) => Some(level),
        }
    }
}

fn replay(entries: &[Proposal], levels: Levels) -> Vec<[u8; 6]> {
    let mut state = State::new();
    let mut digest = StateDigest::default();
    let mut observed = Vec::new();
    let mut hashes = Vec::new();
    for (position, entry) in entries.iter().enumerate() {
        let index = position + 1;
        let forced_level = levels.at(position, entries.len());
        if let Some(level) = forced_level.filter(|level| *level > state.level_in_log()) {
            // This entry gets no index of its own, because later entries name versions by their index.
            let command = Command::UseLevel(level);
            state
                .apply(index as u64, &Proposal { request: None, origin: Actor::System.into(), command })
                .unwrap();
        }
        if forced_level.is_none() || !matches!(entry.command, Command::UseLevel(_)) {
            observed.extend(encode_plain(&without_sentences(state.apply(index as u64, entry))));
        }
        let is_last = index == entries.len();
        if is_last || index.is_multiple_of(ENTRIES_PER_DIGEST) {
            digest.absorb(changes_without_sentences(&mut state));
            // The first byte is the version of the digest's format.
            observed.extend(&digest.finish()[1..]);
        }
        if is_last || index.is_multiple_of(ENTRIES_PER_HASH) {
            hashes.push(*fingerprint(&std::mem::take(&mut observed)).first_chunk().unwrap());
        }
    }
    hashes
}

fn without_sentences(mut outcome: Outcome) -> Outcome {
    let clear = |refusal: &mut Rejection| {
        refusal.message.clear();
        refusal.fields.iter_mut().for_each(|field| field.detail.clear());
    };
    match &mut outcome {
        Err(refusal) => clear(refusal),
        Ok(Reply::Files(results)) => {
            results.iter_mut().filter_map(|result| result.as_mut().err()).for_each(clear)
        }
        Ok(_) => {}
    }
    outcome
}

/// The digests of releases up to 0.5.0 don't leave the sentences out by themselves.
fn changes_without_sentences(state: &mut State) -> Undigested {
    let mut changes = state.undigested().unwrap();
    for row in changes.rows.iter_mut().filter(|row| row.key[0] == prefix::REQUESTS) {
        let Some(encode) = row.value.take() else { continue };
        let mut remembered: CachedOutcome = decode_plain(&encode()).unwrap();
        remembered.outcome = without_sentences(remembered.outcome);
        row.value = Some(Box::new(move || encode_plain(&remembered)));
    }
    changes
}

/// Saves the log of the running test with its hashes, if a recording is being made.
pub(super) fn save(log: &[Proposal]) {
    let Some(directory) = std::env::var_os(DIRECTORY_VARIABLE).map(PathBuf::from) else { return };
    let test = std::thread::current().name().unwrap_or("thread").to_string();
    let mut paths = (0..LOGS_PER_TEST_MAX).map(|number| directory.join(format!("{test}.{number}")));
    let Some(path) = paths.find(|path| !path.exists()) else { return };
    let entries = beginning(log);
    let mut replays: Vec<Replay> = Vec::new();
    for levels in [
        Levels::Fixed(FEATURE_LEVEL),
        Levels::UpgradeTo(FEATURE_LEVEL),
        Levels::AsWritten,
        Levels::Fixed(FEATURE_LEVEL - 1),
        Levels::Fixed(FIRST),
    ] {
        let hashes = replay(&entries, levels);
        if replays.iter().all(|other| other.hashes != hashes) {
            replays.push(Replay { levels, hashes });
        }
    }
    let bytes = encode_plain(&RecordedLog { test, entries, replays });
    let length = u32::try_from(bytes.len()).unwrap().to_be_bytes();
    std::fs::write(path, [&length[..], &bytes].concat()).unwrap();
}

/// The entries up to the limits, or up to one that a test has made unreadable on purpose.
fn beginning(log: &[Proposal]) -> Vec<Proposal> {
    let mut entries = Vec::new();
    let mut size = 0;
    for entry in log.iter().take(ENTRIES_MAX) {
        let bytes = encode_plain(entry);
        size += bytes.len();
        match decode_plain::<Proposal>(&bytes) {
            Ok(entry) if size <= BYTES_MAX && entry.command.level() <= FEATURE_LEVEL => entries.push(entry),
            _ => break,
        }
    }
    entries
}

fn read(path: &Path) -> Vec<RecordedLog> {
    let bytes = zstd::decode_all(std::fs::File::open(path).unwrap()).unwrap();
    let mut rest = &bytes[..];
    let mut logs = Vec::new();
    while let Some((length, tail)) = rest.split_first_chunk() {
        let (log, tail) = tail.split_at(u32::from_be_bytes(*length) as usize);
        logs.push(decode_plain(log).unwrap());
        rest = tail;
    }
    logs
}

#[test]
#[ignore = "slow"]
fn the_logs_of_releases_replay_to_the_same_hashes() {
    let releases = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/fixtures/releases");
    let files = std::fs::read_dir(releases).unwrap().map(|release| release.unwrap().path().join("logs.zst"));
    let mut applied = 0;
    let mut differences = Vec::new();
    for log in files.filter(|file| file.exists()).flat_map(|file| read(&file)) {
        for Replay { levels, hashes } in &log.replays {
            applied += log.entries.len();
            let today = replay(&log.entries, *levels);
            if let Some(block) = today.iter().zip(hashes).position(|(today, recorded)| today != recorded) {
                let first = block * ENTRIES_PER_HASH + 1;
                let last = log.entries.len().min(first + ENTRIES_PER_HASH - 1);
                differences.push(format!("{}, {levels:?}: entries {first} to {last}", log.test));
            }
        }
    }
    println!("{applied} entries were applied");
    assert!(applied > 100_000, "the recorded logs are missing");
    assert!(differences.is_empty(), "a state or an outcome differs:\n{}", differences.join("\n"));
}
