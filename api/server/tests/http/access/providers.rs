//! Logins at a provider of OpenID Connect that sends tokens in the shapes of Auth0, Entra ID, Google, Keycloak and Zitadel.

mod logins;

use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use parking_lot::Mutex;
use reqwest::Url;
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING as ES256, EcdsaKeyPair, KeyPair};
use serde_json::{Value, json};
use tokio_util::task::AbortOnDropHandle;
use warp::Filter;
use warp::http::StatusCode;
use warp::path::FullPath;

use crate::support::{Answer, Fixture, http, start};

const CLIENT: &str = "rscaler";
const PAGE: &str = "https://peer.example.org";

/// What the provider will say about the next person.
#[derive(Default)]
struct NextLogin {
    id_token: String,
    /// `null` if asking for it fails.
    userinfo: Value,
}

/// A peer, and a provider that it knows as `corp`.
struct Scene {
    api: Fixture,
    issuer: String,
    key: EcdsaKeyPair,
    next_login: Arc<Mutex<NextLogin>>,
    _provider: AbortOnDropHandle<()>,
}

fn with(mut object: Value, more: &Value) -> Value {
    object.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    object
}

impl Scene {
    /// `path` ends the issuer, `scopes` are those that the provider offers, and `fields` are added to the document.
    async fn start(path: &str, scopes: &[&str], fields: Value) -> Scene {
        let random = SystemRandom::new();
        let key = EcdsaKeyPair::generate_pkcs8(&ES256, &random).unwrap();
        let key = EcdsaKeyPair::from_pkcs8(&ES256, key.as_ref(), &random).unwrap();
        let (x, y) = key.public_key().as_ref()[1..].split_at(32);
        let keys = json!({"keys": [
            // Keycloak also lists a key for encryption.
            {"kty": "RSA", "use": "enc", "alg": "RSA-OAEP", "kid": "0", "n": "AQAB", "e": "AQAB"},
            {"kty": "EC", "use": "sig", "crv": "P-256", "kid": "1",
             "x": URL_SAFE_NO_PAD.encode(x), "y": URL_SAFE_NO_PAD.encode(y)},
        ]});
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let base = format!("http://{}", listener.local_addr().unwrap());
        let issuer = format!("{base}{path}");
        let description = json!({
            "issuer": issuer, "authorization_endpoint": format!("{base}/authorize"), "jwks_uri": format!("{base}/keys"),
            "token_endpoint": format!("{base}/token"), "userinfo_endpoint": format!("{base}/userinfo"),
            "response_types_supported": ["code"], "subject_types_supported": ["public"], "scopes_supported": scopes,
            "id_token_signing_alg_values_supported": ["ES256"],
        });
        let next_login = Arc::new(Mutex::new(NextLogin::default()));
        let shared = Arc::clone(&next_login);
        let routes = warp::path::full().map(move |path: FullPath| {
            let next_login = shared.lock();
            let body = match path.as_str() {
                "/keys" => keys.clone(),
                "/token" => {
                    json!({"access_token": "opaque", "token_type": "Bearer", "id_token": next_login.id_token})
                }
                "/userinfo" => next_login.userinfo.clone(),
                _ => description.clone(),
            };
            let status = if body.is_null() { StatusCode::BAD_GATEWAY } else { StatusCode::OK };
            warp::reply::with_status(warp::reply::json(&body), status)
        });
        let provider = AbortOnDropHandle::new(tokio::spawn(warp::serve(routes).incoming(listener).run()));
        let api = start().await;
        api.apply("{kind: group, name: ops, role: operator}").await;
        let document = json!({"issuer": issuer, "client_id": CLIENT, "client_secret": "a secret"});
        let stored = api.put("/api/v1/identity-providers/corp", with(document, &fields)).await;
        assert_eq!(stored.status, 201, "{}", stored.text());
        Scene { api, issuer, key, next_login, _provider: provider }
    }

    /// Logs in as a browser does. Returns the response that begins the session.
    async fn begin_session(&self, claims: &Value, userinfo: &Value) -> Answer {
        let post =
            |path: &str| http().post(format!("{}/api/v1/{path}", self.api.url())).header("origin", PAGE);
        let begun = Answer::read(post("login/providers/corp").send().await.unwrap()).await;
        assert_eq!(begun.status, 200, "{}", begun.text());
        let url: Url = begun.json()["url"].as_str().unwrap().parse().unwrap();
        let asked = |name: &str| url.query_pairs().find(|(key, _)| key == name).unwrap().1.into_owned();
        let now = jiff::Timestamp::now().as_second();
        let usual = json!({"iss": self.issuer, "aud": CLIENT, "iat": now, "exp": now + 3600, "nonce": asked("nonce")});
        let parts = [json!({"alg": "ES256", "kid": "1"}), with(usual, claims)];
        let signed = parts.map(|part| URL_SAFE_NO_PAD.encode(part.to_string())).join(".");
        let signature = self.key.sign(&SystemRandom::new(), signed.as_bytes()).unwrap();
        let id_token = format!("{signed}.{}", URL_SAFE_NO_PAD.encode(signature));
        *self.next_login.lock() = NextLogin { id_token, userinfo: userinfo.clone() };
        let cookie = begun.header("set-cookie").unwrap().split(';').next().unwrap();
        let body = json!({"provider": {"code": "a code", "state": asked("state")}});
        Answer::read(post("session").header("cookie", cookie).json(&body).send().await.unwrap()).await
    }

    /// Logs in, and returns the actor and the role, or the status and the reason.
    async fn log_in(&self, claims: &Value, userinfo: &Value) -> String {
        let answer = self.begin_session(claims, userinfo).await;
        let text = |field: &str| answer.json()[field].as_str().unwrap().to_string();
        match answer.status {
            200 => format!("{} is {}", text("actor"), text("role")),
            status => format!("{status}: {}", text("detail")),
        }
    }
}

const ADA: &str = "oidc/corp/ada@example.org is operator";

#[track_caller]
fn assert_refused(outcome: &str, status: u16, why: &str) {
    assert!(outcome.starts_with(&format!("{status}: ")) && outcome.contains(why), "{outcome}");
}

#[tokio::test]
async fn only_a_verified_address_gives_a_role() {
    let scene =
        Scene::start("", &[], json!({"groups_claim": "email", "groups": {"ada@example.org": "ops"}})).await;
    let unknown = json!({"sub": "1", "email": "ada@example.org"});
    let verified = with(unknown.clone(), &json!({"email_verified": true}));
    let unverified = with(unknown.clone(), &json!({"email_verified": false}));
    let another = json!({"sub": "1", "email": "eve@example.org", "email_verified": true});
    for (token, userinfo) in [(&unverified, &unverified), (&unknown, &unknown), (&unknown, &another)] {
        assert_refused(&scene.log_in(token, userinfo).await, 403, "has not verified");
    }
    assert_eq!(scene.log_in(&verified, &Value::Null).await, ADA);
    assert_eq!(scene.log_in(&unknown, &verified).await, ADA);
}

#[tokio::test]
async fn auth0_sends_a_time_as_text_and_roles_under_an_address() {
    let fields = json!({"groups_claim": "https://example.org/roles", "groups": {"Operators": "ops"}});
    let scene = Scene::start("/", &[], fields).await;
    let plain = json!({"sub": "auth0|5cb8", "nickname": "ada", "updated_at": "2026-02-10T13:39:55.576Z",
        "email": "ada@example.org", "email_verified": true});
    let roles = with(plain.clone(), &json!({"https://example.org/roles": ["Operators"]}));
    assert_eq!(scene.log_in(&roles, &Value::Null).await, ADA);
    assert_eq!(scene.log_in(&plain, &roles).await, ADA);
    assert_refused(&scene.log_in(&plain, &plain).await, 403, "only `email`, `email_verified`, `nickname`");
}

#[tokio::test]
async fn zitadel_names_further_audiences_and_sends_roles_as_keys() {
    const ROLES: &str = "urn:zitadel:iam:org:project:roles";
    let scene = Scene::start("", &[], json!({"groups_claim": ROLES, "groups": {"operator": "ops"}})).await;
    let without_party =
        json!({"sub": "2841", "aud": [CLIENT, "another-client", "the-project"], "amr": ["pwd"]});
    let token = with(without_party.clone(), &json!({"azp": CLIENT, "client_id": CLIENT}));
    let userinfo = json!({"sub": "2841", "email": "ada@example.org", "email_verified": true, "locale": null,
        "updated_at": 1_770_000_000, ROLES: {"operator": {"2019": "example.zitadel.cloud"}}});
    assert_eq!(scene.log_in(&token, &userinfo).await, ADA);
    assert_refused(&scene.log_in(&without_party, &userinfo).await, 401, "audience");
    for (changed, why) in
        [(json!({"azp": "another-client"}), "another"), (json!({"aud": ["the-project"]}), "audience")]
    {
        assert_refused(&scene.log_in(&with(token.clone(), &changed), &userinfo).await, 401, why);
    }
}

#[tokio::test]
async fn entra_id_verifies_no_address_and_leaves_out_many_groups() {
    const GROUP: &str = "93e8f556-8661-4955-87b6-890bc043c30f";
    let plain = json!({"sub": "AAAAIkzqF", "ver": "2.0", "tid": "72f988bf", "email": "ada@example.org",
        "preferred_username": "ada@example.org"});
    let member = with(plain.clone(), &json!({"groups": [GROUP]}));
    let scene = Scene::start("/72f988bf/v2.0", &[], json!({"groups": {GROUP: "ops"}})).await;
    assert_eq!(scene.log_in(&member, &Value::Null).await, "oidc/corp/AAAAIkzqF is operator");
    assert_refused(&scene.log_in(&plain, &Value::Null).await, 502, "userinfo");
    let overage = json!({"_claim_names": {"groups": "src1"},
        "_claim_sources": {"src1": {"endpoint": "https://graph.example.org/users/1/getMemberObjects"}}});
    assert_refused(&scene.log_in(&with(plain.clone(), &overage), &Value::Null).await, 403, "too many groups");

    let fields =
        json!({"user_claim": "preferred_username", "groups_claim": "roles", "groups": {"Operator": "ops"}});
    let scene = Scene::start("/72f988bf/v2.0", &[], fields).await;
    assert_eq!(scene.log_in(&with(plain, &json!({"roles": ["Operator"]})), &Value::Null).await, ADA);
}

#[tokio::test]
async fn google_has_a_domain_instead_of_groups() {
    let private = json!({"sub": "1076", "azp": CLIENT, "email": "ada@example.org", "email_verified": true});
    let member = with(private.clone(), &json!({"hd": "example.org"}));
    let scopes = ["openid", "email", "profile"];
    let scene =
        Scene::start("", &scopes, json!({"groups_claim": "hd", "groups": {"example.org": "ops"}})).await;
    assert_eq!(scene.log_in(&member, &Value::Null).await, ADA);
    // Anybody can have a private account with an address of the company.
    assert_refused(&scene.log_in(&private, &private).await, 403, "no groups in the claim `hd`");

    let scene = Scene::start("", &scopes, json!({"groups": {"example.org": "ops"}})).await;
    let outcome = scene.log_in(&member, &member).await;
    assert_refused(&outcome, 403, "`hd`");
    assert!(!outcome.contains("scope"), "Google refuses the scope `groups`: {outcome}");
}

#[tokio::test]
async fn keycloak_keeps_roles_out_of_the_id_token_by_default() {
    let plain = json!({"sub": "f3b1", "typ": "ID", "azp": CLIENT, "acr": "1", "preferred_username": "ada",
        "email": "ada@example.org", "email_verified": true});
    let fields = json!({"groups_claim": "realm_access.roles", "groups": {"operator": "ops"}});
    let scene = Scene::start("/realms/main", &["openid", "roles"], fields).await;
    assert_refused(&scene.log_in(&plain, &plain).await, 403, "Add to ID token");
    let roles = with(plain.clone(), &json!({"realm_access": {"roles": ["offline_access", "operator"]}}));
    assert_eq!(scene.log_in(&roles, &Value::Null).await, ADA);

    let scene =
        Scene::start("/realms/main", &["openid", "groups"], json!({"groups": {"/Staff": "ops"}})).await;
    assert_refused(&scene.log_in(&plain, &plain).await, 403, "add `groups` to `scopes`");
    assert_eq!(scene.log_in(&with(plain, &json!({"groups": ["/Staff"]})), &Value::Null).await, ADA);
}
