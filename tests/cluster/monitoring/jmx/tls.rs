//! Certificates and trust stores.

use super::*;
use rscaler_test_support::hosts::secret;
use rscaler_test_support::jvms::{JmxAccess, Jvm, jks, key_store, key_store_for};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs java"]
async fn tls_is_spoken_with_those_that_show_a_trusted_certificate() {
    let dir = tempfile::tempdir().unwrap();
    let (store, pem) = key_store(dir.path(), "right");
    let (_, other) = key_store(dir.path(), "other");
    let secured =
        |registry| Jvm::start_as(&JmxAccess { tls: Some((store.clone(), registry)), ..JmxAccess::default() });
    let agent = secured(false);
    let both = secured(true);
    let plane = Plane::start(1).await;
    let mut yaml = web("agent", "agent") + &file("right", pem.as_bytes()) + &file("other", other.as_bytes());
    yaml += &secret("open", "changeit");
    yaml += &file("right-p12", &std::fs::read(&store).unwrap());
    yaml += &file("right-jks", &std::fs::read(jks(&store)).unwrap());
    let opened = |file: &str, word: &str| {
        format!("tls: true\ntrust_store: {{file: {file}}}\ntrust_store_password: {word}\n")
    };
    let trust = |file: &str| format!("tls: true\ntrust_store: {{file: {file}}}\n");
    for (name, port, more) in [
        ("agent", agent.port, trust("right")),
        ("both", both.port, trust("right")),
        ("untrusted", both.port, trust("other")),
        ("unknown", both.port, "tls: true\n".to_string()),
        ("plain", agent.port, String::new()),
        ("pkcs12", both.port, opened("right-p12", "{secret: open}")),
        ("jks", both.port, opened("right-jks", "{secret: open}")),
        ("shut", both.port, trust("right-p12")),
        ("wrong", both.port, opened("right-p12", "wrong-word")),
    ] {
        yaml += &profile(name, port, &more);
        if name != "agent" {
            yaml += &format!(
                "---\nkind: node\nname: {name}\ncluster: web\nhostname: 127.0.0.1\njvms: [{name}]\n"
            );
        }
    }
    yaml += &counter("heap", "java.lang:type=Memory", "HeapMemoryUsage", "key: used\n");
    plane.apply(&yaml);
    for (node, expected) in [
        ("agent", ""),
        ("both", ""),
        ("untrusted", "not trusted"),
        ("unknown", "not trusted"),
        ("plain", "tls: true"),
        ("pkcs12", ""),
        ("jks", ""),
        ("shut", "jvm-profile `shut`: trust_store: it is PKCS #12 and needs a `trust_store_password`"),
        ("wrong", "jvm-profile `wrong`: trust_store: `trust_store_password` does not open it"),
    ] {
        until(node, TIMEOUT, || async {
            let check = check(&plane, node, "heap").await;
            let detail = check["failure"]["detail"].as_str().unwrap_or_default();
            let is_right = match expected {
                "" => check["ok"] == json!(true),
                expected => detail.contains(expected),
            };
            if is_right { Ok(()) } else { Err(check) }
        })
        .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs java"]
async fn a_password_goes_to_nobody_whose_certificate_is_for_another_host() {
    let dir = tempfile::tempdir().unwrap();
    // The certificate is trusted and valid for the name that the JVM reports, but not for the host in the profile.
    let (store, pem) = key_store_for(dir.path(), "impostor", "dns:localhost");
    let jmx_access = JmxAccess {
        hostname: Some("localhost".to_string()),
        tls: Some((store, true)),
        ..JmxAccess::default()
    };
    let (jvm, guard) = Jvm::start_beside(&jmx_access, "guard");
    let plane = Plane::start(1).await;
    let mut yaml = web("web01", "open") + &file("ca", pem.as_bytes()) + &secret("word", "right-word");
    let trust = "tls: true\ntrust_store: {file: ca}\n";
    let login = format!("{trust}user: monitor\npassword: {{secret: word}}\n");
    yaml += &profile("open", jvm.port, &format!("{trust}tls_server_name: localhost\n"));
    yaml += &counter("logins", "fixture:type=Guard", "Logins", "");
    plane.apply(&yaml);
    assert_eq!(value(&plane, "logins").await, 0.0);
    let refusal = |name: &'static str, more: &str| {
        plane.apply(
            &(profile(name, guard, &format!("{login}{more}"))
                + &format!(
                    "---\nkind: node\nname: {name}\ncluster: web\nhostname: 127.0.0.1\njvms: [{name}]\n"
                )),
        );
        let plane = &plane;
        until(name, TIMEOUT, move || async move {
            let check = check(plane, name, "logins").await;
            let detail = check["failure"]["detail"].as_str().unwrap_or_default().to_string();
            if check["ok"] == json!(true) || !detail.is_empty() { Ok(detail) } else { Err(check) }
        })
    };
    for (name, more, wanted) in
        [("address", "", "127.0.0.1"), ("other", "tls_server_name: jmx.example.org\n", "jmx.example.org")]
    {
        let output = refusal(name, more).await;
        assert!(output.contains(&format!("its certificate is not for `{wanted}`")), "{name}: {output}");
        assert!(output.contains("tls_server_name"), "{name}: {output}");
        assert!(output.contains("the JVM reports localhost:"), "{name}: {output}");
    }
    fresh(&plane, "logins").await;
    assert_eq!(value(&plane, "logins").await, 0.0, "nobody was told the password");
    assert_eq!(refusal("named", "tls_server_name: localhost\n").await, "");
}
