//! The feature level of a value: the highest level of any variant or field in it.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use rscaler_series::encoding::rows::SampleRow;
use rscaler_series::{QuotaExceeded, SeriesId, SeriesKey};

use crate::Name;
use crate::level::FIRST;

/// A type that may be in the log or in the state. [`macro@crate::stored`] implements it.
#[diagnostic::on_unimplemented(message = "`{Self}` is stored, so it needs the attribute `#[stored]`")]
pub trait Leveled {
    /// False if all values of the type have the first level. The elements of a list, such as samples or bytes, then need not be
    /// inspected.
    const VARIES: bool;

    /// The feature level that a peer must support to read this value.
    fn feature_level(&self) -> u16;
}

macro_rules! of_the_first_level {
    ($($type:ty),+) => {$(
        impl Leveled for $type {
            const VARIES: bool = false;

            #[inline]
            fn feature_level(&self) -> u16 {
                FIRST
            }
        }
    )+};
}

of_the_first_level!(bool, u8, u16, u32, u64, u128, i32, i64, f64, str, String, Duration, IpAddr, Name);
// These types count as the first level, because the series store versions its formats separately.
of_the_first_level!(SeriesId, SeriesKey, SampleRow, QuotaExceeded);

/// Each line has the parameters of a type, the type, and an iterator over the levels of a value's parts.
macro_rules! containers {
    ($(<$($part:ident $(: ?$sized:ident)?),+ $(; $length:ident)?> $type:ty: |$value:pat_param| $levels:expr;)+) => {$(
        impl<$($part: Leveled $(+ ?$sized)?),+ $(, const $length: usize)?> Leveled for $type {
            const VARIES: bool = $($part::VARIES)|+;

            fn feature_level(&self) -> u16 {
                let $value = self;
                if const { Self::VARIES } { $levels.into_iter().fold(FIRST, u16::max) } else { FIRST }
            }
        }
    )+};
}

containers! {
    <T: ?Sized> Box<T>: |boxed| [T::feature_level(boxed)];
    <T: ?Sized> Arc<T>: |shared| [T::feature_level(shared)];
    <T> Option<T>: |option| option.iter().map(T::feature_level);
    <T> [T]: |slice| slice.iter().map(T::feature_level);
    <T; N> [T; N]: |array| array.iter().map(T::feature_level);
    <T> Vec<T>: |list| list.iter().map(T::feature_level);
    <T> VecDeque<T>: |queue| queue.iter().map(T::feature_level);
    <T> BTreeSet<T>: |set| set.iter().map(T::feature_level);
    <K, V> BTreeMap<K, V>: |map| map.iter().map(|(key, value)| key.feature_level().max(value.feature_level()));
    <T, E> Result<T, E>: |result| [result.as_ref().map_or_else(E::feature_level, T::feature_level)];
    <A, B> (A, B): |(first, second)| [first.feature_level(), second.feature_level()];
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use rscaler_codec::{decode_plain, encode_plain, size_plain};
    use serde::{Deserialize, Serialize};

    use super::*;
    use crate::{WindowPart, WindowScope, old_forms, stored};

    #[stored(fields = 1)]
    #[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
    struct Inner {
        number: u64,
        #[since(12)]
        note: Option<String>,
        #[since(11, tag = "Inner.flag")]
        renamed: bool,
    }

    /// Begins at the same byte as an [`Inner`], and has a later field of the same name.
    #[stored(fields = 2)]
    #[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
    struct Outer {
        first: Inner,
        choices: Vec<Choice>,
        #[since(13)]
        note: Option<String>,
    }

    #[stored(variants = 1, fields = 1)]
    #[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
    enum Choice {
        Old {
            inner: Arc<Inner>,
            #[since(14)]
            weight: u8,
        },
        #[since(15)]
        New,
    }

    /// An [`Outer`] as a release without the later fields has it.
    type Released = (u64, Vec<(u32, u64)>);

    fn with(choice: Choice) -> Outer {
        Outer { choices: vec![choice], ..Outer::default() }
    }

    #[test]
    fn a_value_without_later_fields_has_its_released_bytes() {
        let value =
            with(Choice::Old { inner: Arc::new(Inner { number: 300, ..Inner::default() }), weight: 0 });
        let released: Released = (0, vec![(0, 300)]);
        assert_eq!(encode_plain(&value), encode_plain(&released));
        assert_eq!(value.feature_level(), FIRST);
        assert_eq!(decode_plain(&encode_plain(&released)), Ok(value));
    }

    #[test]
    fn later_fields_come_first_in_the_order_of_their_tags() {
        let value = Inner { number: 7, note: Some("x".to_string()), renamed: true };
        assert_eq!(encode_plain(&value), b"\xff\x0b+Inner.flag\x01\xff\x0b+Inner.note\x01\x01x\x07");
    }

    #[test]
    fn the_level_is_the_highest_at_any_depth() {
        let inner = Arc::new(Inner { renamed: true, ..Inner::default() });
        assert_eq!(with(Choice::Old { inner: Arc::clone(&inner), weight: 0 }).feature_level(), 11);
        assert_eq!(with(Choice::Old { inner, weight: 1 }).feature_level(), 14);
        assert_eq!(BTreeMap::from([(1u8, Some(with(Choice::New)))]).feature_level(), 15);
    }

    #[test]
    fn an_unknown_field_is_named_and_never_dropped() {
        let bytes = encode_plain(&Outer { note: Some(String::new()), ..Outer::default() });
        let error = decode_plain::<Released>(&bytes).unwrap_err().to_string();
        assert!(error.ends_with("the field `+Outer.note` of a newer rscaler: upgrade this peer"), "{error}");
    }

    #[test]
    fn a_struct_with_an_old_form_grows_like_any_other() {
        #[stored(fields = 1)]
        #[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
        struct Window {
            scope: WindowScope,
            #[since(5, within = scope as old_forms::ScopeAndPart)]
            only: Option<WindowPart>,
            #[since(11)]
            days: Vec<u32>,
        }
        let scope = WindowScope::Node(crate::testing::name("web01"));
        let window = Window { scope, only: Some(WindowPart::Steps), days: vec![6] };
        assert_eq!(window.feature_level(), 11);
        assert_eq!(decode_plain(&encode_plain(&window)), Ok(window));
    }

    proptest! {
        #[test]
        fn each_field_returns_to_its_own_struct(inners: [(u64, Option<String>, bool); 3], note: Option<String>, weight: u8) {
            let [first, others @ ..] = inners.map(|(number, note, renamed)| Inner { number, note, renamed });
            let choices = others.map(|inner| Choice::Old { inner: Arc::new(inner), weight }).into();
            let value = Outer { first, choices, note };
            let bytes = encode_plain(&value);
            prop_assert_eq!(size_plain(&value), bytes.len());
            prop_assert_eq!(decode_plain(&bytes), Ok(value));
        }
    }
}
