//! The client's side of OpenID Connect: the authorization code flow, with PKCE. The provider's description and keys are fetched for
//! each login, so there is nothing to refresh when it replaces a key.

use std::future::Future;
use std::pin::Pin;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use openidconnect::core::{
    CoreAuthenticationFlow, CoreClient, CoreClientAuthMethod, CoreGenderClaim, CoreProviderMetadata,
};
use openidconnect::{
    AdditionalClaims, AsyncHttpClient, AuthType, AuthorizationCode, ClientId, ClientSecret, CsrfToken,
    HttpRequest, HttpResponse, IssuerUrl, Nonce, OAuth2TokenResponse, PkceCodeChallenge, PkceCodeVerifier,
    RedirectUrl, RequestTokenError, Scope, UserInfoClaims,
};
use reqwest::Url;
use rscaler_raft::model::{FederatedLogin, IdentityProvider, misleads};
use rscaler_raft::secrets::sha256;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::client::Trust;

/// How long one request to a provider may take. A login makes up to four.
const PATIENCE: Duration = Duration::from_secs(8);
const ANSWER_BYTES_MAX: usize = 1 << 20;

/// Why a login has failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Error {
    /// The provider can't be reached, or does not follow the protocol.
    #[error("{0}")]
    Unusable(String),
    /// It does not vouch for this login.
    #[error("{0}")]
    Refused(String),
}

/// What a provider says about somebody who has logged in.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Person {
    pub(crate) name: String,
    /// As the provider names them.
    pub(crate) groups: Vec<String>,
}

/// One login.
pub(crate) struct Attempt<'a> {
    pub(crate) provider: &'a IdentityProvider,
    /// Where the provider sends the browser back to.
    pub(crate) callback: Url,
    /// A random text that only this browser has.
    pub(crate) seed: &'a str,
}

impl Attempt<'_> {
    /// The address at which the person logs in.
    pub(crate) async fn url(&self) -> Result<String, Error> {
        let (_, description) = self.discover().await?;
        if !is_protected(description.authorization_endpoint().url()) {
            return Err(Error::Unusable(
                "its authorization_endpoint does not begin with https://".to_string(),
            ));
        }
        let client = CoreClient::from_provider_metadata(description, self.client_id(), None);
        let client = client.set_redirect_uri(RedirectUrl::from_url(self.callback.clone()));
        let (state, nonce) = (CsrfToken::new(self.derived("state")), Nonce::new(self.derived("nonce")));
        let request = client
            .authorize_url(CoreAuthenticationFlow::AuthorizationCode, || state, || nonce)
            .add_scopes(
                self.provider.scopes.iter().filter(|scope| *scope != "openid").cloned().map(Scope::new),
            )
            .set_pkce_challenge(PkceCodeChallenge::from_code_verifier_sha256(&self.verifier()));
        Ok(request.url().0.into())
    }

    pub(crate) fn has_state(&self, state: &str) -> bool {
        // Comparing hashes instead of the values prevents timing attacks.
        sha256(&[state.as_bytes()]) == sha256(&[self.derived("state").as_bytes()])
    }

    /// Exchanges the code for the provider's signed word on who has logged in.
    pub(crate) async fn person(&self, secret: Option<String>, code: String) -> Result<Person, Error> {
        let (http, description) = self.discover().await?;
        let methods = description.token_endpoint_auth_methods_supported();
        let takes_basic =
            methods.is_none_or(|methods| methods.contains(&CoreClientAuthMethod::ClientSecretBasic));
        let client =
            CoreClient::from_provider_metadata(description, self.client_id(), secret.map(ClientSecret::new))
                .set_auth_type(if takes_basic { AuthType::BasicAuth } else { AuthType::RequestBody })
                .set_redirect_uri(RedirectUrl::from_url(self.callback.clone()));
        let exchange =
            client.exchange_code(AuthorizationCode::new(code)).map_err(|error| unusable(&error))?;
        let tokens = exchange.set_pkce_verifier(self.verifier()).request_async(&http).await;
        let tokens = tokens.map_err(|error| match error {
            RequestTokenError::ServerResponse(answer) => {
                Error::Refused(format!("{:.300}", answer.to_string()))
            }
            other => unusable(&other),
        })?;
        let id_token = tokens.extra_fields().id_token();
        let id_token = id_token.ok_or_else(|| Error::Unusable("it has sent no ID token".to_string()))?;
        let verified = id_token.claims(&client.id_token_verifier(), &Nonce::new(self.derived("nonce")));
        let subject = verified.map_err(|error| Error::Refused(causes(&error)))?.subject().clone();
        let mut claims = payload(&id_token.to_string()).unwrap_or_default();
        if claims.get("azp").is_some_and(|party| *party != self.provider.client_id) {
            return Err(Error::Refused("its ID token was issued to another client".to_string()));
        }
        // Many providers keep their tokens short, and tell the rest only if they are asked.
        if (name(&claims, self.provider).is_none() || claim(&claims, &self.provider.groups_claim).is_none())
            && let Ok(request) = client.user_info(tokens.access_token().clone(), Some(subject))
        {
            let more: UserInfoClaims<OtherClaims, CoreGenderClaim> =
                request.request_async(&http).await.map_err(|error| unusable(&error))?;
            if let Ok(Value::Object(more)) = serde_json::to_value(more) {
                claims = merged(claims, more);
            }
        }
        person(&claims, self.provider)
    }

    async fn discover(&self) -> Result<(Http, CoreProviderMetadata), Error> {
        let trust = self.provider.ca.clone().map_or(Trust::System, |pem| Trust::Named(pem.into_bytes()));
        let client = reqwest::Client::builder()
            .tls_backend_preconfigured(trust.client_config().map_err(|error| unusable(&error))?)
            // A redirect would take the client's secret elsewhere.
            .redirect(reqwest::redirect::Policy::none())
            .timeout(PATIENCE);
        let http = Http(client.build().map_err(|error| unusable(&error))?);
        let issuer = IssuerUrl::new(self.provider.issuer.clone()).map_err(|error| unusable(&error))?;
        let description =
            CoreProviderMetadata::discover_async(issuer, &http).await.map_err(|error| unusable(&error))?;
        Ok((http, description))
    }

    fn client_id(&self) -> ClientId {
        ClientId::new(self.provider.client_id.clone())
    }

    fn verifier(&self) -> PkceCodeVerifier {
        PkceCodeVerifier::new(self.derived("verifier"))
    }

    fn derived(&self, purpose: &str) -> String {
        URL_SAFE_NO_PAD.encode(sha256(&[purpose.as_bytes(), b"/", self.seed.as_bytes()]))
    }
}

/// Whether nobody on the way to this address can read or change what is sent.
pub(crate) fn is_protected(url: &Url) -> bool {
    let is_local = matches!(url.host_str(), Some("localhost" | "127.0.0.1" | "[::1]"));
    url.scheme() == "https" || url.scheme() == "http" && is_local
}

#[derive(Debug, Serialize, Deserialize)]
struct OtherClaims(Map<String, Value>);

impl AdditionalClaims for OtherClaims {}

/// All claims of a token that was verified.
fn payload(token: &str) -> Option<Map<String, Value>> {
    serde_json::from_slice(&URL_SAFE_NO_PAD.decode(token.split('.').nth(1)?).ok()?).ok()
}

/// Names of claims may be addresses with dots, so the whole name is tried first.
fn claim<'a>(claims: &'a Map<String, Value>, name: &str) -> Option<&'a Value> {
    let nested =
        || name.split_once('.').and_then(|(first, rest)| claim(claims.get(first)?.as_object()?, rest));
    claims.get(name).or_else(nested)
}

/// The claims of the ID token, and those of `more` that it lacks. `email_verified` stays with its address.
fn merged(mut token: Map<String, Value>, mut more: Map<String, Value>) -> Map<String, Value> {
    if token.get("email") != more.get("email") {
        if token.contains_key("email") { &mut more } else { &mut token }.remove("email_verified");
    }
    more.append(&mut token);
    more
}

/// An address counts only if the provider has verified it. Otherwise people could act under that of a colleague.
fn name<'a>(claims: &'a Map<String, Value>, provider: &IdentityProvider) -> Option<&'a Value> {
    let is_verified = claims.get("email_verified").is_some_and(|it| *it == true || *it == "true");
    claim(claims, &provider.user_claim).filter(|_| is_verified || provider.user_claim != "email")
}

fn person(claims: &Map<String, Value>, provider: &IdentityProvider) -> Result<Person, Error> {
    let named = name(claims, provider);
    let fits =
        |name: &&str| (1..=FederatedLogin::USER_BYTES_MAX).contains(&name.len()) && !name.contains(misleads);
    let name = named.into_iter().chain(claims.get("sub")).filter_map(Value::as_str).find(fits);
    let name =
        name.ok_or_else(|| Error::Unusable("it has sent no usable name for the person".to_string()))?;
    let groups = match claim(claims, &provider.groups_claim) {
        Some(Value::Array(groups)) => groups.iter().filter_map(Value::as_str).map(str::to_string).collect(),
        Some(Value::String(group)) => vec![group.clone()],
        _ => Vec::new(),
    };
    Ok(Person { name: name.to_string(), groups })
}

fn unusable(error: &dyn std::error::Error) -> Error {
    Error::Unusable(causes(error))
}

fn causes(error: &dyn std::error::Error) -> String {
    let all: Vec<String> =
        std::iter::successors(Some(error), |error| error.source()).map(ToString::to_string).collect();
    format!("{:.400}", all.join(": "))
}

/// Sends the library's requests, with limits.
struct Http(reqwest::Client);

impl<'c> AsyncHttpClient<'c> for Http {
    type Error = Error;
    type Future = Pin<Box<dyn Future<Output = Result<HttpResponse, Error>> + Send + 'c>>;

    fn call(&'c self, request: HttpRequest) -> Self::Future {
        Box::pin(async move {
            let request = reqwest::Request::try_from(request).map_err(|error| unusable(&error))?;
            if !is_protected(request.url()) {
                return Err(Error::Unusable(format!("{} does not begin with https://", request.url())));
            }
            let mut answer = self.0.execute(request).await.map_err(|error| unusable(&error))?;
            let mut response = HttpResponse::new(Vec::new());
            (*response.status_mut(), *response.headers_mut()) = (answer.status(), answer.headers().clone());
            while let Some(chunk) = answer.chunk().await.map_err(|error| unusable(&error))? {
                if response.body().len() + chunk.len() > ANSWER_BYTES_MAX {
                    return Err(Error::Unusable("its answer has more than 1 MiB".to_string()));
                }
                response.body_mut().extend_from_slice(&chunk);
            }
            Ok(response)
        })
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;

    fn read(groups_claim: &str, claims: Value) -> (String, Vec<String>) {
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
        let Person { name, groups } = person(claims.as_object().unwrap(), &provider).unwrap();
        (name, groups)
    }

    #[test]
    fn groups_are_found_as_common_providers_send_them() {
        for (claim, claims) in [
            ("groups", json!({"sub": "1", "groups": ["ops", 7]})),
            ("groups", json!({"sub": "1", "groups": "ops"})),
            ("realm_access.roles", json!({"sub": "1", "realm_access": {"roles": ["ops"]}})),
            ("https://example.org/groups", json!({"sub": "1", "https://example.org/groups": ["ops"]})),
        ] {
            assert_eq!(read(claim, claims).1, ["ops"], "{claim}");
        }
    }

    #[test]
    fn the_word_that_an_address_is_verified_does_not_pass_to_another_one() {
        let (verified, ada) =
            (json!({"email_verified": true}), json!({"sub": "1", "email": "ada@example.org"}));
        for (token, more) in [(&verified, &ada), (&ada, &verified)] {
            let claims = merged(token.as_object().unwrap().clone(), more.as_object().unwrap().clone());
            assert_eq!(read("groups", claims.into()).0, "1");
        }
    }

    #[test]
    fn a_name_that_cannot_be_believed_or_shown_gives_way_to_the_subject() {
        for (claims, name) in [
            (json!({"sub": "1", "email": "ada@example.org", "email_verified": true}), "ada@example.org"),
            (json!({"sub": "1", "email": "ada@example.org"}), "1"),
            (json!({"sub": "1", "email": "ada@example.org", "email_verified": false}), "1"),
            (json!({"sub": "1", "email": "ada\u{2028}user/root", "email_verified": true}), "1"),
            (json!({"sub": "1", "email": "a".repeat(200), "email_verified": true}), "1"),
        ] {
            assert_eq!(read("groups", claims).0, name);
        }
    }
}
