//! Parses the arguments of `#[stored]` and `#[since]`.

use syn::parse::{Parse, ParseStream};
use syn::{Attribute, Error, Expr, Ident, LitInt, LitStr, Result, Token, Type};

/// How many variants and named fields have no feature level of their own.
#[derive(Default)]
pub(crate) struct Counts {
    pub(crate) variants: usize,
    pub(crate) fields: usize,
}

/// The mark of a field or variant that came later than its type.
pub(crate) struct Since {
    /// For a variant, it may depend on the unnamed fields `_0`, `_1` and so on.
    pub(crate) level: Expr,
    /// How many named fields a variant came with.
    pub(crate) fields: usize,
    pub(crate) tag: Option<String>,
    /// `within = FIELD as TYPE`, for a field that is older than tags.
    pub(crate) within: Option<(Ident, Type)>,
}

impl Since {
    /// Removes the mark from `attrs`, because the compiler does not know it.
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
                _ => return Err(Error::new(key.span(), "expected `variants` or `fields`")),
            }
        }
        Ok(counts)
    }
}

impl Parse for Since {
    fn parse(input: ParseStream) -> Result<Since> {
        let mut since = Since { level: input.parse()?, fields: 0, tag: None, within: None };
        while let Some(key) = next_key(input)? {
            match key.to_string().as_str() {
                "fields" => since.fields = number(input)?,
                "tag" => since.tag = Some(input.parse::<LitStr>()?.value()),
                "within" => {
                    let carrier = input.parse()?;
                    input.parse::<Token![as]>()?;
                    since.within = Some((carrier, input.parse()?));
                }
                _ => return Err(Error::new(key.span(), "expected `fields`, `tag` or `within`")),
            }
        }
        Ok(since)
    }
}

/// Reads up to the value of the next `KEY = VALUE`.
fn next_key(input: ParseStream) -> Result<Option<Ident>> {
    input.parse::<Option<Token![,]>>()?;
    if input.is_empty() {
        return Ok(None);
    }
    let key = input.parse()?;
    input.parse::<Token![=]>()?;
    Ok(Some(key))
}

fn number(input: ParseStream) -> Result<usize> {
    input.parse::<LitInt>()?.base10_parse()
}
