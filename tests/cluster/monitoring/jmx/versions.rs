//! Every installed Java version works, both for the peer and for the monitored JVM.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::*;
use rscaler_test_support::hosts::secret;
use rscaler_test_support::jvms::{JmxAccess, Jvm, key_store};

/// The Java runtimes by version. They are searched in `/usr/lib/jvm` and in the directories in `RSCALER_TEST_JAVA_HOMES`, which
/// are separated by colons.
fn runtimes() -> BTreeMap<String, PathBuf> {
    let installed =
        std::fs::read_dir("/usr/lib/jvm").into_iter().flatten().flatten().map(|entry| entry.path());
    let named = std::env::var_os("RSCALER_TEST_JAVA_HOMES").unwrap_or_default();
    installed
        .chain(std::env::split_paths(&named))
        .filter(|home| home.join("bin/java").is_file())
        .filter_map(|home| Some((version(&home)?, home)))
        .collect()
}

/// The version of a runtime, such as `17.0.15`.
fn version(home: &Path) -> Option<String> {
    let printed = std::process::Command::new(home.join("bin/java")).arg("-version").output().ok()?;
    let printed = String::from_utf8_lossy(&printed.stderr).into_owned();
    printed.split('"').nth(1).map(str::to_string)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs java"]
async fn every_java_watches_and_is_watched() {
    let runtimes = runtimes();
    assert!(!runtimes.is_empty(), "the tests need Java: openjdk-17-jdk-headless");
    let dir = tempfile::tempdir().unwrap();
    let (store, pem) = key_store(dir.path(), "jvm");
    let jmx_access = |home: &Path| JmxAccess {
        java_home: Some(home.to_path_buf()),
        credentials: Some(("monitor".into(), "right-word".into())),
        tls: Some((store.clone(), true)),
        ..JmxAccess::default()
    };
    let watched: Vec<(&String, Jvm)> =
        runtimes.iter().map(|(version, home)| (version, Jvm::start_as(&jmx_access(home)))).collect();
    let pem: Vec<String> = pem.lines().map(|line| format!("  {line}")).collect();
    let mut yaml = "---\n{kind: cluster, name: web}\n".to_string() + &secret("word", "right-word");
    yaml += &format!("---\nkind: file\nname: ca\ncontent: |\n{}\n", pem.join("\n"));
    for (_, jvm) in &watched {
        let more = "user: monitor\npassword: {secret: word}\ntls: true\ntrust_store: {file: ca}\n";
        yaml += &profile(&format!("p{}", jvm.port), jvm.port, more);
        yaml += &format!(
            "---\n{{kind: node, name: n{0}, cluster: web, hostname: 127.0.0.1, jvms: [p{0}]}}\n",
            jvm.port
        );
    }
    yaml += &counter("heap", "java.lang:type=Memory", "HeapMemoryUsage", "key: used\n");
    yaml += &counter("pools", "java.lang:type=MemoryPool,name=*", "Usage", "key: used\n");
    yaml += &counter("table", THING, "Table", "key: a.b\n");
    // All kinds of collections that this Java version has.
    yaml += &counter("kinds", "fixture:type=Kinds", "Kinds", "key: list.0\n");
    yaml += &counter("text", THING, "Text", "");
    yaml += &format!(
        "---\n{{kind: action, name: greet, type: jmx-invoke, mbean: \"{THING}\", operation: greet, args: [world, \"1\"]}}\n"
    );
    for (own, home) in &runtimes {
        let plane = Plane::start_with(1, &[("RSCALER_SERVER_JAVA_HOME", home.to_str().unwrap())]).await;
        plane.apply(&yaml);
        for (version, jvm) in &watched {
            let node = format!("n{}", jvm.port);
            until(&format!("Java {own} to read Java {version}"), TIMEOUT, || async {
                let mut checks = Vec::new();
                for counter in ["heap", "pools", "table", "kinds", "text"] {
                    checks.push(check(&plane, &node, counter).await);
                }
                let read = checks[..4].iter().all(|check| check["ok"] == json!(true));
                let is_reported = checks[4]["failure"]["code"] == json!("parse");
                if read && is_reported { Ok(()) } else { Err(checks) }
            })
            .await;
            let printed = plane.cli_ok(&["run", "--node", &node, "--action", "greet"]);
            assert!(printed.contains("hello world"), "Java {own} to Java {version}: {printed}");
            let at = format!("{node}/p{}", jvm.port);
            let shown = plane.cli_ok(&["jmx", "browse", &at, "java.lang:*"]);
            assert!(shown.contains("HeapMemoryUsage"), "Java {own} to Java {version}: {shown}");
        }
        println!("Java {own} watched {:?}", runtimes.keys().collect::<Vec<_>>());
    }
}
