//! Reads the table of the problems that the control plane can find. Both the doctor and the built-in triggers report them.

use syn::parse::ParseStream;
use syn::token::Brace;
use syn::{Attribute, FieldsNamed, Ident, LitStr, Token};

use super::source;

pub(super) const FILE: &str = "api/planning/planners/issues/cause.rs";

/// A row of the macro `causes!`.
pub(super) struct Cause {
    /// The name of the variant, which an alert has in its annotation `reason`.
    pub(super) reason: String,
    pub(super) description: String,
    /// The name of a variant of `Check`.
    pub(super) check: String,
    /// The name of a variant of `DiagnosisStatus`.
    pub(super) status: String,
    /// The name of a variant of `BuiltIn`, if the cause raises an alert.
    pub(super) trigger: Option<String>,
}

pub(super) fn all() -> Vec<Cause> {
    let parse_rows = |input: ParseStream| {
        let mut causes = Vec::new();
        while !input.is_empty() {
            causes.push(parse_row(input)?);
        }
        Ok(causes)
    };
    source::invocation(FILE, "causes").parse_body_with(parse_rows).unwrap()
}

/// Parses `Variant { fields } => Check, Status, "code", Trigger;`. The fields and the trigger are optional.
fn parse_row(input: ParseStream) -> syn::Result<Cause> {
    let attributes = input.call(Attribute::parse_outer)?;
    let variant: Ident = input.parse()?;
    if input.peek(Brace) {
        input.parse::<FieldsNamed>()?;
    }
    input.parse::<Token![=>]>()?;
    let check: Ident = input.parse()?;
    input.parse::<Token![,]>()?;
    let status: Ident = input.parse()?;
    input.parse::<Token![,]>()?;
    input.parse::<LitStr>()?;
    input.parse::<Option<Token![,]>>()?;
    let trigger: Option<Ident> = input.parse()?;
    input.parse::<Token![;]>()?;
    Ok(Cause {
        reason: variant.to_string(),
        description: source::description(&variant, &attributes),
        check: check.to_string(),
        status: status.to_string(),
        trigger: trigger.as_ref().map(Ident::to_string),
    })
}
