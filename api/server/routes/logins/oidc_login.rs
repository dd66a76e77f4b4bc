//! Logins at identity providers. The page begins one here and sends the browser to the provider, which sends it back to the page
//! at `/login/callback`. The page then starts a session with what the provider has answered ([`super::session`]).
//!
//! Peers remember nothing meanwhile. All that ties the answer to this browser is derived from a random cookie.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use rscaler_access::caller;
use rscaler_model::secrets::random;
use rscaler_model::{Actor, FederatedLogin, IdentityProvider, Kind, Name, misleads};
use warp::http::{StatusCode, header};

use super::login::Basis;
use super::session;
use crate::auth;
use crate::context::Context;
use crate::oidc::{self, Attempt, Person};
use crate::request::{Request, missing};
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use rscaler_access::Access;
use rscaler_access::caller::{LOGIN_LABEL, PASSWORD_LABEL};
use rscaler_types::Problem;
use rscaler_types::{LoginProvider, LoginProviders, ProviderAnswer, Redirect};

/// This cookie identifies a login that is in progress. Its value is `PROVIDER/RANDOM`.
const COOKIE: &str = "rscaler_login";
/// How long a person may take to log in at the provider.
const LIFE: Duration = Duration::from_secs(15 * 60);

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get("/api/v1/login/providers", Access::Public, "Lists the identity providers at which people can log in", list)
            .answers::<LoginProviders>(200, "Their names."),
        Endpoint::post("/api/v1/login/providers/{name}", Access::Public, "Begins a login at an identity provider", begin)
            .describe(
                "For the web page. The answer sets a cookie. The provider sends the browser back to `/login/callback` at the address in \
                 the header `Origin`, with `code` and `state` for `POST /api/v1/session`. `Idempotency-Key` is ignored here.",
            )
            .answers::<Redirect>(200, "Where the browser has to go."),
    ]
}

async fn list(request: Request) -> Answer {
    request.query()?.finish()?;
    let providers = request.ctx.handle().read(|state| {
        state
            .objects_of(Kind::IdentityProvider)
            .map(|(name, _)| LoginProvider { name: name.clone() })
            .collect()
    });
    let no_users = request.ctx.handle().read(|state| state.objects_of(Kind::User).next().is_none());
    reply::ok(&LoginProviders { providers, no_users })
}

async fn begin(request: Request) -> Answer {
    request.query()?.finish()?;
    request.ctx.limiter().check_login(request.address)?;
    let name = request.name(0, Kind::IdentityProvider)?;
    let (provider, _) = find(&request.ctx, &name)?;
    let cookie =
        format!("{name}/{}", hex::encode(random::<32>().map_err(|error| Problem::internal(&error))?));
    let url = attempt(&request, &provider, &cookie)?.url().await.map_err(|error| failed(&name, error))?;
    let mut response = reply::ok(&Redirect { url })?;
    session::set_cookie(&request, &mut response, COOKIE, &cookie, LIFE)?;
    Ok(response)
}

/// Asks the provider who has logged in.
pub(crate) async fn finish(request: &Request, answer: ProviderAnswer) -> Result<Basis, Problem> {
    let ctx = &request.ctx;
    let basis = async {
        let cookie = auth::cookie(&request.headers, COOKIE).ok_or_else(not_begun)?;
        let name = cookie.split_once('/').and_then(|(name, _)| Name::new(name).ok()).ok_or_else(not_begun)?;
        let (provider, mark) = find(ctx, &name)?;
        let attempt = attempt(request, &provider, cookie)?;
        if !attempt.has_state(&answer.state) {
            return Err(not_begun());
        }
        let secret = provider.client_secret.as_ref().map(|secret| {
            ctx.handle().read(|state| {
                ctx.open_credential(state, (Kind::IdentityProvider, &name, "client_secret"), secret)
            })
        });
        let secret = secret.transpose()?;
        let person = attempt.person(secret, answer.code).await.map_err(|error| failed(&name, error))?;
        basis(request, name, &provider, mark, person)
    };
    basis.await.inspect_err(|problem| {
        if problem.status == 401 {
            ctx.login_failures().count(request.address, None);
        }
    })
}

fn not_begun() -> Problem {
    Problem::unauthenticated("this login was not begun in this browser, or too long ago: log in again")
}

fn basis(
    request: &Request,
    name: Name,
    provider: &IdentityProvider,
    mark: String,
    person: Person,
) -> Result<Basis, Problem> {
    let actor = Actor::Federated(name.clone(), person.name.as_str().into());
    let groups: BTreeSet<&Name> =
        person.groups.iter().flatten().filter_map(|theirs| provider.groups.get(theirs)).collect();
    if groups.is_empty() {
        let why = match &person.groups {
            Ok(theirs) => {
                let named: Vec<String> = theirs.iter().take(10).map(|group| quoted_group(group)).collect();
                format!("identity-provider `{name}` lists none of the groups {}", named.join(", "))
            }
            Err(no_groups) => no_groups.to_string(),
        };
        let detail = format!("`{name}` knows `{}`, who has no role here: {why}", person.name);
        request.ctx.refusals().count(request.origin_of(actor, None), format!("a log-in: {detail}"));
        return Err(Problem::forbidden(detail));
    }
    Ok(Basis {
        labels: BTreeMap::from([
            (LOGIN_LABEL.to_string(), actor.to_string()),
            (PASSWORD_LABEL.to_string(), mark),
        ]),
        description: format!("a login of {actor}"),
        federated: Some(FederatedLogin {
            provider: name,
            user: person.name,
            groups: groups.into_iter().cloned().collect(),
        }),
        actor,
    })
}

fn quoted_group(group: &str) -> String {
    format!("`{:.80}`", group.replace(misleads, " "))
}

/// The provider with its [`rscaler_access::caller::provider_mark`].
fn find(ctx: &Context, name: &Name) -> Result<(IdentityProvider, String), Problem> {
    let found = ctx.handle().read(|state| {
        let object = state.object(Kind::IdentityProvider, name)?;
        Some((object.spec.get::<IdentityProvider>()?.clone(), caller::provider_mark(object)))
    });
    found.ok_or_else(|| missing(Kind::IdentityProvider, name))
}

/// Builds a login attempt whose callback URL comes from the header `Origin`. The header is not checked here, because the provider decides
/// to which URLs it redirects.
fn attempt<'a>(
    request: &Request,
    provider: &'a IdentityProvider,
    cookie: &'a str,
) -> Result<Attempt<'a>, Problem> {
    let origin = request.headers.get(header::ORIGIN).and_then(|origin| origin.to_str().ok());
    let base = crate::proxy::base_path(&request.headers);
    let callback = origin.and_then(|origin| format!("{origin}{base}/login/callback").parse().ok());
    let callback = callback.ok_or_else(|| {
        Problem::malformed("this needs the header `Origin` with the address of the web page")
    })?;
    Ok(Attempt { provider, callback, seed: cookie })
}

fn failed(name: &Name, error: oidc::Error) -> Problem {
    tracing::warn!(provider = %name, %error, "a login at an identity provider failed");
    match error {
        oidc::Error::Unusable(why) => Problem::new(
            StatusCode::BAD_GATEWAY,
            "provider_failed",
            format!("identity-provider `{name}` can't be used: {why}"),
        ),
        oidc::Error::Refused(why) => {
            Problem::unauthenticated(format!("the login at `{name}` has failed: {why}"))
        }
    }
}
