//! Templates of sentences: `{host}` stands for a field, and a part in `[brackets]` is left out if one of its fields has no
//! value. Brackets do not nest. The released messages use these rules, so they must not change.

/// The first part of a template.
pub(super) enum Part<'a> {
    Literal(&'a str),
    Field(&'a str),
    Optional(&'a str),
}

/// Splits a template into its first part and the rest. `None` at its end.
pub(super) fn split_first(template: &str) -> Option<(Part<'_>, &str)> {
    if let Some(inner) = template.strip_prefix('{') {
        return inner.split_once('}').map(|(field, rest)| (Part::Field(field), rest));
    }
    if let Some(inner) = template.strip_prefix('[') {
        return inner.split_once(']').map(|(optional, rest)| (Part::Optional(optional), rest));
    }
    let (literal, rest) = template.split_at(template.find(['{', '[']).unwrap_or(template.len()));
    (!literal.is_empty()).then_some((Part::Literal(literal), rest))
}

/// Fills the template with the values of its fields. Returns `None` if a field outside brackets has no value.
pub fn fill(mut template: &str, value_of: &dyn Fn(&str) -> Option<String>) -> Option<String> {
    let mut sentence = String::new();
    while let Some((part, rest)) = split_first(template) {
        match part {
            Part::Literal(literal) => sentence += literal,
            Part::Field(field) => sentence += &value_of(field)?,
            Part::Optional(optional) => sentence.extend(fill(optional, value_of)),
        }
        template = rest;
    }
    Some(sentence)
}
