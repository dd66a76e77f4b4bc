#![allow(clippy::unwrap_used)]

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use proptest::prelude::*;

use super::*;

const TIMEOUT: Duration = Duration::from_secs(20);

fn config(dir: &Path) -> WalConfig {
    WalConfig { chunk_bytes_max: 4096, ..WalConfig::new(dir) }
}

fn open(dir: &Path, expected: Expected) -> Result<Wal, Error> {
    Wal::open(&config(dir), expected, Fatal::new())
}

fn at(term: u64, index: u64) -> LogPosition {
    LogPosition { term, index }
}

fn normal(text: impl Into<Vec<u8>>) -> Record {
    Record::Normal(text.into().into())
}

fn completion() -> (Completion, Receiver<io::Result<()>>) {
    let (sender, receiver) = channel();
    (Box::new(move |result| drop(sender.send(result))), receiver)
}

fn append(wal: &Wal, entries: Vec<(LogPosition, Record)>) {
    let (done, over) = completion();
    wal.append(entries, done).unwrap();
    over.recv_timeout(TIMEOUT).unwrap().unwrap();
}

fn append_range(wal: &Wal, term: u64, indexes: std::ops::Range<u64>) {
    append(wal, indexes.map(|index| (at(term, index), normal(format!("entry {index}")))).collect());
}

fn vote(wal: &Wal, term: u64) {
    let (done, over) = completion();
    wal.save_vote(Vote { term, peer: 1, committed: false }, done).unwrap();
    over.recv_timeout(TIMEOUT).unwrap().unwrap();
}

/// Copies the files as a crash could leave them. Copies the newest file first, since a file gets its first record only
/// after the previous file is complete.
fn copy(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).unwrap();
    for name in files::list(from).unwrap().iter().rev() {
        std::fs::copy(from.join(name), to.join(name)).unwrap();
    }
}

fn chunks(dir: &Path) -> Vec<PathBuf> {
    files::list(dir).unwrap().iter().filter(|n| n.ends_with(".wal")).map(|n| dir.join(n)).collect()
}

#[test]
fn what_was_acknowledged_is_there_after_reopening() {
    let dir = tempfile::tempdir().unwrap();
    let wal = open(dir.path(), Expected::Nothing).unwrap();
    vote(&wal, 3);
    append(&wal, vec![(at(3, 0), Record::Blank), (at(3, 1), Record::Membership(b"m"[..].into()))]);
    append_range(&wal, 3, 2..50);
    wal.save_committed(at(3, 40)).unwrap();
    append_range(&wal, 3, 50..51);
    let state = wal.state();
    drop(wal);

    let wal = open(dir.path(), Expected::Log).unwrap();
    assert_eq!(wal.state(), state);
    assert_eq!(state.vote, Some(Vote { term: 3, peer: 1, committed: false }));
    assert_eq!((state.last, state.committed), (Some(at(3, 50)), Some(at(3, 40))));
    let entries = wal.read(0, u64::MAX, usize::MAX).unwrap();
    assert_eq!(entries.len(), 51);
    assert_eq!(entries[0], (at(3, 0), Record::Blank));
    assert_eq!(entries[1], (at(3, 1), Record::Membership(b"m"[..].into())));
    assert_eq!(entries[30], (at(3, 30), normal("entry 30")));
}

#[test]
fn a_read_stops_at_its_bytes_but_gives_one_entry() {
    let dir = tempfile::tempdir().unwrap();
    let wal = open(dir.path(), Expected::Nothing).unwrap();
    append(&wal, (0..10).map(|index| (at(1, index), normal(vec![7; 1000]))).collect());
    assert_eq!(wal.read(2, 9, 1).unwrap().len(), 1);
    assert_eq!(wal.read(2, 9, 3500).unwrap().len(), 3);
    assert_eq!(wal.read(2, 9, usize::MAX).unwrap().len(), 7);
    assert!(wal.read(9, 9, 1).unwrap().is_empty() && wal.read(20, 30, 1).unwrap().is_empty());
    assert!(wal.is_cached(0));
}

#[test]
fn truncated_and_purged_entries_stay_gone() {
    let dir = tempfile::tempdir().unwrap();
    let wal = open(dir.path(), Expected::Nothing).unwrap();
    append_range(&wal, 1, 0..300);
    let files_before = chunks(dir.path()).len();
    wal.truncate_from(200).unwrap();
    append_range(&wal, 2, 200..210);
    wal.purge(at(1, 150)).unwrap();
    vote(&wal, 5);
    let wait_until_deleted = || {
        let deadline = std::time::Instant::now() + TIMEOUT;
        while chunks(dir.path()).len() >= files_before {
            assert!(std::time::Instant::now() < deadline, "no file was deleted: {files_before}");
            std::thread::yield_now();
        }
    };
    wait_until_deleted();
    drop(wal);

    let wal = open(dir.path(), Expected::Log).unwrap();
    let state = wal.state();
    assert_eq!((state.purged, state.last), (Some(at(1, 150)), Some(at(2, 209))));
    let entries = wal.read(0, u64::MAX, usize::MAX).unwrap();
    assert_eq!(entries.len(), 59);
    assert_eq!(entries[0].0, at(1, 151));
    assert_eq!(entries[49].0, at(2, 200));
}

#[test]
fn purging_beyond_the_end_moves_the_log() {
    let dir = tempfile::tempdir().unwrap();
    let wal = open(dir.path(), Expected::Nothing).unwrap();
    append_range(&wal, 1, 0..5);
    wal.purge(at(4, 1000)).unwrap();
    append_range(&wal, 4, 1001..1005);
    drop(wal);
    let wal = open(dir.path(), Expected::Log).unwrap();
    assert_eq!(wal.state().last, Some(at(4, 1004)));
    assert_eq!(wal.read(0, u64::MAX, usize::MAX).unwrap().len(), 4);
}

#[test]
fn a_directory_is_open_once() {
    let dir = tempfile::tempdir().unwrap();
    let _wal = open(dir.path(), Expected::Nothing).unwrap();
    let error = open(dir.path(), Expected::Nothing).err().unwrap();
    assert!(matches!(&error, Error::Refused(text) if text.contains("in use")), "{error}");
}

#[test]
fn identity_and_log_belong_together() {
    let dir = tempfile::tempdir().unwrap();
    let empty = dir.path().join("wal");
    let error = open(&empty, Expected::Log).err().unwrap();
    assert!(matches!(&error, Error::Refused(text) if text.contains("no log")), "{error}");
    assert!(!empty.exists());

    // A peer that stopped after creating its log and before saving its identity starts again.
    drop(open(&empty, Expected::Nothing).unwrap());
    let wal = open(&empty, Expected::Nothing).unwrap();
    vote(&wal, 1);
    drop(wal);
    let error = open(&empty, Expected::Nothing).err().unwrap();
    assert!(matches!(&error, Error::Refused(text) if text.contains("no identity")), "{error}");
}

#[test]
fn a_missing_first_file_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    let wal = open(dir.path(), Expected::Nothing).unwrap();
    append_range(&wal, 1, 0..500);
    drop(wal);
    let files = chunks(dir.path());
    assert!(files.len() > 3);
    std::fs::remove_file(&files[0]).unwrap();
    let error = open(dir.path(), Expected::Log).err().unwrap();
    assert!(
        matches!(&error, Error::Corrupt { detail, .. } if detail.contains("entry 0 of 0 to 499")),
        "{error}"
    );
}

#[test]
fn a_missing_file_in_the_middle_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    let wal = open(dir.path(), Expected::Nothing).unwrap();
    append_range(&wal, 1, 0..500);
    drop(wal);
    std::fs::remove_file(&chunks(dir.path())[2]).unwrap();
    assert!(matches!(open(dir.path(), Expected::Log), Err(Error::Corrupt { .. })));
}

#[test]
fn an_emptied_file_in_the_middle_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    let wal = open(dir.path(), Expected::Nothing).unwrap();
    append_range(&wal, 1, 0..500);
    drop(wal);
    std::fs::write(&chunks(dir.path())[2], b"").unwrap();
    assert!(matches!(open(dir.path(), Expected::Log), Err(Error::Corrupt { .. })));
}

#[test]
fn a_torn_tail_is_cut_and_what_stood_before_it_stays() {
    let dir = tempfile::tempdir().unwrap();
    let wal = open(dir.path(), Expected::Nothing).unwrap();
    append_range(&wal, 1, 0..20);
    drop(wal);
    let last = chunks(dir.path()).pop().unwrap();
    let whole = std::fs::read(&last).unwrap();
    // The last record has about 60 bytes. Each cut within it loses only that record.
    for cut in 1..40 {
        std::fs::write(&last, &whole[..whole.len() - cut]).unwrap();
        let wal = open(dir.path(), Expected::Log).unwrap();
        assert_eq!(wal.state().last, Some(at(1, 18)), "cut {cut}");
        drop(wal);
        for extra in chunks(dir.path()).into_iter().filter(|path| *path != last) {
            std::fs::remove_file(extra).unwrap();
        }
    }
}

#[test]
fn sectors_that_a_power_failure_left_empty_are_cut_but_no_damage_before_them() {
    let dir = tempfile::tempdir().unwrap();
    let whole = dir.path().join("whole");
    let torn = dir.path().join("torn");
    let wal = open(&whole, Expected::Nothing).unwrap();
    append_range(&wal, 1, 0..3);
    vote(&wal, 7);
    let acknowledged = wal.state();
    append(&wal, vec![(at(7, 3), normal([b'x'; 3000]))]);
    drop(wal);
    let [file] = &chunks(&whole)[..] else { panic!("one file") };
    let bytes = std::fs::read(file).unwrap();
    let reopen = |change: &dyn Fn(&mut [u8])| {
        let _ = std::fs::remove_dir_all(&torn);
        copy(&whole, &torn);
        let mut changed = bytes.clone();
        change(&mut changed);
        std::fs::write(torn.join(file.file_name().unwrap()), changed).unwrap();
        open(&torn, Expected::Log).ok().map(|wal| wal.state())
    };
    for sector in [512, 1024, 3072] {
        assert_eq!(reopen(&|bytes| bytes[sector..].fill(0)), Some(acknowledged), "from {sector}");
    }
    assert_eq!(reopen(&|bytes| bytes[1024..1536].fill(0)), None, "what follows may have been synced");
    let also_flipped = reopen(&|bytes| {
        bytes[1024..].fill(0);
        bytes[100] ^= 1;
    });
    assert_eq!(also_flipped, None);
}

#[test]
fn the_entries_on_both_sides_of_damage_can_be_salvaged() {
    let dir = tempfile::tempdir().unwrap();
    let wal = open(dir.path(), Expected::Nothing).unwrap();
    append_range(&wal, 1, 0..120);
    wal.truncate_from(110).unwrap();
    vote(&wal, 2);
    append_range(&wal, 2, 110..115);
    drop(wal);
    let first = &chunks(dir.path())[0];
    let mut bytes = std::fs::read(first).unwrap();
    let place = bytes.windows(8).position(|text| text == b"entry 20").unwrap();
    bytes[place] ^= 1;
    std::fs::write(first, bytes).unwrap();
    assert!(open(dir.path(), Expected::Log).is_err());

    let remains = || salvage::Remains::read(dir.path()).unwrap();
    assert_eq!((remains().last(), remains().vote.term, remains().is_end_lost), (Some(at(2, 114)), 2, false));
    assert_eq!([10, 20, 21].map(|first| remains().into_entries_from(first).len()), [10, 0, 94]);
}

#[test]
fn entries_that_were_replaced_are_not_salvaged_in_place_of_their_damaged_successors() {
    let dir = tempfile::tempdir().unwrap();
    let wal = open(dir.path(), Expected::Nothing).unwrap();
    append_range(&wal, 1, 0..14);
    wal.save_committed(at(1, 9)).unwrap();
    vote(&wal, 2);
    let [file] = &chunks(dir.path())[..] else { panic!("one file") };
    let size = || std::fs::read(file).unwrap().len();
    let from = size();
    wal.truncate_from(10).unwrap();
    append_range(&wal, 2, 10..12);
    let to = size();
    append_range(&wal, 2, 12..15);
    drop(wal);
    let mut bytes = std::fs::read(file).unwrap();
    bytes[from..to].fill(0xff);
    std::fs::write(file, bytes).unwrap();
    let entries = salvage::Remains::read(dir.path()).unwrap().into_entries_from(0);
    assert_eq!(entries.last().unwrap().0, at(1, 9));
}

/// After each acknowledgement, the files on disk contain everything that was acknowledged, even if they also contain an
/// incomplete record.
#[test]
fn a_copy_made_while_writing_holds_all_that_was_acknowledged() {
    let dir = tempfile::tempdir().unwrap();
    let live = dir.path().join("live");
    let dead = dir.path().join("dead");
    let wal = Arc::new(open(&live, Expected::Nothing).unwrap());
    let acknowledged = Arc::new(AtomicU64::new(0));
    let writer = {
        let wal = Arc::clone(&wal);
        let acknowledged = Arc::clone(&acknowledged);
        std::thread::spawn(move || {
            for index in 0..2000 {
                let acknowledged = Arc::clone(&acknowledged);
                let done = Box::new(move |result: io::Result<()>| {
                    result.unwrap();
                    acknowledged.fetch_max(index + 1, Ordering::SeqCst);
                });
                wal.append([(at(1, index), normal(vec![index as u8; 200]))], done).unwrap();
            }
        })
    };
    let mut checked = 0;
    while checked < 20 && !writer.is_finished() {
        let known = acknowledged.load(Ordering::SeqCst);
        copy(&live, &dead);
        if known == 0 {
            continue;
        }
        let wal = open(&dead, Expected::Log).unwrap();
        assert!(wal.state().next_index() >= known, "{:?} after {known}", wal.state());
        assert_eq!(wal.read(0, known, usize::MAX).unwrap().len() as u64, known);
        drop(wal);
        std::fs::remove_dir_all(&dead).unwrap();
        checked += 1;
    }
    writer.join().unwrap();
    assert!(checked > 0);
}

#[test]
fn many_writers_share_syncs_and_keep_their_order() {
    let dir = tempfile::tempdir().unwrap();
    let wal = open(dir.path(), Expected::Nothing).unwrap();
    let (sender, receiver) = channel();
    for index in 0..500 {
        let sender = sender.clone();
        let done = Box::new(move |result: io::Result<()>| sender.send((index, result.is_ok())).unwrap());
        wal.append([(at(1, index), normal("x"))], done).unwrap();
    }
    for index in 0..500 {
        assert_eq!(receiver.recv_timeout(TIMEOUT).unwrap(), (index, true));
    }
    // The counter goes down just after the last writer was informed.
    let deadline = std::time::Instant::now() + TIMEOUT;
    while wal.unflushed_bytes() > 0 {
        assert!(std::time::Instant::now() < deadline, "{} bytes", wal.unflushed_bytes());
        std::thread::yield_now();
    }
    let syncs = wal.shared.log.read().raft_log.stat().flush_metrics.sync_batch_count;
    assert!(syncs < 500, "{syncs} syncs for 500 writes");
}

#[test]
fn a_failure_stops_the_log_and_fails_whoever_waits() {
    let dir = tempfile::tempdir().unwrap();
    let fatal = Fatal::new();
    let wal = Wal::open(&config(dir.path()), Expected::Nothing, fatal.clone()).unwrap();
    append_range(&wal, 1, 0..5);
    // The entry is out of order. The crate refuses it, so the state of the log is uncertain.
    let (done, over) = completion();
    assert!(wal.append([(at(1, 9), Record::Blank)], done).is_err());
    assert!(over.recv_timeout(TIMEOUT).unwrap().is_err());
    assert!(fatal.reason().unwrap().starts_with("appending to the log: "));
    let (done, over) = completion();
    assert!(wal.save_vote(Vote { term: 9, peer: 1, committed: false }, done).is_err());
    assert!(over.recv_timeout(TIMEOUT).unwrap().is_err());
    assert!(wal.read(0, 5, 1).is_err() && wal.purge(at(1, 1)).is_err());
}

/// A single flipped bit in a log is either detected when the log is opened, or affects only data that was not
/// acknowledged. It never silently removes acknowledged entries or a vote. With a plain length before the content it
/// would, since the crate takes a record that seems to end early for an incomplete last write.
#[test]
fn a_flipped_bit_never_loses_what_was_acknowledged() {
    let dir = tempfile::tempdir().unwrap();
    let whole = dir.path().join("whole");
    let bad = dir.path().join("bad");
    let wal = open(&whole, Expected::Nothing).unwrap();
    append_range(&wal, 1, 0..12);
    vote(&wal, 7);
    let state = wal.state();
    drop(wal);
    let [file] = &chunks(&whole)[..] else { panic!("one file") };
    let bytes = std::fs::read(file).unwrap();
    let mut refused = 0;
    // Every bit of the last records, and some of the others.
    for at in (0..bytes.len()).filter(|at| at % 7 == 0 || *at > bytes.len() - 160) {
        for bit in 0..8 {
            copy(&whole, &bad);
            let mut damaged = bytes.clone();
            damaged[at] ^= 1 << bit;
            std::fs::write(bad.join(file.file_name().unwrap()), &damaged).unwrap();
            match open(&bad, Expected::Log) {
                Err(_) => refused += 1,
                Ok(wal) => assert_eq!(wal.state(), state, "byte {at} bit {bit} lost something"),
            }
            std::fs::remove_dir_all(&bad).unwrap();
        }
    }
    assert!(refused > 100);
}

#[derive(Clone, Debug)]
enum Step {
    Append(u8),
    Vote,
    Truncate(prop::sample::Index),
    Purge(prop::sample::Index),
    Commit(prop::sample::Index),
    Reopen,
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        4 => (1u8..30).prop_map(Step::Append),
        1 => Just(Step::Vote),
        1 => any::<prop::sample::Index>().prop_map(Step::Truncate),
        1 => any::<prop::sample::Index>().prop_map(Step::Purge),
        1 => any::<prop::sample::Index>().prop_map(Step::Commit),
        2 => Just(Step::Reopen),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 24, ..ProptestConfig::default() })]

    #[test]
    fn the_log_is_what_was_done_to_it(steps in prop::collection::vec(step(), 1..40)) {
        let dir = tempfile::tempdir().unwrap();
        let mut wal = open(dir.path(), Expected::Nothing).unwrap();
        let mut entries: BTreeMap<u64, LogPosition> = BTreeMap::new();
        let mut known = WalState::default();
        let mut term = 1;
        for step in steps {
            // Picks an existing entry, if there is one.
            let pick = |index: &prop::sample::Index, from: u64, to: u64| (from < to).then(|| from + index.index((to - from) as usize) as u64);
            let uncommitted = known.committed.map_or(0, |c| c.index + 1).max(known.first_index());
            match step {
                Step::Append(count) => {
                    let first = known.next_index();
                    let batch: Vec<_> = (first..first + u64::from(count)).map(|index| (at(term, index), normal(vec![1; 100]))).collect();
                    entries.extend(batch.iter().map(|(position, _)| (position.index, *position)));
                    known.last = batch.last().map(|(position, _)| *position);
                    append(&wal, batch);
                }
                Step::Vote => {
                    term += 1;
                    vote(&wal, term);
                    known.vote = Some(Vote { term, peer: 1, committed: false });
                }
                Step::Truncate(index) => if let Some(from) = pick(&index, uncommitted, known.next_index()) {
                    wal.truncate_from(from).unwrap();
                    entries.split_off(&from);
                    known.last = entries.last_key_value().map(|(_, position)| *position).or(known.purged);
                    term += 1;
                    append(&wal, Vec::new());
                },
                Step::Purge(index) => if let Some(upto) = pick(&index, known.first_index(), known.next_index()) {
                    let upto = entries[&upto];
                    wal.purge(upto).unwrap();
                    entries = entries.split_off(&(upto.index + 1));
                    known.purged = Some(upto);
                    append(&wal, Vec::new());
                },
                Step::Commit(index) => if let Some(upto) = pick(&index, uncommitted, known.next_index()) {
                    wal.save_committed(entries[&upto]).unwrap();
                    known.committed = Some(entries[&upto]);
                },
                Step::Reopen => {
                    drop(wal);
                    wal = open(dir.path(), Expected::Log).unwrap();
                }
            }
            prop_assert_eq!(wal.state(), known);
            let read: Vec<_> = wal.read(0, u64::MAX, usize::MAX).unwrap().into_iter().map(|(position, _)| position).collect();
            prop_assert_eq!(read, entries.values().copied().collect::<Vec<_>>());
        }
    }
}

#[test]
fn files_behind_a_snapshot_are_limited_in_bytes() {
    let dir = tempfile::tempdir().unwrap();
    let wal = open(dir.path(), Expected::Nothing).unwrap();
    for index in 0..100 {
        append(&wal, vec![(at(1, index), normal(vec![7; 1000]))]);
    }
    // Files have 4 KiB. Entries that are not in the snapshot are needed, no matter how large they are.
    assert_eq!(wal.surplus(80, 100 << 10), None);
    let surplus = wal.surplus(80, 16 << 10).unwrap();
    assert!((55..70).contains(&surplus), "{surplus}");
    wal.purge(at(1, surplus)).unwrap();
    assert_eq!(wal.surplus(80, 16 << 10), None);
    assert!(wal.surplus(100, 16 << 10).is_some());
}
