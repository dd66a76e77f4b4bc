//! Writes the conversions between an enum of the API and the enum with the same variants in `rscaler_model`.

/// Implements `From` in both directions, for each enum that is listed.
///
/// ```text
/// same_variants! {
///     Via { Peer, Ssh }
///     NoData { Ignore, FireAfter(after) }
///     Match = Matching { Any, All }
/// }
/// ```
///
/// A variant may hold one value, which is converted with `From`. If the model's enum has another name, that name follows `=`.
///
/// All variants must be listed, so a new variant in either enum is a compile error.
macro_rules! same_variants {
    () => {};
    ($api:ident = $model:ident { $($variant:ident $(($value:ident))?),* } $($others:tt)*) => {
        impl From<$api> for rscaler_model::$model {
            fn from(value: $api) -> Self {
                match value { $($api::$variant $(($value))? => Self::$variant $(($value.into()))?,)* }
            }
        }

        impl From<rscaler_model::$model> for $api {
            fn from(value: rscaler_model::$model) -> Self {
                match value { $(rscaler_model::$model::$variant $(($value))? => Self::$variant $(($value.into()))?,)* }
            }
        }

        same_variants! { $($others)* }
    };
    ($type:ident { $($variants:tt)* } $($others:tt)*) => {
        same_variants! { $type = $type { $($variants)* } $($others)* }
    };
}
pub(crate) use same_variants;
