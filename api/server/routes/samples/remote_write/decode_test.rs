#![allow(clippy::unwrap_used)]

use proptest::prelude::*;

use prost::encoding;

use super::decode::DecodedRequest;
use super::wire::*;
use rscaler_types::Problem;

fn decode(body: &[u8]) -> Result<DecodedRequest, Problem> {
    super::decode::decode(&decompress(body)?)
}

fn compressed(plain: &[u8]) -> Vec<u8> {
    snap::raw::Encoder::new().compress_vec(plain).unwrap()
}

fn field(number: u32, bytes: &[u8]) -> Vec<u8> {
    let mut out = Vec::new();
    encoding::bytes::encode(number, &bytes.to_vec(), &mut out);
    out
}

#[test]
fn a_small_body_cannot_become_a_large_one() {
    for plain in [
        vec![0; BODY_BYTES_MAX + 1],
        field(SERIES_FIELD, &[]).repeat(SAMPLES_MAX + 1),
        field(SERIES_FIELD, &field(SAMPLE_FIELD, &[]).repeat(SAMPLES_MAX + 1)),
        field(SERIES_FIELD, &field(LABEL_FIELD, &[]).repeat(LABELS_MAX + 1)),
    ] {
        assert_eq!(decode(&compressed(&plain)).unwrap_err().status, 413);
    }
}

proptest! {
    #[test]
    fn short_fields_are_read_like_any_other(bytes in prop::collection::vec(prop_oneof![0..24_u8, any::<u8>()], 0..32)) {
        let mut quick = bytes.as_slice();
        let mut slow = bytes.as_slice();
        prop_assert_eq!((next_field(&mut quick).ok(), quick), (any_next_field(&mut slow).ok(), slow));
    }

    #[test]
    fn any_body_is_read_or_refused(plain in prop::collection::vec(0..24_u8, 0..64)) {
        let _ = (decode(&plain), decode(&compressed(&plain)));
    }
}

proptest! {
    #[test]
    fn the_short_cuts_read_labels_and_samples_like_the_long_way(
        texts in prop::collection::vec(prop_oneof![".{0,70}".prop_map(String::into_bytes), any::<Vec<u8>>()], 0..4),
        (bits, at) in any::<(u64, i64)>(),
    ) {
        let label = |text: &Vec<u8>| field(LABEL_FIELD, &[field(NAME_FIELD, b"a"), field(VALUE_FIELD, text)].concat());
        let sample = field(SAMPLE_FIELD, &prost::Message::encode_to_vec(&Sample { value: f64::from_bits(bits), at }));
        let plain = field(SERIES_FIELD, &texts.iter().flat_map(label).chain(sample).collect::<Vec<_>>());
        let mut values = Vec::new();
        let rest = read(&plain, |labels, _, _| values.extend(labels.iter().map(|label| Utf8::of(&plain, labels).text(label.1)))).unwrap();
        prop_assert!(values.into_iter().eq(texts.iter().map(|text| str::from_utf8(text).ok())));
        prop_assert_eq!((rest.samples[0].value.to_bits(), rest.samples[0].at), (bits, at));
    }
}
