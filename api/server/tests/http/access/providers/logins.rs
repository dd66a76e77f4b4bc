//! Who gets a login through an identity provider, and when that login ends.

use std::time::Duration;

use reqwest::Method;
use rscaler_handle::in_memory::InMemoryEngine;
use serde_json::{Value, json};

use super::{Scene, assert_refused};
use crate::access::grants::expect;
use crate::support::{ADMIN, Answer, http};

async fn with_provider() -> Scene {
    Scene::start("", &[], json!({"groups": {"Staff": "ops"}})).await
}

/// A browser session, and the token for the command line that was taken from it.
struct Login {
    cookie: String,
    token: String,
}

impl Login {
    async fn begin(scene: &Scene) -> Login {
        let session = scene.begin_session(&json!({"sub": "1", "groups": ["Staff"]}), &Value::Null).await;
        assert_eq!(session.status, 200, "{}", session.text());
        let cookies = session.headers.get_all("set-cookie").iter().map(|header| header.to_str().unwrap());
        let mut cookies = cookies.map(|cookie| cookie.split(';').next().unwrap());
        let cookie = cookies.find(|cookie| cookie.starts_with("rscaler_session")).unwrap().to_string();
        let request = http()
            .post(format!("{}/api/v1/login/token", scene.api.url()))
            .header("cookie", &cookie)
            .header("x-csrf-token", session.json()["csrf"].as_str().unwrap());
        let answer = Answer::read(request.send().await.unwrap()).await;
        Login { cookie, token: answer.json()["token"].as_str().unwrap().to_string() }
    }

    /// The status of a request with the cookie, and of one with the token.
    async fn statuses(&self, scene: &Scene) -> [u16; 2] {
        let request = http().get(format!("{}/api/v1/whoami", scene.api.url())).header("cookie", &self.cookie);
        let with_cookie = request.send().await.unwrap().status().as_u16();
        [with_cookie, scene.api.send_as(&self.token, Method::GET, "whoami", Value::Null).await.status]
    }
}

#[tokio::test]
async fn a_person_in_none_of_the_mapped_groups_is_refused() {
    let scene = with_provider().await;
    // `ops` is the name of the group in rscaler, not at the provider.
    let claims = json!({"sub": "1", "groups": ["Guests", "ops"]});
    assert_refused(&scene.log_in(&claims, &claims).await, 403, "none of the groups `Guests`, `ops`");
}

#[tokio::test]
async fn a_login_and_its_token_for_the_command_line_end_after_twelve_hours() {
    let scene = with_provider().await;
    let login = Login::begin(&scene).await;
    for (minutes, status) in [(12 * 60 - 5, 200), (10, 401)] {
        InMemoryEngine::advance(&scene.api.handle, Duration::from_secs(minutes * 60)).await.unwrap();
        assert_eq!(login.statuses(&scene).await, [status; 2]);
    }
}

#[tokio::test]
async fn any_change_of_the_identity_provider_ends_its_logins() {
    let scene = with_provider().await;
    for (request, body, status) in [
        ("PATCH identity-providers/corp", json!({"description": "changed"}), 200),
        ("DELETE identity-providers/corp", Value::Null, 204),
    ] {
        let login = Login::begin(&scene).await;
        assert_eq!(login.statuses(&scene).await, [200; 2]);
        expect(&scene.api, ADMIN, vec![(request, body, status)]).await;
        assert_eq!(login.statuses(&scene).await, [401; 2], "{request}");
    }
}

#[tokio::test]
async fn a_password_works_while_the_identity_provider_is_down() {
    let Scene { api, _provider: provider, .. } = with_provider().await;
    api.apply("{kind: user, name: ada, role: admin, password: correct horse}").await;
    provider.abort();
    assert!(provider.await.is_err());
    assert_eq!(
        api.post("/api/v1/login", json!({"user": "ada", "password": "correct horse"})).await.status,
        200
    );
}
