//! How the keys of triggers' rows are written as bytes, which sort in the same order as the keys.

use std::sync::Arc;

use crate::storage::table::RowKey;
use rscaler_model::{Name, SeriesId, Subject};

/// Writes a text that may contain zero bytes. Each of them gets an 0xff behind it, and two zero bytes end the text, so that
/// the order is kept.
fn write_text(text: &str, out: &mut Vec<u8>) {
    for byte in text.bytes() {
        out.push(byte);
        if byte == 0 {
            out.push(0xff);
        }
    }
    out.extend_from_slice(&[0, 0]);
}

fn read_text<'a>(bytes: &'a [u8], text: &mut Vec<u8>) -> Option<&'a [u8]> {
    let mut rest = bytes;
    loop {
        let zero = rest.iter().position(|byte| *byte == 0)?;
        text.extend_from_slice(&rest[..zero]);
        let after = *rest.get(zero + 1)?;
        rest = &rest[zero + 2..];
        match after {
            0 => return Some(rest),
            0xff => text.push(0),
            _ => return None,
        }
    }
}

fn write_maybe(text: Option<&str>, out: &mut Vec<u8>) {
    out.push(u8::from(text.is_some()));
    if let Some(text) = text {
        write_text(text, out);
    }
}

fn read_maybe(bytes: &[u8]) -> Option<(Option<String>, &[u8])> {
    match bytes.split_first()? {
        (0, rest) => Some((None, rest)),
        (1, rest) => {
            let mut text = Vec::new();
            let rest = read_text(rest, &mut text)?;
            Some((Some(String::from_utf8(text).ok()?), rest))
        }
        _ => None,
    }
}

/// Reads the optional node that ends a key.
fn read_last_node(bytes: &[u8]) -> Option<Option<Name>> {
    let (node, rest) = read_maybe(bytes)?;
    rest.is_empty().then_some(())?;
    node.map(|node| Name::new(&node)).transpose().ok()
}

impl RowKey for (Name, Subject) {
    fn write(&self, out: &mut Vec<u8>) {
        self.0.write(out);
        out.push(0);
        match &self.1 {
            Subject::Series { condition, series } => {
                out.extend_from_slice(&[0, *condition]);
                out.extend_from_slice(&series.0.to_be_bytes());
            }
            Subject::Place { node, jvm, instance } => {
                out.push(1);
                write_text(node.as_str(), out);
                write_maybe(jvm.as_deref(), out);
                write_maybe(instance.as_deref(), out);
            }
            Subject::Cluster { condition } => {
                out.push(2);
                out.extend(condition.map(|condition| condition.saturating_add(1)).or(Some(0)));
            }
            Subject::Silence { condition, node } => {
                out.extend_from_slice(&[3, *condition]);
                write_maybe(node.as_ref().map(Name::as_str), out);
            }
            Subject::Result { id, node } => {
                out.push(4);
                out.extend_from_slice(&id.to_be_bytes());
                write_maybe(node.as_ref().map(Name::as_str), out);
            }
        }
    }

    fn read(bytes: &[u8]) -> Option<Self> {
        let zero = bytes.iter().position(|byte| *byte == 0)?;
        let trigger = Name::read(&bytes[..zero])?;
        let (tag, rest) = bytes[zero + 1..].split_first()?;
        let subject = match tag {
            0 => {
                let (condition, series) = rest.split_first()?;
                let series = SeriesId(u32::from_be_bytes(series.try_into().ok()?));
                Subject::Series { condition: *condition, series }
            }
            1 => {
                let mut node = Vec::new();
                let rest = read_text(rest, &mut node)?;
                let (jvm, rest) = read_maybe(rest)?;
                let (instance, rest) = read_maybe(rest)?;
                let node = Name::read(&node)?;
                rest.is_empty().then_some(())?;
                Subject::Place { node, jvm: jvm.map(Arc::from), instance: instance.map(Arc::from) }
            }
            2 => match rest {
                [condition] => Subject::Cluster { condition: condition.checked_sub(1) },
                _ => return None,
            },
            3 => {
                let (condition, rest) = rest.split_first()?;
                Subject::Silence { condition: *condition, node: read_last_node(rest)? }
            }
            4 => {
                let (id, rest) = rest.split_first_chunk()?;
                Subject::Result { id: u64::from_be_bytes(*id), node: read_last_node(rest)? }
            }
            _ => return None,
        };
        Some((trigger, subject))
    }
}

impl RowKey for (Name, Option<Name>) {
    fn write(&self, out: &mut Vec<u8>) {
        self.0.write(out);
        out.push(0);
        if let Some(node) = &self.1 {
            node.write(out);
        }
    }

    fn read(bytes: &[u8]) -> Option<Self> {
        let zero = bytes.iter().position(|byte| *byte == 0)?;
        let name = &bytes[..zero];
        let node = &bytes[zero + 1..];
        let node = if node.is_empty() { None } else { Some(Name::read(node)?) };
        Some((Name::read(name)?, node))
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::time::Duration;

    use proptest::prelude::*;

    use super::*;
    use rscaler_model::{Alarm, Held, Phase, RunId, SubjectState, Timestamp, Watched};

    fn text() -> impl Strategy<Value = String> {
        prop::collection::vec(prop_oneof![Just('\0'), Just('\u{1}'), Just('a'), Just('é'), Just('/')], 0..4)
            .prop_map(String::from_iter)
    }

    fn name() -> impl Strategy<Value = Name> {
        "[ab0][ab.]{0,2}".prop_map(|text| Name::new(&text).unwrap())
    }

    fn subject() -> impl Strategy<Value = Subject> {
        let maybe = || prop::option::of(text().prop_map(Arc::from));
        prop_oneof![
            (0u8..16, any::<u32>())
                .prop_map(|(condition, id)| Subject::Series { condition, series: SeriesId(id) }),
            (name(), maybe(), maybe()).prop_map(|(node, jvm, instance)| Subject::Place {
                node,
                jvm,
                instance
            }),
            prop::option::of(0u8..16).prop_map(|condition| Subject::Cluster { condition }),
            (0u8..16, prop::option::of(name()))
                .prop_map(|(condition, node)| Subject::Silence { condition, node }),
            (any::<u64>(), prop::option::of(name())).prop_map(|(id, node)| Subject::Result { id, node }),
        ]
    }

    fn bytes<K: RowKey>(key: &K) -> Vec<u8> {
        let mut out = Vec::new();
        key.write(&mut out);
        out
    }

    proptest! {
        #[test]
        fn subjects_keep_their_order_and_are_read_back(
            left in (name(), subject()), right in (name(), subject()),
        ) {
            prop_assert_eq!(left.cmp(&right), bytes(&left).cmp(&bytes(&right)));
            prop_assert_eq!(<(Name, Subject)>::read(&bytes(&left)), Some(left));
        }

        #[test]
        fn alarms_keep_their_order_and_are_read_back(
            left in (name(), prop::option::of(name())), right in (name(), prop::option::of(name())),
        ) {
            prop_assert_eq!(left.cmp(&right), bytes(&left).cmp(&bytes(&right)));
            prop_assert_eq!(<(Name, Option<Name>)>::read(&bytes(&left)), Some(left));
        }

        #[test]
        fn only_the_bytes_of_a_key_are_read_as_that_key(
            key in (name(), subject()), alarm in (name(), prop::option::of(name())), garbage: Vec<u8>,
            at: usize, byte in prop_oneof![0u8..4, Just(0xff_u8), any::<u8>()],
        ) {
            // Random bytes are hardly ever a key, but a damaged key often is another one.
            let mut inputs = vec![garbage];
            for mut whole in [bytes(&key), bytes(&alarm)] {
                let at = at % whole.len();
                inputs.push(whole[..at].to_vec());
                inputs.push([&whole[..], &[byte][..]].concat());
                whole[at] = byte;
                inputs.push(whole);
            }
            for input in &inputs {
                if let Some(key) = <(Name, Subject)>::read(input) {
                    prop_assert_eq!(&bytes(&key), input);
                }
                if let Some(key) = <(Name, Option<Name>)>::read(input) {
                    prop_assert_eq!(&bytes(&key), input);
                }
            }
        }
    }

    #[test]
    fn the_stored_bytes_are_these() {
        let web = || Name::new("web").unwrap();
        let keys = [
            (Subject::Series { condition: 1, series: SeriesId(258) }, &b"web\0\0\x01\0\0\x01\x02"[..]),
            (
                Subject::Place { node: web(), jvm: None, instance: Some("/".into()) },
                &b"web\0\x01web\0\0\0\x01/\0\0"[..],
            ),
            (Subject::Cluster { condition: Some(0) }, &b"web\0\x02\x01"[..]),
            (Subject::Silence { condition: 2, node: Some(web()) }, &b"web\0\x03\x02\x01web\0\0"[..]),
        ];
        for (subject, expected) in keys {
            assert_eq!(bytes(&(web(), subject)), expected);
        }
        let one = Timestamp(1);
        let two = Timestamp(2);
        let watched = Watched { from: one, clock: two, open: true, not_before: Timestamp(3), waits: false };
        assert_eq!(rscaler_codec::encode_plain(&watched), [2, 4, 1, 6, 0]);
        let tracked = |phase| rscaler_codec::encode_plain(&SubjectState { phase, seen: Some(two) });
        let gaps = Duration::from_secs(3);
        assert_eq!(tracked(Phase::Pending { since: one, gaps }), [1, 2, 3, 0, 1, 4]);
        assert_eq!(tracked(Phase::Firing { held_since: one, since: two }), [2, 2, 4, 1, 4]);
        let recovering = Phase::Recovering { held_since: one, since: two, from: two };
        assert_eq!(tracked(recovering), [3, 2, 4, 4, 1, 4]);
        let alarm = Alarm {
            raised: true,
            held: Some(Held::Maintenance(web())),
            fired: Some(one),
            run: Some(RunId(7)),
            refused: None,
        };
        assert_eq!(rscaler_codec::encode_plain(&alarm), [1, 1, 0, 3, b'w', b'e', b'b', 1, 2, 1, 7, 0]);
        let cooling = Alarm { held: Some(Held::Cooldown), ..Alarm::default() };
        assert_eq!(rscaler_codec::encode_plain(&cooling), [0, 1, 1, 0, 0, 0]);
    }
}
