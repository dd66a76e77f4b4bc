//! The attribute [`macro@stored`], with which a stored type can get new fields and variants.

mod arguments;
mod fields;
mod mirrors;
#[cfg(test)]
mod tests;

use proc_macro2::TokenStream;
use quote::quote;
use syn::{Attribute, Data, DataEnum, DeriveInput, Error, Fields, Ident, Result, parse_quote};

use crate::arguments::{Counts, Since};
use crate::fields::Layout;

/// Declares a type that is in the log or in the state. It stands above `#[derive(Serialize, Deserialize)]`.
///
/// ```text
/// #[stored(fields = 2)]
/// #[derive(Serialize, Deserialize)]
/// pub struct Escalation {
///     pub after: Duration,
///     pub to: Vec<Name>,
///     #[since(level::REMINDERS)]
///     pub repeat: Option<Duration>,
/// }
/// ```
///
/// `fields` and `variants` count the named fields and the variants that the type had when it was first
/// released. They never change, so a later one without `#[since]` does not compile. A later variant counts
/// its own fields: `#[since(LEVEL, fields = 2)]`.
///
/// A later field needs `Default` and `PartialEq`. With its default it takes no bytes and needs no level.
/// Otherwise it is stored under a tag (`rscaler_codec::tagged`), which has the names of the type and the
/// field. To rename either, keep the tag: `#[since(LEVEL, tag = "Escalation.repeat")]`.
///
/// Three further arguments keep the bytes of releases, and are not for new fields. They name converters in
/// `rscaler_model`'s `old_forms`: `form = TYPE` on a struct, and `old_form` or `within = FIELD as TYPE` beside a level.
///
/// The attribute also implements `rscaler_model::Leveled`.
#[proc_macro_attribute]
pub fn stored(counts: proc_macro::TokenStream, item: proc_macro::TokenStream) -> proc_macro::TokenStream {
    expand(counts.into(), item.into()).unwrap_or_else(Error::into_compile_error).into()
}

fn expand(counts: TokenStream, item: TokenStream) -> Result<TokenStream> {
    let counts: Counts = syn::parse2(counts)?;
    let mut item: DeriveInput = syn::parse2(item)?;
    let name = &item.ident;
    let layouts = match &mut item.data {
        Data::Struct(data) => vec![of_struct(name, &mut item.attrs, &mut data.fields, &counts)?],
        Data::Enum(data) => of_enum(name, &mut item.attrs, data, &counts)?,
        Data::Union(_) => return Err(Error::new(name.span(), "a union can't be stored")),
    };
    let items = layouts.iter().flat_map(|layout| &layout.items);
    let varies = layouts.iter().flat_map(|layout| &layout.varies);
    let arms = layouts.iter().map(
        |Layout { pattern, levels, .. }| quote!(#pattern => ::rscaler_model::level::FIRST #(.max(#levels))*,),
    );
    Ok(quote! {
        #item
        #(#items)*
        #[automatically_derived]
        impl ::rscaler_model::Leveled for #name {
            const VARIES: bool = false #(| #varies)*;
            fn feature_level(&self) -> u16 {
                if const { Self::VARIES } { match self { #(#arms)* } } else { ::rscaler_model::level::FIRST }
            }
        }
    })
}

fn of_struct(
    name: &Ident,
    attrs: &mut Vec<Attribute>,
    fields: &mut Fields,
    counts: &Counts,
) -> Result<Layout> {
    let mut layout = Layout::of(name, None, fields)?;
    check_count(name, "field", counts.fields, layout.positional)?;
    let of_form = counts.form.as_ref().map(|form| mirrors::of_struct(name, fields, layout.tagged, form));
    if let Some(mirror) = of_form.or_else(|| Some(layout.within.as_ref()?.mirror(name, fields))) {
        encode_as(mirror, attrs, &mut layout);
    }
    Ok(layout)
}

fn encode_as((mirror, definition): (String, TokenStream), attrs: &mut Vec<Attribute>, layout: &mut Layout) {
    attrs.push(parse_quote!(#[serde(from = #mirror, into = #mirror)]));
    layout.items.push(definition);
}

fn of_enum(
    name: &Ident,
    attrs: &mut Vec<Attribute>,
    data: &mut DataEnum,
    counts: &Counts,
) -> Result<Vec<Layout>> {
    let mut found = Counts::default();
    let mut layouts = Vec::new();
    let mut old = Vec::new();
    for variant in &mut data.variants {
        let mut layout = Layout::of(name, Some(&variant.ident), &mut variant.fields)?;
        if let Some(Since { level, fields, is_old_form, .. }) = Since::take(&mut variant.attrs)? {
            if is_old_form {
                old.push(variant.ident.clone());
                continue;
            }
            check_count(&variant.ident, "field", fields, layout.positional)?;
            layout.levels.push(quote!(#level));
            layout.varies.push(quote!(true));
        } else {
            found.variants += 1;
            found.fields += layout.positional;
        }
        layouts.push(layout);
    }
    check_count(name, "variant", counts.variants, found.variants)?;
    check_count(name, "field", counts.fields, found.fields)?;
    if !old.is_empty() {
        let all = Vec::from_iter(std::mem::take(&mut data.variants));
        encode_as(mirrors::of_enum(name, &all, &old), attrs, &mut layouts[0]);
        data.variants = all.into_iter().filter(|variant| !old.contains(&variant.ident)).collect();
    }
    Ok(layouts)
}

fn check_count(name: &Ident, noun: &str, declared: usize, found: usize) -> Result<()> {
    if found == declared {
        return Ok(());
    }
    let message = format!(
        "`{name}` is stored with {declared} {noun}s, but has {found} without a feature level: mark each new \
         {noun} with `#[since(LEVEL)]`, and remove none. Write `{noun}s = {found}` only if no release has `{name}`"
    );
    Err(Error::new(name.span(), message))
}
