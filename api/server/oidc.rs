//! The client's side of OpenID Connect: the authorization code flow, with PKCE. The provider's description and keys are fetched for
//! each login, so there is nothing to refresh when it replaces a key.

mod claims;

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
use rscaler_model::IdentityProvider;
use rscaler_model::secrets::sha256;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use self::claims::Claims;
pub(crate) use self::claims::Person;
use rscaler_types::is_protected;

/// How long one request to a provider may take. A login makes up to four.
const TIMEOUT: Duration = Duration::from_secs(8);
const ANSWER_BYTES_MAX: usize = 1 << 20;

/// Why a login has failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Error {
    /// The provider can't be reached, or does not follow the protocol.
    #[error("{0}")]
    Unusable(String),
    /// The provider did not confirm this login.
    #[error("{0}")]
    Refused(String),
}

/// One attempt to log in at an identity provider.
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
        let state = CsrfToken::new(self.derived("state"));
        let nonce = Nonce::new(self.derived("nonce"));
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

    /// Exchanges the authorization code for a signed ID token, and returns the person who has logged in.
    pub(crate) async fn person(&self, secret: Option<String>, code: String) -> Result<Person, Error> {
        let (http, description) = self.discover().await?;
        let offers_groups = description
            .scopes_supported()
            .is_some_and(|all| all.iter().any(|scope| scope.as_str() == "groups"));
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
        let mut claims = payload(&id_token.to_string()).map(Claims).unwrap_or_default();
        let is_ours = claims.0.get("azp").map(|party| *party == self.provider.client_id);
        if is_ours == Some(false) {
            return Err(Error::Refused("its ID token was issued to another client".to_string()));
        }
        // Zitadel names the project and all its clients as audiences. `azp` says which of them has asked.
        let subject = {
            let verifier =
                client.id_token_verifier().set_other_audience_verifier_fn(move |_| is_ours == Some(true));
            let verified = id_token.claims(&verifier, &Nonce::new(self.derived("nonce")));
            verified.map_err(|error| Error::Refused(causes(&error)))?.subject().clone()
        };
        let IdentityProvider { user_claim, groups_claim, .. } = self.provider;
        let reports_groups = claims.trusted(groups_claim).is_some() || claims.is_elsewhere(groups_claim);
        // Ask the `userinfo` endpoint for missing claims, because many providers leave them out of the ID token.
        if (!reports_groups || claims.trusted(user_claim).is_none())
            && let Ok(request) = client.user_info(tokens.access_token().clone(), Some(subject))
        {
            let more: Result<UserInfoClaims<OtherClaims, CoreGenderClaim>, _> =
                request.request_async(&http).await;
            match more.map(serde_json::to_value) {
                Ok(Ok(Value::Object(more))) => claims.complete(more),
                Ok(_) => {}
                // Continue without `userinfo`: the ID token has the groups, and its `sub` claim can name the person.
                Err(error) if reports_groups => {
                    tracing::warn!(issuer = %self.provider.issuer, error = %causes(&error), "userinfo failed");
                }
                Err(error) => {
                    let lack = format!("its ID token has no usable claim `{groups_claim}`");
                    return Err(Error::Unusable(format!("{lack}, and userinfo fails: {}", causes(&error))));
                }
            }
        }
        claims.person(self.provider, offers_groups)
    }

    async fn discover(&self) -> Result<(Http, CoreProviderMetadata), Error> {
        let tls = rscaler_trust::named(self.provider.ca.as_deref().map(str::as_bytes));
        let client = reqwest::Client::builder()
            .tls_backend_preconfigured(tls.map_err(|error| unusable(&error))?)
            // Don't follow redirects, because they could send the client secret to another server.
            .redirect(reqwest::redirect::Policy::none())
            .timeout(TIMEOUT);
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

#[derive(Debug, Serialize, Deserialize)]
struct OtherClaims(Map<String, Value>);

impl AdditionalClaims for OtherClaims {}

/// Decodes all claims of a token without verifying it. They must not be trusted until the token is verified.
fn payload(token: &str) -> Option<Map<String, Value>> {
    serde_json::from_slice(&URL_SAFE_NO_PAD.decode(token.split('.').nth(1)?).ok()?).ok()
}

fn unusable(error: &dyn std::error::Error) -> Error {
    Error::Unusable(causes(error))
}

fn causes(error: &dyn std::error::Error) -> String {
    format!("{:.400}", rscaler_util::errors::chain(error))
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
