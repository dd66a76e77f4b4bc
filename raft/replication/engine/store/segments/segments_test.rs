#![allow(clippy::unwrap_used)]
use std::path::Path;

use proptest::prelude::*;

use super::*;
use crate::engine::store::volume::System;

type Content = BTreeMap<BlockKey, Arc<[u8]>>;

fn open(dir: &Path) -> Result<Segments, Error> {
    Segments::open(&(Arc::new(System) as Arc<dyn Volume>), dir.to_path_buf())
}

fn block(tier: u8, series: u8, bytes: usize) -> NewBlock {
    let key = BlockKey([tier, 0, 0, 0, series, 1, 2, 3, 4, 5, 6]);
    let info = BlockInfo { key, end: -5, count: 720, sealed_at: u64::MAX, digest: 7, bytes: 0, crc: 0 };
    NewBlock { info, bytes: vec![bytes as u8 ^ series; bytes].into() }
}

fn content(segments: &Segments) -> Result<Content, Error> {
    let catalog = segments.catalog();
    catalog.infos().map(|info| Ok((info.key, catalog.get(&info.key)?.unwrap()))).collect()
}

fn bytes_in(dir: &Path) -> u64 {
    crate::engine::store::files::bytes_in(dir, ".segment").unwrap()
}

#[derive(Clone, Debug)]
enum Step {
    Put(u8, u8, usize),
    Remove(u8, u8),
    Sync,
    Compact,
    /// What was written after the last sync is cut to this many bytes, and garbled.
    Crash(usize),
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        8 => (0..2_u8, 0..8_u8, 1..NewBlock::BYTES_MAX).prop_map(|(tier, series, bytes)| Step::Put(tier, series, bytes)),
        3 => (0..2_u8, 0..8_u8).prop_map(|(tier, series)| Step::Remove(tier, series)),
        2 => Just(Step::Sync),
        1 => Just(Step::Compact),
        1 => (0..100_usize).prop_map(Step::Crash),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, ..ProptestConfig::default() })]

    #[test]
    fn after_a_crash_the_blocks_are_those_of_the_last_sync(steps in prop::collection::vec(step(), 1..60)) {
        let dir = tempfile::tempdir().unwrap();
        let mut segments = open(dir.path()).unwrap();
        let mut known = Content::new();
        let mut durable = Content::new();
        for step in steps.into_iter().chain([Step::Crash(0)]) {
            match step {
                Step::Put(tier, series, bytes) => {
                    let block = block(tier, series, bytes);
                    segments.put(std::slice::from_ref(&block)).unwrap();
                    known.insert(block.info.key, block.bytes);
                }
                Step::Remove(tier, series) => {
                    let key = block(tier, series, 1).info.key;
                    segments.remove(&key);
                    known.remove(&key);
                }
                Step::Sync | Step::Compact => {
                    segments.sync().unwrap();
                    segments.compact(|_| if matches!(step, Step::Compact) { 0 } else { u64::MAX }, || ()).unwrap();
                    durable = known.clone();
                }
                Step::Crash(torn) => {
                    for (number, length) in &segments.durable.lengths {
                        let path = dir.path().join(file_name(*number));
                        let kept = &std::fs::read(&path).unwrap()[..*length as usize];
                        std::fs::write(path, [kept, &vec![0x5a; torn]].concat()).unwrap();
                    }
                    segments = open(dir.path()).unwrap();
                    known = durable.clone();
                }
            }
            prop_assert_eq!(&content(&segments).unwrap(), &known);
        }
    }
}

#[test]
fn every_flipped_bit_and_every_cut_is_noticed() {
    let dir = tempfile::tempdir().unwrap();
    let mut segments = open(dir.path()).unwrap();
    for series in 0..3 {
        segments.put(&[block(0, series, 9), block(0, series + 10, 5)]).unwrap();
        segments.sync().unwrap();
    }
    for path in [dir.path().join(file_name(1)), dir.path().join(LIST)] {
        let whole = std::fs::read(&path).unwrap();
        let flipped = (0..whole.len() * 8).map(|bit| {
            let mut bytes = whole.clone();
            bytes[bit / 8] ^= 1 << (bit % 8);
            bytes
        });
        for damaged in flipped.chain((0..whole.len()).map(|length| whole[..length].to_vec())) {
            std::fs::write(&path, &damaged).unwrap();
            let read = open(dir.path()).and_then(|segments| content(&segments));
            assert!(matches!(read, Err(Error::Corrupt { .. } | Error::Codec(_))), "{damaged:?}");
        }
        std::fs::write(path, whole).unwrap();
    }
    std::fs::remove_file(dir.path().join(file_name(1))).unwrap();
    assert!(matches!(open(dir.path()), Err(Error::Corrupt { .. })));
}

#[test]
fn merged_blocks_go_with_their_files_and_little_is_spent_on_the_index() {
    let dir = tempfile::tempdir().unwrap();
    let mut segments = open(dir.path()).unwrap();
    let small: Vec<NewBlock> =
        (0..=255).map(|series| block(0, series, 2000 + usize::from(series % 50))).collect();
    segments.put(&small).unwrap();
    segments.sync().unwrap();
    let payload: u64 = small.iter().map(|block| block.bytes.len() as u64).sum();
    assert!(bytes_in(dir.path()) - payload < 17 * 256, "{}", bytes_in(dir.path()) - payload);
    segments.put(&[block(1, 0, 1000)]).unwrap();
    small.iter().for_each(|block| segments.remove(&block.info.key));
    segments.sync().unwrap();
    assert!(bytes_in(dir.path()) < 1100);
}
