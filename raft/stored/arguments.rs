//! Parses the arguments of `#[stored]` and `#[since]`.

use syn::parse::{Parse, ParseStream};
use syn::{Attribute, Error, Expr, Ident, LitInt, LitStr, Result, Token, Type};

/// The arguments of `#[stored]`: how many variants and named fields have no feature level of their own.
#[derive(Default)]
pub(crate) struct Counts {
    pub(crate) variants: usize,
    pub(crate) fields: usize,
    /// `form = TYPE`, for a struct whose released bytes are those of another type.
    pub(crate) form: Option<Type>,
}

/// The arguments of `#[since]`, which marks a field or variant that was added after its type was released.
pub(crate) struct Since {
    /// The feature level. For a variant, the expression may use the unnamed fields `_0`, `_1` and so on.
    pub(crate) level: Expr,
    /// How many named fields a variant had when it was added.
    pub(crate) fields: usize,
    pub(crate) tag: Option<String>,
    /// Holds the argument `within = FIELD as TYPE`. It is for a field that was added before tagged fields existed.
    pub(crate) within: Option<(Ident, Type)>,
    /// Whether the argument `old_form` is given. It is for a field that a converter stores, or for a variant that only converters see.
    pub(crate) is_old_form: bool,
}

impl Since {
    /// Parses the `#[since]` attribute and removes it from `attrs`, because the compiler does not know it.
    pub(crate) fn take(attrs: &mut Vec<Attribute>) -> Result<Option<Since>> {
        let position = attrs.iter().position(|attr| attr.path().is_ident("since"));
        position.map(|position| attrs.remove(position).parse_args()).transpose()
    }
}

impl Parse for Counts {
    fn parse(input: ParseStream) -> Result<Counts> {
        let mut counts = Counts::default();
        while let Some(key) = next_key(input)? {
            match key.to_string().as_str() {
                "variants" => counts.variants = number(input)?,
                "fields" => counts.fields = number(input)?,
                "form" => counts.form = Some(input.parse()?),
                _ => return Err(Error::new(key.span(), "expected `variants`, `fields` or `form`")),
            }
        }
        Ok(counts)
    }
}

impl Parse for Since {
    fn parse(input: ParseStream) -> Result<Since> {
        let mut since =
            Since { level: input.parse()?, fields: 0, tag: None, within: None, is_old_form: false };
        while let Some(key) = next_key(input)? {
            match key.to_string().as_str() {
                "fields" => since.fields = number(input)?,
                "tag" => since.tag = Some(input.parse::<LitStr>()?.value()),
                "within" => {
                    let carrier = input.parse()?;
                    input.parse::<Token![as]>()?;
                    since.within = Some((carrier, input.parse()?));
                }
                "old_form" => since.is_old_form = true,
                _ => return Err(Error::new(key.span(), "expected `fields`, `tag`, `within` or `old_form`")),
            }
        }
        Ok(since)
    }
}

/// Reads up to the value of the next `KEY = VALUE`. `old_form` has no value.
fn next_key(input: ParseStream) -> Result<Option<Ident>> {
    input.parse::<Option<Token![,]>>()?;
    if input.is_empty() {
        return Ok(None);
    }
    let key: Ident = input.parse()?;
    if key != "old_form" {
        input.parse::<Token![=]>()?;
    }
    Ok(Some(key))
}

fn number(input: ParseStream) -> Result<usize> {
    input.parse::<LitInt>()?.base10_parse()
}
