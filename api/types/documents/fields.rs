//! Writes the conversions between a struct of the API and the struct of the same name in `rscaler_model`.
//!
//! The libraries that derive conversions do not fit. `o2o` implements `Into` for the way to the model, and accepts a source
//! with further fields. `structural-convert` can't convert from a reference.

/// Implements `From<X> for rscaler_model::X` and `From<&rscaler_model::X> for X`, if both only move fields of the same name.
///
/// ```text
/// same_fields! {
///     CommandAction { script: Text, args: Vec<Text>, sudo }
///     api_only { ssh_profile }
/// }
/// ```
///
/// A field that is listed without a type has the same type in both structs. Any other field is listed with its type in the API,
/// and is converted with `From`. The model lacks the fields in `api_only`: the conversion to the model drops them, and the
/// conversion back gives them their default.
///
/// All fields must be listed, so a new field in either struct is a compile error.
macro_rules! same_fields {
    (
        $type:ident { $($field:ident $(: $outer:ident $(<$($inner:ident),+>)?)?),* $(,)? }
        $(api_only { $($api_only:ident),* })?
    ) => {
        impl From<$type> for rscaler_model::$type {
            fn from(value: $type) -> Self {
                use $crate::documents::fields::field_to_model;
                let $type { $($field,)* $($($api_only: _,)*)? } = value;
                Self { $($field: field_to_model!($field $(: $outer $(<$($inner),+>)?)?),)* }
            }
        }

        impl From<&rscaler_model::$type> for $type {
            fn from(value: &rscaler_model::$type) -> Self {
                use $crate::documents::fields::field_to_api;
                let rscaler_model::$type { $($field),* } = value;
                Self {
                    $($field: field_to_api!($field $(: $outer $(<$($inner),+>)?)?),)*
                    $($($api_only: Default::default(),)*)?
                }
            }
        }
    };
}
pub(crate) use same_fields;

/// Converts one field of the API, which it takes by value.
macro_rules! field_to_model {
    ($field:ident) => {
        $field
    };
    ($field:ident: $type:ident) => {
        $field.into()
    };
    ($field:ident: Option<$type:ident>) => {
        $field.map($type::into)
    };
    ($field:ident: Vec<$type:ident>) => {
        $field.into_iter().map($type::into).collect()
    };
    ($field:ident: BTreeMap<String, $type:ident>) => {
        $field.into_iter().map(|(key, value)| (key, $type::into(value))).collect()
    };
}
pub(crate) use field_to_model;

/// Converts one field of the model, which it takes by reference. The model's type must be `Copy`, unless it becomes a `Text`.
macro_rules! field_to_api {
    ($field:ident) => { Clone::clone($field) };
    ($field:ident: Text) => { $crate::Text::from($field) };
    ($field:ident: $type:ident) => { $type::from(*$field) };
    ($field:ident: Option<$type:ident>) => { $field.as_ref().map(|value| field_to_api!(value: $type)) };
    ($field:ident: Vec<$type:ident>) => { $field.iter().map(|item| field_to_api!(item: $type)).collect() };
    ($field:ident: BTreeMap<String, $type:ident>) => {
        $field.iter().map(|(key, value)| (key.clone(), field_to_api!(value: $type))).collect()
    };
}
pub(crate) use field_to_api;
