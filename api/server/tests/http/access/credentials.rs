//! Tests that passwords and keys in profiles are stored encrypted and never returned.

use reqwest::Method;
use rscaler_codec::encode_plain;
use rscaler_model::{Kind, Spec};
use serde_json::{Value, json};

use crate::support::{ADMIN, Answer, Fixture, VIEWER, name, start};

const SSH: &str = "/api/v1/ssh-profiles/ops";
const JVM: &str = "/api/v1/jvm-profiles/app";

const KEY: &str = "typed-key\n-----BEGIN OPENSSH PRIVATE KEY-----\n";

/// One profile of each kind, with every credential given as text.
fn profiles() -> [(&'static str, Value); 2] {
    [
        (
            SSH,
            json!({"user": "ops", "key": KEY, "passphrase": "typed-passphrase", "password": "typed-password",
                "sudo_password": "typed-sudo"}),
        ),
        (
            JVM,
            json!({"port": 9010, "user": "monitor", "password": "typed-password", "tls": true,
                "trust_store": "-----BEGIN CERTIFICATE-----", "trust_store_password": "typed-store"}),
        ),
    ]
}

async fn apply(fixture: &Fixture, query: &str, document: &Value) -> Value {
    let request = fixture.request(Method::POST, &format!("/api/v1/apply{query}"), ADMIN);
    let answer = Answer::read(request.json(&json!([document])).send().await.unwrap()).await;
    assert_eq!(answer.status, 200, "{}", answer.text());
    answer.json()["changes"][0].clone()
}

#[tokio::test]
async fn what_is_typed_into_a_profile_is_shown_to_nobody_and_is_not_in_the_state() {
    let fixture = start().await;
    for (path, profile) in profiles() {
        let made = fixture.put(path, profile.clone()).await;
        assert_eq!(made.status, 201, "{}", made.text());
        let lists = path.rsplit_once('/').unwrap().0;
        for (path, token) in [(path, ADMIN), (path, VIEWER), (lists, VIEWER)] {
            let shown = Answer::read(fixture.request(Method::GET, path, token).send().await.unwrap()).await;
            assert!(!shown.text().contains("typed-"), "{path}: {}", shown.text());
        }
        assert!(!made.text().contains("typed-"), "{}", made.text());
        let shown = fixture.get(path).await.json();
        for (field, value) in profile.as_object().unwrap() {
            let is_typed = value.as_str().is_some_and(|value| value.starts_with("typed-"));
            assert_eq!(&shown[field], if is_typed { &*SET } else { value }, "{field}");
        }
    }
    let stored = fixture.handle.read(|state| {
        let specs = [(Kind::SshProfile, "ops"), (Kind::JvmProfile, "app")]
            .map(|(kind, of)| state.spec(kind, &name(of)));
        specs.map(|spec| encode_plain(spec.unwrap())).concat()
    });
    assert!(stored.windows(3).any(|window| window == b"ops"));
    assert!(!stored.windows(6).any(|window| window == b"typed-"));
}

static SET: std::sync::LazyLock<Value> = std::sync::LazyLock::new(|| json!({"set": true}));

#[tokio::test]
async fn what_was_read_may_be_written_back_and_what_is_typed_again_changes_nothing() {
    let fixture = start().await;
    for (path, profile) in profiles() {
        assert_eq!(fixture.put(path, profile.clone()).await.status, 201);
        let sealed = || {
            fixture.handle.read(|state| {
                let kind = if path == SSH { Kind::SshProfile } else { Kind::JvmProfile };
                state.spec(kind, &name(path.rsplit('/').next().unwrap())).cloned().unwrap()
            })
        };
        let before = sealed();
        let mut document = fixture.get(path).await.json();
        for body in [document.clone(), profile.clone()] {
            let again = fixture.put(path, body).await;
            assert_eq!((again.status, &again.json()["version"]), (200, &json!(1)), "{}", again.text());
        }
        document["kind"] = json!(if path == SSH { "ssh-profile" } else { "jvm-profile" });
        assert_eq!(apply(&fixture, "", &document).await["effect"], "unchanged");
        assert_eq!(sealed(), before);

        // Changing another field keeps the stored credentials; a new password is a change. The document is applied to
        // several versions, so it must not name one.
        document.as_object_mut().unwrap().remove("version");
        document["description"] = json!("changed");
        assert_eq!(apply(&fixture, "", &document).await["effect"], "updated");
        assert_eq!(sealed(), before);
        document["password"] = json!("another one");
        let previewed = apply(&fixture, "?dry_run=true", &document).await;
        assert_eq!(previewed["diff"], json!([{"pointer": "/password", "before": "***", "after": "***"}]));
        assert_eq!(apply(&fixture, "", &document).await["effect"], "updated");
        let changed: Vec<&str> = differing(&before, &sealed());
        assert_eq!(changed, ["password"]);
        let patched = fixture.send(Method::PATCH, path, json!({"description": "patched"})).await;
        assert_eq!(patched.json()["password"], *SET, "{}", patched.text());
    }
}

fn differing(before: &Spec, after: &Spec) -> Vec<&'static str> {
    let pairs = before.credentials().into_iter().zip(after.credentials());
    pairs.filter(|((_, before), (_, after))| before != after).map(|((field, _), _)| field).collect()
}

#[tokio::test]
async fn a_credential_can_refer_to_a_secret_instead_and_only_what_is_there_can_stay() {
    let fixture = start().await;
    fixture.post("/api/v1/secrets", json!({"name": "word", "value": "hush"})).await;
    let nothing = fixture.put(SSH, json!({"user": "ops", "password": {"set": true}})).await;
    assert_eq!(nothing.status, 422, "{}", nothing.text());
    assert_eq!(nothing.json()["errors"][0]["pointer"], "/password");
    assert!(nothing.text().contains("no value is stored here"), "{}", nothing.text());

    assert_eq!(fixture.put(SSH, json!({"user": "ops", "password": "typed"})).await.status, 201);
    let mut copy = fixture.get(SSH).await.json();
    copy["name"] = json!("copy");
    let copied = fixture.put("/api/v1/ssh-profiles/copy", copy).await;
    assert_eq!((copied.status, &copied.json()["errors"][0]["pointer"]), (422, &json!("/password")));
    let reference = json!({"password": {"secret": "word"}});
    let patched = fixture.send(Method::PATCH, SSH, reference.clone()).await;
    assert_eq!(
        (patched.status, &patched.json()["password"]),
        (200, &reference["password"]),
        "{}",
        patched.text()
    );
    let deleted = fixture.request(Method::DELETE, "/api/v1/secrets/word", ADMIN).send().await.unwrap();
    assert_eq!(deleted.status(), 409, "it is in use");
    let too_long = fixture.send(Method::PATCH, SSH, json!({"password": "x".repeat(70_000)})).await;
    assert_eq!(too_long.status, 422, "{}", too_long.text());
}

#[tokio::test]
async fn a_key_that_nobody_can_log_in_with_is_refused_where_it_is_entered() {
    const PUBLIC: &str = "ssh-ed25519 AAAA ada@laptop";
    const ENCRYPTED: &str = "-----BEGIN ENCRYPTED PRIVATE KEY-----";
    let fixture = start().await;
    fixture.seed().await;
    for value in [PUBLIC, ENCRYPTED] {
        // The key of an existing profile: the change of the secret is refused.
        let secret = fixture.put("/api/v1/secrets/ops-key", json!({"value": value})).await;
        assert_eq!((secret.status, &secret.json()["errors"][0]["pointer"]), (422, &json!("/value")));
        assert!(secret.text().contains("ssh-profile `ops`: its key"), "{}", secret.text());
        // No profile uses this secret yet, so it can be stored. A profile that then uses it is refused.
        assert!(fixture.put("/api/v1/secrets/wrong", json!({"value": value})).await.status < 300);
        let profile = json!({"user": "ops", "key": {"secret": "wrong"}});
        let profile = fixture.put("/api/v1/ssh-profiles/new", profile).await;
        assert_eq!((profile.status, &profile.json()["errors"][0]["pointer"]), (422, &json!("/key")));
    }
    // With its passphrase, an encrypted key is accepted.
    let opened = json!({"user": "ops", "key": {"secret": "wrong"}, "passphrase": "hush"});
    assert_eq!(fixture.put("/api/v1/ssh-profiles/new", opened).await.status, 201);
    // The profile and its secret in one apply.
    let both = json!([
        {"kind": "ssh-profile", "name": "both", "user": "ops", "key": {"secret": "its"}},
        {"kind": "secret", "name": "its", "value": PUBLIC},
    ]);
    let both = fixture.post("/api/v1/apply", both).await;
    assert_eq!(
        (both.status, &both.json()["errors"][0]["pointer"]),
        (422, &json!("/1/value")),
        "{}",
        both.text()
    );
}
