#![allow(clippy::unwrap_used)]

use std::path::Path;

use proptest::prelude::*;

use super::*;
use crate::engine::store::files;
use crate::engine::store::parts::PART_BYTES_MAX;
use crate::engine::store::volume::{System, Volume};
use rscaler_model::LogPosition;
use rscaler_series::HEAD_PREFIX;

fn open(dir: &Path) -> Rows {
    let volume: Arc<dyn Volume> = Arc::new(System);
    let layers = Layers::open(&volume, dir.join("layers")).unwrap();
    Rows::open(&volume.database(&dir.join("state"), 1 << 20).unwrap(), layers).unwrap()
}

fn change(key: &[u8], value: Option<Vec<u8>>) -> RowChange {
    RowChange { key: key.to_vec(), value: value.map(|value| Box::new(move || value) as Box<_>) }
}

fn row(key: &str, value: &str) -> Row {
    (key.into(), value.into())
}

fn applied(index: u64) -> Applied {
    Applied { position: Some(LogPosition { term: 1, index }), ..Applied::default() }
}

fn write(rows: &mut Rows, index: u64, changed: &[Row]) {
    let changes = changed.iter().map(|(key, value)| change(key, Some(value.clone()))).collect();
    rows.write(changes, applied(index), 0, || {}).unwrap();
}

fn content(rows: &mut Rows) -> Vec<Row> {
    rows.recover().unwrap();
    let mut all: Vec<Row> = rows.iter().unwrap().map(Result::unwrap).collect();
    all.sort();
    all
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 24, ..ProptestConfig::default() })]

    #[test]
    fn rows_are_what_was_written_whatever_their_size_and_place(
        steps in prop::collection::vec(
            (
                prop::collection::vec((0usize..12, prop::option::of(prop_oneof![0usize..100, 40_000usize..200_000])), 0..10),
                prop::bool::weighted(0.2),
            ),
            1..8,
        ),
    ) {
        let dir = tempfile::tempdir().unwrap();
        let mut known = BTreeMap::new();
        for (index, (step, merges)) in (0u64..).zip(steps) {
            let mut rows = open(dir.path());
            prop_assert_eq!(content(&mut rows), Vec::from_iter(known.clone()));
            prop_assert_eq!(rows.applied().next_index(), index);
            let changes = step.iter().map(|(key, len)| {
                // Keys that are prefixes of one another, which must not confuse their parts.
                let key = vec![[0, HEAD_PREFIX, b'C'][key % 3]; key / 3];
                let value = len.map(|len| vec![len as u8; len]);
                match value.clone() {
                    Some(value) => known.insert(key.clone(), value),
                    None => known.remove(&key),
                };
                change(&key, value)
            });
            rows.write(changes.collect(), applied(index), index, || {}).unwrap();
            if merges {
                rows.merge_layers_if_due(Garbage::No, 0, || {}).unwrap();
            }
            prop_assert_eq!(rows.puts(), index);
            prop_assert_eq!(content(&mut rows), Vec::from_iter(known.clone()));
        }
    }
}

#[test]
fn layers_are_merged_for_their_garbage_and_not_for_growing() {
    let dir = tempfile::tempdir().unwrap();
    let mut rows = open(dir.path());
    let long = "7".repeat(1000);
    let mut files_after = |index, key: &str, value: Option<&str>| {
        rows.write(vec![change(key.as_bytes(), value.map(Vec::from))], applied(index), 0, || {}).unwrap();
        rows.merge_layers_if_due(Garbage::Little, 100, || {}).unwrap();
        files::list(&dir.path().join("layers")).unwrap().len()
    };
    assert_eq!([1, 2, 3].map(|at| files_after(at, &format!("h{at}"), Some(&long))), [1, 2, 3]);
    assert_eq!([1, 2].map(|at| files_after(at + 3, &format!("h{at}"), None)), [4, 1]);
}

#[test]
fn a_busy_peer_reads_growing_layers_only_when_they_have_doubled() {
    let dir = tempfile::tempdir().unwrap();
    let mut rows = open(dir.path());
    let is_read_after = |index: &u64| {
        write(&mut rows, *index, &[row(&format!("h{index}"), "new")]);
        let is_read = std::cell::Cell::new(false);
        rows.merge_layers_if_due(Garbage::Much, 0, || is_read.set(true)).unwrap();
        is_read.get()
    };
    assert_eq!((1..=9).filter(is_read_after).collect::<Vec<_>>(), [2, 4, 8]);
}

#[test]
fn small_layers_do_not_pile_up() {
    let dir = tempfile::tempdir().unwrap();
    let mut rows = open(dir.path());
    for index in 0..=LAYERS_MAX as u64 {
        assert_eq!(rows.record.generation.layers.len() as u64, index);
        write(&mut rows, index, &[row("h", &index.to_string())]);
        rows.merge_layers_if_due(Garbage::Much, 1 << 20, || {}).unwrap();
    }
    assert_eq!((rows.record.generation.layers.len(), content(&mut rows)), (1, vec![row("h", "32")]));
}

#[test]
fn a_generation_that_was_not_switched_to_does_not_count_and_goes() {
    let dir = tempfile::tempdir().unwrap();
    let generation = |rows: &mut Rows, new: &[Row]| {
        let mut next = rows.begin_generation();
        new.iter().for_each(|row| next.add(row.clone()).unwrap());
        next.finish().unwrap()
    };
    let old = [row("a", "old"), row("h1", "old")];
    let new = [row("b", "new"), row("h2", "new")];
    let mut rows = open(dir.path());
    write(&mut rows, 4, &old);
    generation(&mut rows, &[row("a", "lost"), row("c", "lost"), row("h3", "lost")]);
    drop(rows);

    let mut rows = open(dir.path());
    assert_eq!(content(&mut rows), old);
    assert_eq!(files::list(&dir.path().join("layers")).unwrap(), ["00000001.layer"]);
    // The number of the discarded generation is not used again, so that its rows can't be mixed in.
    let next = generation(&mut rows, &new);
    rows.switch(next, applied(9), 3).unwrap();
    assert_eq!(files::list(&dir.path().join("layers")).unwrap(), ["00000002.layer"]);
    drop(rows);

    let mut rows = open(dir.path());
    assert_eq!((rows.applied(), rows.puts()), (&applied(9), 3));
    let before = rows.tree.keys().len();
    while rows.has_stale() {
        rows.sweep(1).unwrap();
    }
    assert_eq!((before, rows.tree.keys().len()), (6, 3));
    assert_eq!(content(&mut rows), new);
}

#[test]
fn measurements_that_an_older_version_has_left_in_sled_are_moved() {
    let dir = tempfile::tempdir().unwrap();
    let old = [row("Cnode", "check"), row("a", "object"), row("h1", "head")];
    let rows = open(dir.path());
    let mut writer = rows.writer(1, &[]);
    old.iter().for_each(|row| writer.add_to_sled(row.clone()).unwrap());
    let record =
        rscaler_codec::encode(FormatKind::Checkpoint, SCHEMA_WITHOUT_LAYERS, &(1u32, 3u64, applied(4)))
            .unwrap();
    writer.batch.insert(RECORD_KEY, record);
    writer.finish().unwrap();
    drop(rows);

    let mut rows = open(dir.path());
    assert_eq!((content(&mut rows), rows.applied()), (old.to_vec(), &applied(4)));
    rows.write(vec![change(b"h1", None)], applied(5), 0, || {}).unwrap();
    drop(rows);
    assert_eq!(content(&mut open(dir.path())), old[..2]);
}

#[test]
fn damage_in_sled_is_found() {
    let dir = tempfile::tempdir().unwrap();
    let mut rows = open(dir.path());
    write(&mut rows, 1, &[row("a", &"7".repeat(2 * PART_BYTES_MAX + 1)), row("b", "x")]);
    let middle = stored_key(1, b"a", 1);
    let whole = rows.tree.get(&middle).unwrap().unwrap();

    let mut flipped = whole.to_vec();
    flipped[1000] ^= 1;
    rows.tree.put(&middle, flipped);
    assert!(matches!(rows.recover(), Err(Error::Corrupt { .. })));

    rows.tree.delete(&middle);
    assert!(matches!(rows.recover(), Err(Error::Corrupt { .. })));

    rows.tree.put(&middle, whole);
    rows.recover().unwrap();
    rows.tree.delete(&stored_key(1, b"b", 0));
    let for_a_snapshot = rows.iter().unwrap().last().unwrap();
    assert!(matches!(for_a_snapshot, Err(Error::Corrupt { detail, .. }) if detail.contains("3 parts")));
}

#[test]
fn every_flip_and_cut_in_a_layer_is_found_and_never_merged() {
    let dir = tempfile::tempdir().unwrap();
    let mut rows = open(dir.path());
    write(&mut rows, 1, &[row("h1", "old"), row("h2", "kept")]);
    write(&mut rows, 2, &[row("h1", "new")]);
    let path = dir.path().join("layers/00000001.layer");
    let whole = std::fs::read(&path).unwrap();
    let flipped = (0..whole.len() * 8).map(|bit| {
        let mut bytes = whole.clone();
        bytes[bit / 8] ^= 1 << (bit % 8);
        bytes
    });
    for bytes in flipped.chain((0..whole.len()).map(|len| whole[..len].to_vec())) {
        std::fs::write(&path, &bytes).unwrap();
        assert!(matches!(rows.recover(), Err(Error::Corrupt { .. })), "{bytes:?}");
        assert!(
            matches!(rows.merge_layers_if_due(Garbage::No, 0, || {}), Err(Error::Corrupt { .. })),
            "{bytes:?}"
        );
    }
    std::fs::remove_file(&path).unwrap();
    assert!(matches!(rows.recover(), Err(Error::Corrupt { .. })));
}
