/// Implements `From` in both directions between enums of the API and the enums of the same name and variants in
/// `rscaler_model`.
macro_rules! same_variants {
    ($($type:ident { $($variant:ident),* })*) => {$(
        impl From<$type> for rscaler_model::$type {
            fn from(value: $type) -> Self {
                match value { $($type::$variant => rscaler_model::$type::$variant,)* }
            }
        }
        impl From<rscaler_model::$type> for $type {
            fn from(value: rscaler_model::$type) -> Self {
                match value { $(rscaler_model::$type::$variant => $type::$variant,)* }
            }
        }
    )*};
}
pub(crate) use same_variants;
