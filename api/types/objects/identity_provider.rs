use std::collections::BTreeMap;

use rscaler_model::{Kind, Name, Spec};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{Credential, Document, FieldError, Fields};

/// An OpenID Connect provider for single sign-on. Register `https://PEER/login/callback` there as a redirect address, for each address
/// at which people open the web page. Every change of this object ends the logins that came from it.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct IdentityProvider {
    /// The provider's address, exactly as it writes it in `/.well-known/openid-configuration`.
    #[schema(example = "https://login.example.org/realms/main")]
    pub issuer: String,
    /// The name under which rscaler is registered there.
    pub client_id: String,
    /// The secret of that registration. Empty for a public client.
    pub client_secret: Option<Credential>,
    /// Maps each group of the provider to a group of rscaler. People who are in none of these groups can't log in.
    #[schema(value_type = BTreeMap<String, String>)]
    pub groups: BTreeMap<String, Name>,
    /// The scopes to ask for besides `openid`. Dex and Okta send groups only with the scope `groups`; Google refuses it.
    #[serde(default = "usual_scopes")]
    #[schema(default = usual_scopes)]
    pub scopes: Vec<String>,
    /// The claim that names a person in events. If it is missing, `sub` is used.
    #[serde(default = "usual_user_claim")]
    #[schema(default = "email")]
    pub user_claim: String,
    /// The claim that lists a person's groups. Dots lead into objects, as in `realm_access.roles`. `email` counts only if
    /// the provider has verified it.
    #[serde(default = "usual_groups_claim")]
    #[schema(default = "groups")]
    pub groups_claim: String,
    /// The certificates to trust, as PEM. Empty: the system's trusted certificates.
    pub ca: Option<String>,
}

fn usual_scopes() -> Vec<String> {
    vec!["profile".to_string(), "email".to_string()]
}

fn usual_user_claim() -> String {
    "email".to_string()
}

fn usual_groups_claim() -> String {
    "groups".to_string()
}

impl Document for IdentityProvider {
    const KIND: Kind = Kind::IdentityProvider;
    type Content = rscaler_model::IdentityProvider;

    fn convert(self) -> Result<Fields, Vec<FieldError>> {
        let IdentityProvider {
            issuer,
            client_id,
            client_secret,
            groups,
            scopes,
            user_claim,
            groups_claim,
            ca,
        } = self;
        if !issuer.parse().is_ok_and(|url| is_protected(&url)) || issuer.contains("/.well-known/") {
            let detail = "an address that begins with https://, without `/.well-known/...` at its end";
            return Err(vec![FieldError::new("/issuer", detail)]);
        }
        if ca.as_ref().is_some_and(|pem| rscaler_trust::named(Some(pem.as_bytes())).is_err()) {
            return Err(vec![FieldError::new(
                "/ca",
                "certificates as text, each beginning with `-----BEGIN CERTIFICATE-----`",
            )]);
        }
        Ok(Fields::Credentials(Box::new(move |seal| {
            let client_secret = seal("client_secret", client_secret)?;
            let provider = rscaler_model::IdentityProvider {
                issuer,
                client_id,
                client_secret,
                scopes,
                user_claim,
                groups_claim,
                groups,
                ca,
            };
            Ok(Spec::IdentityProvider(Box::new(provider)))
        })))
    }

    fn show(provider: &rscaler_model::IdentityProvider) -> Self {
        let rscaler_model::IdentityProvider {
            issuer,
            client_id,
            client_secret,
            scopes,
            user_claim,
            groups_claim,
            groups,
            ca,
        } = provider.clone();
        let client_secret = client_secret.as_ref().map(Into::into);
        IdentityProvider { issuer, client_id, client_secret, groups, scopes, user_claim, groups_claim, ca }
    }
}

/// Whether the traffic to this address is safe from being read or changed on the network.
pub fn is_protected(url: &reqwest::Url) -> bool {
    let is_local = matches!(url.host_str(), Some("localhost" | "127.0.0.1" | "[::1]"));
    url.scheme() == "https" || url.scheme() == "http" && is_local
}
