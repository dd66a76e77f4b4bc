use std::fmt;
use std::str::FromStr;

use rscaler_model::Kind;
use serde::de::{self, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use utoipa::openapi::RefOr;
use utoipa::openapi::schema::{ObjectBuilder, Schema, Type};
use utoipa::{PartialSchema, ToSchema};

use crate::plane::rights::has_role;
use crate::{Document, FieldError, Fields, Filter, GivenRights, Grant, Name, Role, Span, Time};

/// An API token for programs and the command line. The control plane generates its secret text and returns it only
/// once, in the answer that creates the token. Only a hash of it is stored.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Token {
    /// What a program with this token may do in the whole control plane: `push` only pushes samples, `query` only queries them,
    /// `viewer` reads, `operator` also runs actions, `admin` does everything. Empty: only what `grants` and `groups` allow.
    pub role: Option<Role>,
    /// With `role`: whether terminals may be opened and replayed. Default: yes for operators and admins.
    pub terminals: Option<bool>,
    /// With `role`: whether secrets may be set, and used in commands. Default: yes for admins.
    pub secrets: Option<bool>,
    /// Further roles, each for some clusters or labels.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub grants: Vec<Grant>,
    /// The groups whose rights are added.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>)]
    pub groups: Vec<Name>,
    /// When it stops working: a time, or a duration such as `90d` after it was created. Empty: never.
    pub expires: Option<Expiry>,
    /// The person who created it, directly or through other tokens, such as `user/ada`.
    #[schema(read_only)]
    pub creator: Option<String>,
    /// The secret text of the token. Only in the answer that created it.
    #[schema(read_only)]
    pub token: Option<String>,
}

impl Token {
    /// A document with these rights.
    pub fn new(rights: GivenRights, expires: Option<Expiry>) -> Token {
        let GivenRights { role, terminals, secrets, grants, groups } = rights;
        Token { role, terminals, secrets, grants, groups, expires, creator: None, token: None }
    }

    /// Returns the token's role, grants and groups.
    pub fn rights(&self) -> GivenRights {
        let Token { role, terminals, secrets, grants, groups, .. } = self.clone();
        GivenRights { role, terminals, secrets, grants, groups }
    }
}

impl fmt::Debug for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Token")
            .field("rights", &self.rights())
            .field("expires", &self.expires)
            .field("token", &"***")
            .finish()
    }
}

impl Document for Token {
    const KIND: Kind = Kind::Token;
    const FILTERS: &'static [Filter<rscaler_model::Token>] = &[
        ("role", "Only those with this role.", |token, _, role| has_role(&token.rights, role)),
        ("creator", "Only those that this person has created, such as `user/ada`.", |token, _, creator| {
            token.creator.as_deref() == Some(creator)
        }),
    ];
    type Content = rscaler_model::Token;

    fn convert(self) -> Result<Fields, Vec<FieldError>> {
        Ok(Fields::Token(self))
    }

    fn show(token: &rscaler_model::Token) -> Self {
        let expires = token.expires.map(|at| Expiry::At(at.into()));
        Token { creator: token.creator.clone(), ..Token::new((&token.rights).into(), expires) }
    }
}

/// When a token expires: a time, such as `"2026-02-03T04:05:06Z"`, or a duration after its creation, such as `"90d"`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Expiry {
    /// The token expires at this fixed time.
    At(Time),
    /// This long after the token was created.
    After(Span),
}

impl FromStr for Expiry {
    type Err = String;

    fn from_str(text: &str) -> Result<Expiry, String> {
        if let Ok(span) = text.parse() {
            return Ok(Expiry::After(span));
        }
        text.parse().map(Expiry::At).map_err(|_| {
            let shown: String = text.chars().take(40).collect();
            format!(
                "`{shown}` is neither a duration such as \"90d\" nor a time such as \"2026-02-03T04:05:06Z\""
            )
        })
    }
}

impl Serialize for Expiry {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Expiry::At(time) => time.serialize(serializer),
            Expiry::After(span) => span.serialize(serializer),
        }
    }
}

impl<'de> Deserialize<'de> for Expiry {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Expiry, D::Error> {
        struct ExpiryVisitor;
        impl Visitor<'_> for ExpiryVisitor {
            type Value = Expiry;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a duration such as \"90d\" or a time such as \"2026-02-03T04:05:06Z\"")
            }
            fn visit_str<E: de::Error>(self, text: &str) -> Result<Expiry, E> {
                text.parse().map_err(E::custom)
            }
        }
        deserializer.deserialize_any(ExpiryVisitor)
    }
}

impl PartialSchema for Expiry {
    fn schema() -> RefOr<Schema> {
        ObjectBuilder::new()
            .schema_type(Type::String)
            .description(Some("A time in RFC 3339 format, or a duration after the token was created."))
            .examples([serde_json::json!("90d")])
            .into()
    }
}

impl ToSchema for Expiry {}
