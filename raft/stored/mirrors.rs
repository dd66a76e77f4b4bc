//! Types that are encoded in place of a stored one, because its released bytes have another shape than its fields.

use proc_macro2::TokenStream;
use quote::{format_ident, quote};
use syn::{Field, Fields, Ident, Type, Variant};

/// A field that was added before tagged fields existed. It shares its position with the field `carrier`. Both are stored as one value of
/// the type `form`, which converts to and from the pair.
pub(crate) struct Within {
    pub(crate) field: Ident,
    pub(crate) carrier: Ident,
    pub(crate) form: Type,
}

impl Within {
    /// The name and the definition of the struct that is stored instead of `name`.
    pub(crate) fn mirror(&self, name: &Ident, fields: &Fields) -> (String, TokenStream) {
        let Within { field, carrier, form } = self;
        let mirror = format_ident!("Encoded{name}");
        let all: Vec<_> = fields.iter().flat_map(|member| &member.ident).collect();
        let kept: Vec<_> = all.iter().filter(|ident| **ident != field).collect();
        let declarations =
            fields.iter().filter(|member| member.ident.as_ref() != Some(field)).map(|member| {
                let Field { attrs, ident, ty, .. } = member;
                let stored_type = if ident.as_ref() == Some(carrier) { form } else { ty };
                quote!(#(#attrs)* #ident: #stored_type)
            });
        let definition = quote! {
            #[derive(::serde::Serialize, ::serde::Deserialize)]
            struct #mirror { #(#declarations),* }

            impl From<#name> for #mirror {
                fn from(#name { #(#all),* }: #name) -> Self {
                    let #carrier = (#carrier, #field).into();
                    Self { #(#kept),* }
                }
            }

            impl From<#mirror> for #name {
                fn from(#mirror { #(#kept),* }: #mirror) -> Self {
                    let (#carrier, #field) = #carrier.into();
                    Self { #(#all),* }
                }
            }
        };
        (mirror.to_string(), definition)
    }
}

/// Generates the mirror of a struct with a `form`. The mirror has the first `tagged` fields, followed by the form. The form converts to
/// and from a struct with the other fields, such as `TriggerFields`, so its converter does not change when the struct gets a new field.
pub(crate) fn of_struct(name: &Ident, fields: &Fields, tagged: usize, form: &Type) -> (String, TokenStream) {
    let mirror = format_ident!("Encoded{name}");
    let released = format_ident!("{name}Fields");
    let later = Vec::from_iter(fields.iter().take(tagged));
    let later_names = Vec::from_iter(later.iter().map(|field| &field.ident));
    let names = Vec::from_iter(fields.iter().skip(tagged).map(|field| &field.ident));
    let types = fields.iter().skip(tagged).map(|field| &field.ty);
    let definition = quote! {
        pub(crate) struct #released { #(pub(crate) #names: #types),* }

        #[derive(::serde::Serialize, ::serde::Deserialize)]
        pub(crate) struct #mirror { #(#later,)* pub(crate) form: #form }

        impl From<#name> for #mirror {
            fn from(#name { #(#later_names,)* #(#names),* }: #name) -> Self {
                Self { #(#later_names,)* form: #released { #(#names),* }.into() }
            }
        }

        impl From<#mirror> for #name {
            fn from(#mirror { #(#later_names,)* form }: #mirror) -> Self {
                let #released { #(#names),* } = form.into();
                Self { #(#later_names,)* #(#names),* }
            }
        }

        impl From<#form> for #name {
            fn from(form: #form) -> Self {
                #mirror { #(#later_names: Default::default(),)* form }.into()
            }
        }
    };
    (mirror.to_string(), definition)
}

/// Generates the mirror of an enum that has `old` variants. The mirror contains `all` variants, and each of them holds one value.
pub(crate) fn of_enum(name: &Ident, all: &[Variant], old: &[Ident]) -> (String, TokenStream) {
    let mirror = format_ident!("Encoded{name}");
    let kept = Vec::from_iter(all.iter().map(|variant| &variant.ident).filter(|ident| !old.contains(ident)));
    let definition = quote! {
        #[derive(::serde::Serialize, ::serde::Deserialize)]
        pub(crate) enum #mirror { #(#all),* }

        impl #mirror {
            /// Converts a value to the mirror's variant of the same name.
            pub(crate) fn like(value: #name) -> Self {
                match value { #(#name::#kept(content) => Self::#kept(content),)* }
            }
        }

        impl From<#mirror> for #name {
            fn from(value: #mirror) -> Self {
                match value {
                    #(#mirror::#kept(content) => Self::#kept(content),)*
                    #(#mirror::#old(form) => (*form).into(),)*
                }
            }
        }
    };
    (mirror.to_string(), definition)
}
