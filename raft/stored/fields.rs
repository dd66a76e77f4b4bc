//! Rewrites the fields of a struct or variant, so that serde stores the later ones under their tags.

use proc_macro2::TokenStream;
use quote::{format_ident, quote};
use syn::{Error, Expr, Field, Fields, Ident, Result, Type, parse_quote};

use crate::arguments::Since;
use crate::mirrors::Within;

/// The code that is generated for a struct or a variant.
#[derive(Default)]
pub(crate) struct Layout {
    /// Binds the fields to `_0`, `_1` and so on.
    pub(crate) pattern: TokenStream,
    /// Expressions for feature levels. The level of a value is the highest of them.
    pub(crate) levels: Vec<TokenStream>,
    /// If all of these constants are false, every value has the first level.
    pub(crate) varies: Vec<TokenStream>,
    /// Definitions that are generated next to the type.
    pub(crate) items: Vec<TokenStream>,
    /// How many named fields are stored by their position.
    pub(crate) positional: usize,
    pub(crate) within: Option<Within>,
    /// How many fields have a tag. They are encoded before the positional fields.
    pub(crate) tagged: usize,
}

impl Layout {
    pub(crate) fn of(name: &Ident, variant: Option<&Ident>, fields: &mut Fields) -> Result<Layout> {
        let mut layout = Layout::default();
        let owner = variant.map_or(name.to_string(), |variant| format!("{name}.{variant}"));
        let members: Vec<_> = fields.members().collect();
        let bindings: Vec<_> = (0..members.len()).map(|position| format_ident!("_{position}")).collect();
        let path = variant.map_or(quote!(Self), |variant| quote!(Self::#variant));
        layout.pattern = quote!(#path { #(#members: #bindings),* });

        let mut tagged = Vec::new();
        let mut untagged = Vec::new();
        for (mut field, binding) in fields.iter().cloned().zip(&bindings) {
            match layout.add(name, &owner, &mut field, binding)? {
                Some(tag) => tagged.push((tag, field)),
                None => untagged.push(field),
            }
        }
        if !tagged.is_empty() && untagged.first().is_none_or(may_look_like_a_tag) {
            let message = "tags need a first field that is not a byte, a float or an array";
            return Err(Error::new(name.span(), message));
        }
        layout.tagged = tagged.len();
        // Sort the fields by tag, so that the position of a later field in the source does not affect the format.
        tagged.sort_by(|one, other| one.0.cmp(&other.0));
        if let Fields::Named(fields) = fields {
            fields.named = tagged.into_iter().map(|(_, field)| field).chain(untagged).collect();
        }
        Ok(layout)
    }

    /// Adds a field to the layout. Returns the field's tag, if it gets one.
    fn add(
        &mut self,
        name: &Ident,
        owner: &str,
        field: &mut Field,
        binding: &Ident,
    ) -> Result<Option<String>> {
        if field.attrs.iter().any(is_serde_skip) {
            return Ok(None);
        }
        let of_value = quote!(::rscaler_model::Leveled::feature_level(#binding));
        let Some(Since { level, tag, within, is_old_form, .. }) = Since::take(&mut field.attrs)? else {
            let field_type = &field.ty;
            self.positional += usize::from(field.ident.is_some());
            self.varies.push(quote!(<#field_type as ::rscaler_model::Leveled>::VARIES));
            self.levels.push(of_value);
            return Ok(None);
        };
        let ident =
            field.ident.clone().ok_or_else(|| Error::new_spanned(&field, "a later field needs a name"))?;
        self.varies.push(quote!(true));
        self.levels.push(
            quote!(if ::rscaler_codec::tagged::is_unset(#binding) { 0 } else { #of_value.max(#level) }),
        );
        if let Some((carrier, form)) = within {
            self.within = Some(Within { field: ident, carrier, form });
            return Ok(None);
        }
        if is_old_form {
            field.attrs.push(parse_quote!(#[serde(skip)]));
            return Ok(None);
        }
        let tag = tag.unwrap_or_else(|| format!("{owner}.{ident}"));
        self.items.push(store_under_tag(name, field, &tag, &level));
        Ok(Some(tag))
    }
}

fn is_serde_skip(attr: &syn::Attribute) -> bool {
    attr.path().is_ident("serde") && attr.parse_args::<Ident>().is_ok_and(|word| word == "skip")
}

/// Whether the encoded field can begin with any byte, including the marker of a tag.
fn may_look_like_a_tag(field: &Field) -> bool {
    match &field.ty {
        Type::Array(_) => true,
        Type::Path(found) => ["u8", "i8", "f32", "f64"].iter().any(|name| found.path.is_ident(name)),
        _ => false,
    }
}

/// Adds the serde attributes that store the field under its tag. Returns the functions that those attributes refer to.
fn store_under_tag(name: &Ident, field: &mut Field, tag: &str, level: &Expr) -> TokenStream {
    let suffix = tag.replace(|letter: char| !letter.is_alphanumeric(), "_").to_lowercase();
    let write = format_ident!("serialize_{suffix}");
    let read = format_ident!("deserialize_{suffix}");
    let write_path = format!("{name}::{write}");
    let read_path = format!("{name}::{read}");
    field.attrs.push(parse_quote! {
        #[serde(
            default,
            skip_serializing_if = "::rscaler_codec::tagged::is_unset",
            serialize_with = #write_path,
            deserialize_with = #read_path
        )]
    });
    let field_type = &field.ty;
    let tag = format!("+{tag}");
    quote! {
        const _: () = assert!(#level >= ::rscaler_model::level::TAGS, "a new field needs the newest level");
        #[allow(clippy::ptr_arg, clippy::borrowed_box)]
        impl #name {
            fn #write<S: ::serde::Serializer>(value: &#field_type, to: S) -> ::core::result::Result<S::Ok, S::Error> {
                ::rscaler_codec::tagged::serialize(#tag, value, to)
            }
            fn #read<'de, D: ::serde::Deserializer<'de>>(from: D) -> ::core::result::Result<#field_type, D::Error> {
                ::rscaler_codec::tagged::deserialize(#tag, from)
            }
        }
    }
}
