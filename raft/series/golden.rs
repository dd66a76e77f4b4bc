//! Golden bytes of blocks with each codec, and of rows with heads, for `rscaler_replication::testing::golden`.
#![allow(clippy::unwrap_used)]

use super::block::{Codec, open};
use super::encoding::columns::{Samples, decode_rollups, decode_samples, decode_with_edges, encode_rollups};
use super::encoding::edges::encode_edges;
use super::{At, Block, BlockId, BlockMeta, Resolution, SeriesId, SeriesKey, SeriesStore};
use rscaler_codec::golden::{Entry, raw};

const START: i64 = 1_700_000_000_000;

/// The block's bytes and a checksum of its decoded contents. A later version may encode blocks in another way, but must
/// decode these to the same contents.
fn content(id: BlockId, bytes: &[u8]) -> Result<Vec<u8>, String> {
    let opened = open(id, bytes).map_err(|error| error.to_string())?;
    let mut samples = Samples::default();
    let mut rollups = Vec::new();
    match id.resolution {
        Resolution::Raw => decode_samples(&opened, &mut Vec::new(), &mut samples),
        _ => decode_rollups(&opened, &mut rollups),
    }
    .map_err(|bad| bad.0.to_string())?;
    let crc = crc32fast::hash(format!("{samples:?}{rollups:?}").as_bytes());
    Ok([bytes, &crc.to_be_bytes()].concat())
}

/// Blocks, each followed by a CRC of its decoded contents.
fn blocks() -> Vec<Entry> {
    let mut all = Vec::new();
    for (at, seed) in super::fuzz::seeds().into_iter().enumerate() {
        let (key, value) = seed.split_at(BlockId::KEY_BYTES);
        let id = BlockId::from_key(key).unwrap();
        let bytes = Block::fuzz_seal(&id, value[0], &value[1..]);
        let again = move |bytes: &[u8]| content(id, bytes.split_at(bytes.len() - 4).0);
        all.push(raw(format!("block-{at}"), content(id, &bytes).unwrap(), again));
    }
    all
}

/// A block of rollups with edges of every form, followed by a CRC of its decoded contents.
fn edges() -> Entry {
    let times =
        [0, 100_000, 200_000, 300_000, 400_000, 500_000, 550_000, 600_000].map(|time| START + 100_000 + time);
    let values = [1.0, 2.5, 4.0, 3.0, 9.0, 0.5, 2.0, rscaler_labels::STALE];
    let rollups = super::rollup::of_samples(&times, &values, 300_000);
    let mut payload = encode_rollups(times[0], 300_000, &rollups);
    encode_edges(
        300_000,
        &rollups,
        &super::rollup::edges::of_samples(&times, &values, 300_000),
        &mut payload,
    );
    let id = BlockId { resolution: Resolution::FiveMinutes, tier: 0, series: SeriesId(3), start: times[0] };
    let meta = BlockMeta { id, end: times[7], count: 3, sealed_at: 9, digest: 0, bytes: 0 };
    let content = move |bytes: &[u8]| {
        let decoded = decode_with_edges(&open(id, bytes).map_err(|error| error.to_string())?);
        let crc = crc32fast::hash(format!("{:?}", decoded.map_err(|bad| bad.0)?).as_bytes());
        Ok::<_, String>([bytes, &crc.to_be_bytes()].concat())
    };
    let block = Block::assemble(meta, Codec::RollupsWithEdges, &payload).unwrap();
    raw("block-with-edges", content(&block.bytes).unwrap(), move |bytes| content(&bytes[..bytes.len() - 4]))
}

/// Rows of a store with a head and a refused sample. Each starts with the length of its key.
fn rows() -> Vec<Entry> {
    let mut store = SeriesStore::new();
    let key = SeriesKey {
        counter: "load1".into(),
        node: "web01".into(),
        target_labels: Some("app".into()),
        own_labels: Some("0".into()),
    };
    for index in 0..100 {
        let at = At { index: index as u64 + 1, now_ms: START + index * 1000 };
        let id = store.intern(at, key.parts()).unwrap();
        store.push(at, id, START + index * 1000, index as f64 / 4.0).unwrap();
    }
    let at = At { index: 101, now_ms: START + 100_000 };
    let id = store.intern(at, key.parts()).unwrap();
    assert!(store.push(at, id, START, 1.0).is_err());
    let digest = store.digest();
    let all: Vec<(Vec<u8>, Vec<u8>)> =
        store.drain().rows.into_iter().map(|row| (row.key, row.value.unwrap()())).collect();
    assert_eq!(SeriesStore::load(all.clone(), [], 101).unwrap().digest(), digest);
    let entry = |(key, value): (Vec<u8>, Vec<u8>)| {
        let name = format!("series-row-{}", char::from(key[0]));
        raw(name, [&[key.len() as u8], &key[..], &value].concat(), |bytes| Ok(bytes.to_vec()))
    };
    all.into_iter().map(entry).collect()
}

pub(crate) fn family() -> Vec<Entry> {
    blocks().into_iter().chain(rows()).chain([edges()]).collect()
}

#[test]
fn blocks_and_rows_of_series_are_what_they_were() {
    rscaler_codec::golden::check("series", family());
}
