//! Reads a person's name and groups from the claims of a provider, and says why there are no groups.

use rscaler_model::{FederatedLogin, IdentityProvider, misleads};
use serde_json::{Map, Value};

use super::Error;

/// Claims that people may enter themselves, each with the claim that says whether the provider has verified it.
const VERIFIED_BY: [(&str, &str); 2] =
    [("email", "email_verified"), ("phone_number", "phone_number_verified")];
/// Claims about the token itself. They never contain groups, so messages do not list them.
const OF_THE_TOKEN: [&str; 14] = [
    "acr",
    "amr",
    "at_hash",
    "aud",
    "auth_time",
    "azp",
    "exp",
    "iat",
    "iss",
    "jti",
    "nbf",
    "nonce",
    "sid",
    "sub",
];
/// How many names of claims a message lists.
const LISTED_MAX: usize = 20;

/// What a provider says about somebody who has logged in.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Person {
    pub(crate) name: String,
    /// The person's groups as the provider names them, or the reason why there are none.
    pub(crate) groups: Result<Vec<String>, NoGroups>,
}

/// Why the claims contain no groups. In the messages, "it" is the provider.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum NoGroups {
    #[error("it has sent no groups in the claim `{claim}`")]
    NotSent { claim: String },
    #[error("it has not verified the `{claim}` of this person")]
    Unverified { claim: String },
    #[error(
        "this person has too many groups for a token; let it send only the groups that are assigned to the application"
    )]
    TooMany,
    #[error(
        "it has sent no groups in the claim `{claim}`; in Keycloak, turn on `Add to ID token` at the mapper of these roles"
    )]
    KeycloakRolesNotSent { claim: String },
    #[error("it has sent no groups in the claim `{claim}`; add `groups` to `scopes`")]
    ScopeMissing { claim: String },
    #[error("it has sent no groups in the claim `{claim}`, only {}", quoted_claims(.others))]
    OnlyOtherClaims { claim: String, others: Vec<String> },
}

/// Lists the names of claims for a message. They come from the provider, so they are shortened and made safe to show.
fn quoted_claims(names: &[String]) -> String {
    Vec::from_iter(names.iter().map(|name| format!("`{:.80}`", name.replace(misleads, " ")))).join(", ")
}

/// The claims of an ID token, and perhaps of the endpoint `userinfo`.
#[derive(Default)]
pub(super) struct Claims(pub(super) Map<String, Value>);

impl Claims {
    /// Adds the missing claims from `more`. A flag such as `email_verified` is kept only with the value that it came with.
    pub(super) fn complete(&mut self, mut more: Map<String, Value>) {
        for (name, verified) in VERIFIED_BY {
            if self.0.get(name) != more.get(name) {
                if self.0.contains_key(name) { &mut more } else { &mut self.0 }.remove(verified);
            }
        }
        more.append(&mut self.0);
        self.0 = more;
    }

    /// Returns a claim, unless it is an unverified email address or phone number. With such a claim, people could take the name and the
    /// role of a colleague.
    pub(super) fn trusted(&self, name: &str) -> Option<&Value> {
        let is_trusted = VERIFIED_BY.iter().all(|(claim, verified)| *claim != name || self.is_true(verified));
        if is_trusted { find(&self.0, name) } else { None }
    }

    fn is_true(&self, claim: &str) -> bool {
        self.0.get(claim).is_some_and(|flag| *flag == true || *flag == "true")
    }

    /// Whether the provider says that this claim has to be fetched elsewhere. Entra ID does that with more than 200 groups.
    pub(super) fn is_elsewhere(&self, name: &str) -> bool {
        self.0.get("_claim_names").is_some_and(|names| names.get(name).is_some())
    }

    /// Reads the person's name and groups. `offers_groups` says whether the provider has a scope `groups`.
    pub(super) fn person(&self, provider: &IdentityProvider, offers_groups: bool) -> Result<Person, Error> {
        let names = self.trusted(&provider.user_claim).into_iter().chain(self.0.get("sub"));
        let name = names.filter_map(Value::as_str).find(|name| is_usable_name(name));
        let name =
            name.ok_or_else(|| Error::Unusable("it has sent no usable name for the person".to_string()))?;
        let groups = self.trusted(&provider.groups_claim).map(groups).filter(|groups| !groups.is_empty());
        let groups = groups.ok_or_else(|| self.why_no_groups(provider, offers_groups));
        Ok(Person { name: name.to_string(), groups })
    }

    fn why_no_groups(&self, provider: &IdentityProvider, offers_groups: bool) -> NoGroups {
        let claim = provider.groups_claim.clone();
        if self.trusted(&claim).is_some() {
            NoGroups::NotSent { claim }
        } else if self.0.contains_key(&claim) {
            NoGroups::Unverified { claim }
        } else if self.is_elsewhere(&claim) {
            NoGroups::TooMany
        } else if claim.starts_with("realm_access.") || claim.starts_with("resource_access.") {
            NoGroups::KeycloakRolesNotSent { claim }
        } else if offers_groups && !provider.scopes.iter().any(|scope| scope == "groups") {
            NoGroups::ScopeMissing { claim }
        } else {
            let others = self.0.keys().filter(|name| !OF_THE_TOKEN.contains(&name.as_str()));
            let others = Vec::from_iter(others.take(LISTED_MAX).cloned());
            if others.is_empty() {
                NoGroups::NotSent { claim }
            } else {
                NoGroups::OnlyOtherClaims { claim, others }
            }
        }
    }
}

fn is_usable_name(name: &str) -> bool {
    (1..=FederatedLogin::USER_BYTES_MAX).contains(&name.len()) && !name.contains(misleads)
}

/// Looks up a claim, which may be nested. The whole name is tried first, because a claim's name may be a URL with dots.
fn find<'a>(claims: &'a Map<String, Value>, name: &str) -> Option<&'a Value> {
    if let Some(claim) = claims.get(name) {
        return Some(claim);
    }
    let (first, rest) = name.split_once('.')?;
    find(claims.get(first)?.as_object()?, rest)
}

fn groups(claim: &Value) -> Vec<String> {
    match claim {
        Value::Array(groups) => groups.iter().filter_map(Value::as_str).map(str::to_string).collect(),
        Value::String(group) => vec![group.clone()],
        // Zitadel's roles are keys, each with the organisations that have granted it.
        Value::Object(roles) => {
            let granted = roles.iter().filter(|(_, by)| by.as_object().is_some_and(|by| !by.is_empty()));
            granted.map(|(role, _)| role.clone()).collect()
        }
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;

    fn claims(value: &Value) -> Claims {
        Claims(value.as_object().unwrap().clone())
    }

    fn read(groups_claim: &str, claims: &Claims) -> Person {
        let provider = IdentityProvider {
            issuer: String::new(),
            client_id: String::new(),
            client_secret: None,
            scopes: Vec::new(),
            user_claim: "email".to_string(),
            groups_claim: groups_claim.to_string(),
            groups: Default::default(),
            ca: None,
        };
        claims.person(&provider, false).unwrap()
    }

    #[test]
    fn groups_are_found_as_common_providers_send_them() {
        for (claim, sent) in [
            ("groups", json!({"sub": "1", "groups": ["ops", 7]})),
            ("groups", json!({"sub": "1", "groups": "ops"})),
            (
                "roles",
                json!({"sub": "1", "roles": {"ops": {"7": "example.org"}, "admin": {}, "root": false}}),
            ),
            ("realm_access.roles", json!({"sub": "1", "realm_access": {"roles": ["ops"]}})),
            ("https://example.org/groups", json!({"sub": "1", "https://example.org/groups": ["ops"]})),
        ] {
            assert_eq!(read(claim, &claims(&sent)).groups.unwrap(), ["ops"], "{claim}");
        }
    }

    #[test]
    fn the_word_that_an_address_is_verified_does_not_pass_to_another_one() {
        for (claim, verified) in VERIFIED_BY {
            let verified = json!({verified: true});
            let ada = json!({"sub": "1", claim: "ada"});
            for (token, more) in [(&verified, &ada), (&ada, &verified)] {
                let mut all = claims(token);
                all.complete(claims(more).0);
                let Person { name, groups } = read(claim, &all);
                assert_eq!(name, "1");
                assert!(groups.unwrap_err().to_string().contains("not verified"), "{claim}");
            }
        }
    }

    #[test]
    fn a_name_that_cannot_be_believed_or_shown_gives_way_to_the_subject() {
        for (sent, name) in [
            (json!({"sub": "1", "email": "ada@example.org", "email_verified": true}), "ada@example.org"),
            (json!({"sub": "1", "email": "ada@example.org"}), "1"),
            (json!({"sub": "1", "email": "ada@example.org", "email_verified": false}), "1"),
            (json!({"sub": "1", "email": "ada\u{2028}user/root", "email_verified": true}), "1"),
            (json!({"sub": "1", "email": "a".repeat(200), "email_verified": true}), "1"),
        ] {
            assert_eq!(read("groups", &claims(&sent)).name, name);
        }
    }
}
