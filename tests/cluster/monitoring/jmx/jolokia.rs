//! JMX as JSON over HTTP. The peer has no Java.

use super::*;
use rscaler_test_support::hosts::secret;
use rscaler_test_support::jvms::{JmxAccess, Jvm, key_store, key_store_for};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs java"]
async fn jolokia_gives_the_same_without_java() {
    let jvm = Jvm::jolokia();
    let plane = Plane::start_with(1, &[("RSCALER_SERVER_JAVA_HOME", "none")]).await;
    let mut yaml = web("web01", "app, other") + &profile("app", jvm.port, "transport: jolokia\n");
    // The profile `other` points to a server that is not a Jolokia agent. This is reported, and the other JVM is still read.
    let api: u16 = plane.peers[0].api.rsplit_once(':').unwrap().1.parse().unwrap();
    yaml += &format!(
        "---\n{{kind: jvm-profile, name: other, transport: jolokia, url: \"http://{{host}}:{api}/healthz\"}}\n"
    );
    for (name, attribute, more) in [
        ("on", "On", ""),
        ("number-text", "NumberText", ""),
        ("count", "Count", "rate: true\n"),
        ("table", "Table", "key: a.b\n"),
        ("text", "Text", ""),
        ("broken", "Broken", ""),
        ("none", "None", ""),
    ] {
        yaml += &counter(name, THING, attribute, more);
    }
    yaml += &counter("heap", "java.lang:type=Memory", "HeapMemoryUsage", "key: used\n");
    yaml += &counter("small", "fixture:type=Small,name=*", "Value", "");
    yaml += &counter("gone", "fixture:type=None", "X", "");
    plane.apply(&yaml);
    assert!(value(&plane, "heap").await > 1_000_000.0);
    assert_eq!(value(&plane, "on").await, 1.0);
    assert_eq!(value(&plane, "number-text").await, 42.5);
    assert_eq!(value(&plane, "table").await, 7.0);
    assert!(value(&plane, "count").await > 0.0);
    until("both instances", TIMEOUT, || async {
        let mut found: Vec<String> =
            series(&plane, "small").await.into_iter().map(|series| series.1).collect();
        found.sort();
        if found == ["a/b", "c"] { Ok(()) } else { Err(found) }
    })
    .await;
    for (name, code, expected) in [
        ("text", "parse", "some words"),
        ("broken", "threw", "broken"),
        ("none", "missing", "None"),
        ("gone", "missing", "None"),
    ] {
        let reason = failure(&plane, name, code).await;
        assert!(reason.contains(expected), "{name}: {reason}");
    }
    let beside = check(&plane, "web01", "heap").await;
    assert!(beside["warning"].as_str().unwrap().contains("jvm `other`"), "{beside}");

    let shown = plane.cli_ok(&["jmx", "browse", "web01/app", "fixture:*", "--operations"]);
    // One attribute takes a minute. It gets an error, and the others get their values.
    for expected in [
        "Count",
        "timed out",
        "42.5",
        "some words",
        "a.b",
        "java.lang.String greet(",
        "fixture:type=Small,name=a/b",
    ] {
        assert!(shown.contains(expected), "{expected}: {shown}");
    }
    let action = |name: &str, operation: &str, args: &str| {
        format!(
            "---\nkind: action\nname: {name}\ntype: jmx-invoke\njvm: app\nmbean: \"{THING}\"\noperation: {operation}\nargs: {args}\n"
        )
    };
    plane.apply(&(action("greet", "greet", "[world, \"2\"]") + &action("fail", "fail", "[]")));
    assert!(
        plane.cli_ok(&["run", "--node", "web01", "--action", "greet"]).contains("hello world\nhello world\n")
    );
    let output = plane.cli(&["run", "--node", "web01", "--action", "fail"]);
    assert!(
        !output.status.success() && String::from_utf8_lossy(&output.stderr).contains("not like this"),
        "{output:?}"
    );
    // One attribute hangs. It is found, and the others are read.
    plane.apply(&counter("slow", THING, "Slow", "").replace("1s", "5s"));
    failure(&plane, "slow", "timed-out").await;
    fresh(&plane, "heap").await;
    fresh(&plane, "on").await;
    jvm.kill();
    // A reading that was under way ends with a reset instead.
    until("a refused connection", TIMEOUT, || async {
        let reason = failure(&plane, "heap", "jvm-unreachable").await;
        if reason.contains("refused") { Ok(()) } else { Err(reason) }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs java"]
async fn jolokia_asks_for_a_login_and_shows_its_certificate() {
    let dir = tempfile::tempdir().unwrap();
    let (store, pem) = key_store(dir.path(), "right");
    let (_, other) = key_store(dir.path(), "other");
    let credentials = Some(("monitor".to_string(), "right-word".to_string()));
    let open = Jvm::jolokia_as(&JmxAccess { credentials: credentials.clone(), ..JmxAccess::default() });
    let secured = Jvm::jolokia_as(&JmxAccess {
        credentials: credentials.clone(),
        tls: Some((store.clone(), false)),
        ..JmxAccess::default()
    });
    let (named_store, named_pem) = key_store_for(dir.path(), "named", "dns:jmx.example.org");
    let named =
        Jvm::jolokia_as(&JmxAccess { credentials, tls: Some((named_store, false)), ..JmxAccess::default() });
    let plane = Plane::start_with(1, &[("RSCALER_SERVER_JAVA_HOME", "none")]).await;
    let mut yaml = "---\n{kind: cluster, name: web}\n".to_string();
    for (name, word) in [("right", "right-word"), ("wrong", "wrong-word"), ("store", "changeit")] {
        yaml += &secret(name, word);
    }
    yaml += &file("right-pem", pem.as_bytes());
    yaml += &file("other-pem", other.as_bytes());
    yaml += &file("named-pem", named_pem.as_bytes());
    yaml += &file("right-p12", &std::fs::read(&store).unwrap());
    let login = |word: &str| format!("user: monitor\npassword: {{secret: {word}}}\n");
    let right = login("right") + "tls: true\n";
    let cases = [
        ("open", open.port, login("right"), "ok"),
        ("refused", open.port, login("wrong"), "refuses user or password"),
        ("nobody", open.port, String::new(), "refuses user or password"),
        ("secured", secured.port, right.clone() + "trust_store: {file: right-pem}\n", "ok"),
        (
            "pkcs12",
            secured.port,
            right.clone() + "trust_store: {file: right-p12}\ntrust_store_password: {secret: store}\n",
            "ok",
        ),
        ("untrusted", secured.port, right.clone() + "trust_store: {file: other-pem}\n", "certificate"),
        ("unknown", secured.port, right.clone(), "certificate"),
        ("plain", secured.port, login("right"), "http://"),
        ("misnamed", named.port, right.clone() + "trust_store: {file: named-pem}\n", "tls_server_name"),
        (
            "named",
            named.port,
            right.clone() + "trust_store: {file: named-pem}\ntls_server_name: jmx.example.org\n",
            "ok",
        ),
    ];
    yaml += &counter("heap", "java.lang:type=Memory", "HeapMemoryUsage", "key: used\n");
    plane.apply(&yaml);
    // The right logins come first, so that a wrong one would pass if it could use their connections.
    let (accepted, refused): (Vec<_>, Vec<_>) =
        cases.into_iter().partition(|(.., expected)| *expected == "ok");
    for cases in [accepted, refused] {
        let mut yaml = String::new();
        for (name, port, more, _) in &cases {
            yaml += &profile(name, *port, &format!("transport: jolokia\n{more}"));
            yaml += &format!(
                "---\n{{kind: node, name: {name}, cluster: web, hostname: 127.0.0.1, jvms: [{name}]}}\n"
            );
        }
        plane.apply(&yaml);
        for (name, _, _, expected) in cases {
            until(&format!("{name}: {expected}"), TIMEOUT, || async {
                let check = check(&plane, name, "heap").await;
                let detail = check["failure"]["detail"].as_str().unwrap_or_default().to_lowercase();
                let is_right =
                    if expected == "ok" { check["ok"] == json!(true) } else { detail.contains(expected) };
                if is_right { Ok(()) } else { Err(check) }
            })
            .await;
        }
    }
}
