//! All ways to reach a host: through a jump host, as root, with all kinds of keys. If a host can't be reached, the
//! reason is reported.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use serde_json::{Value, json};

use rscaler_test_support::hosts::{Host, counter, node, profile, secret};
use rscaler_test_support::plane::Plane;
use rscaler_test_support::sshd::{KeyKind, OWN_PASSWORD, Setup};
use rscaler_test_support::wait::until;

const TIMEOUT: Duration = Duration::from_secs(30);

async fn check(plane: &Plane, node: &str, counter: &str) -> Result<Value, Value> {
    let checks = plane.get(&format!("nodes/{node}/checks")).await.map_err(|(_, body)| body)?;
    let items = checks["items"].as_array().cloned().unwrap_or_default();
    items.into_iter().find(|item| item["counter"] == counter).ok_or(checks)
}

/// Waits until the last reading was successful.
async fn read_well(plane: &Plane, node: &str, counter: &str) {
    until(&format!("{counter} of {node} to be read"), TIMEOUT, || async {
        let check = check(plane, node, counter).await?;
        if check["ok"] == true && check["last"].is_string() { Ok(()) } else { Err(check) }
    })
    .await;
}

/// Waits until the last reading failed with this code, and returns the reason.
async fn refused(plane: &Plane, node: &str, counter: &str, code: &str) -> String {
    until(&format!("{counter} of {node} to fail as {code}"), TIMEOUT, || async {
        let check = check(plane, node, counter).await?;
        let detail = check["failure"]["detail"].as_str().map(str::to_string);
        if check["failure"]["code"] == code { detail.ok_or(check) } else { Err(check) }
    })
    .await
}

/// Runs a command with the CLI. Returns its exit code, standard output and standard error.
fn run(plane: &Plane, arguments: &[&str]) -> (Option<i32>, String, String) {
    let mut all = vec!["run"];
    all.extend(arguments);
    let output = plane.cli(&all);
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    (output.status.code(), text(&output.stdout), text(&output.stderr))
}

/// The reason of the latest task.
async fn last_reason(plane: &Plane) -> String {
    let tasks = plane.get("tasks?limit=1").await.unwrap();
    tasks["items"][0]["reason"].as_str().unwrap_or_default().to_string()
}

/// Tests the connection to a node. Returns the steps, with `+` for each successful one, and the message of the last one.
async fn tried(plane: &Plane, path: &str, document: Value) -> (String, String) {
    let tested = plane.post(&format!("nodes/{path}"), document).await.unwrap();
    let steps = tested["steps"].as_array().unwrap();
    let shown = steps.iter().map(|step| {
        format!("{}{}", if step["ok"] == true { "+" } else { "-" }, step["step"].as_str().unwrap())
    });
    let last = steps.last().unwrap();
    assert_eq!(tested["ok"], last["ok"]);
    (shown.collect::<Vec<_>>().join(" "), last["detail"].as_str().unwrap().to_string())
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_node_behind_a_bastion_is_watched_and_commanded_through_it() {
    let mut bastion = Host::start();
    let inner = Host::start();
    let plane = Plane::start(1).await;
    let user = inner.user();
    plane.apply(
        &[
            "---\nkind: cluster\nname: web\n---\nkind: cluster\nname: edge\n".to_string(),
            secret("key", &inner.private_key()),
            profile("outer", &user, "key: {secret: key}"),
            profile("inner", &user, "key: {secret: key}\njump: bastion"),
            node("bastion", &bastion, "outer").replace("cluster: web", "cluster: edge"),
            node("web01", &inner, "inner"),
            counter("one", "echo 1"),
        ]
        .concat(),
    );
    read_well(&plane, "web01", "one").await;
    let (code, stdout, stderr) =
        run(&plane, &["--node", "web01", "--", "sh", "-c", "echo \"$RSCALER_DIR $1\"", "x", "a  b"]);
    assert_eq!(
        (code, stdout.trim()),
        (Some(0), format!("{} a  b", inner.dir().display()).as_str()),
        "{stderr}"
    );
    for host in [&bastion, &inner] {
        assert!(host.log().contains("Accepted publickey"), "both let us in");
    }
    let (steps, _) = tried(&plane, "web01/test-connection", Value::Null).await;
    assert_eq!(steps, "+jump-host +connect +host-key +login +shell");

    bastion.stop();
    let (steps, why) = tried(&plane, "web01/test-connection", Value::Null).await;
    assert!(steps == "-jump-host" && why.contains(bastion.address()), "{steps}: {why}");
    until("the host that is gone to be named", TIMEOUT, || async {
        let reason = refused(&plane, "web01", "one", "unreachable").await;
        if reason.contains(bastion.address()) { Ok(()) } else { Err(reason) }
    })
    .await;
    let (code, _, _) = run(&plane, &["--node", "web01", "--", "true"]);
    assert_eq!(code, Some(1));
    let reason = last_reason(&plane).await;
    assert!(reason.contains(bastion.address()), "{reason}");
    bastion.listen();
    read_well(&plane, "web01", "one").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs sudo"]
async fn sudo_gets_its_password_from_a_secret_and_nobody_else_does() {
    let Some((host, user)) = Host::with_own_user(Setup::default(), "ALL=(ALL:ALL) ALL") else { return };
    // The libraries must not log the password either.
    let plane = Plane::start_with(1, &[("RSCALER_SERVER_LOG", "info")]).await;
    let wrong = "quite-another-passw0rd";
    plane.apply(
        &[
            "---\nkind: cluster\nname: web\n".to_string(),
            secret("key", &host.private_key()),
            format!(
                "---\nkind: secret\nname: sudo\nvalue: {}\n",
                serde_json::to_string(OWN_PASSWORD).unwrap()
            ),
            profile("own", &user.name, "key: {secret: key}\nsudo_password: {secret: sudo}"),
            node("web01", &host, "own"),
        ]
        .concat(),
    );
    assert_eq!(plane.cli(&["test-connection", "web01"]).status.code(), Some(0));
    let gate = host.dir().join("gate");
    let script = format!("id -u; env; until [ -e {} ]; do sleep 0.1; done", gate.display());
    let started = plane.cli_ok(&["run", "--detach", "--sudo", "--node", "web01", "--", "sh", "-c", &script]);
    let run_id = started.trim();
    let output = |plane: &Plane| {
        let task = plane.cli_json(&["tasks", "list"])[0]["id"].to_string();
        plane.cli_ok(&["tasks", "output", &task])
    };
    until("the command to run as root", TIMEOUT, || async {
        let printed = output(&plane);
        if printed.starts_with("0\n") { Ok(()) } else { Err(printed) }
    })
    .await;
    assert_eq!(seen_in_processes(OWN_PASSWORD), Vec::<String>::new());
    fs::write(&gate, "").unwrap();
    until("the run to end", TIMEOUT, || async {
        let run = plane.get(&format!("runs/{run_id}")).await.map_err(|(_, body)| body)?;
        if run["state"] == "succeeded" { Ok(()) } else { Err(run) }
    })
    .await;
    assert!(!output(&plane).contains(OWN_PASSWORD));

    plane.apply(&format!("kind: secret\nname: sudo\nvalue: {wrong}\n"));
    let (steps, why) = tried(&plane, "web01/test-connection", Value::Null).await;
    assert_eq!(steps, "+connect +host-key +login +shell -sudo");
    assert!(why.contains("sudo does not accept the password"), "{why}");
    let (code, stdout, stderr) = run(&plane, &["--sudo", "--node", "web01", "--", "id", "-u"]);
    assert_eq!((code, stdout.as_str()), (Some(1), ""), "nothing has run");
    let reason = last_reason(&plane).await;
    assert!(reason.contains("sudo does not accept the password"), "{reason}");
    let everything = format!("{stderr}{}{}", plane.get("events").await.unwrap(), host.log());
    for password in [OWN_PASSWORD, wrong] {
        assert!(!everything.contains(password), "{everything}");
        assert_eq!(holders(&plane.path("p1"), password), Vec::<String>::new(), "what is on the disk");
        assert!(!fs::read_to_string(plane.path("p1.log")).unwrap().contains(password), "the log");
    }
}

/// The command lines and environments of processes that contain this text.
fn seen_in_processes(text: &str) -> Vec<String> {
    let entries = fs::read_dir("/proc").unwrap().flatten();
    let files = entries.flat_map(|entry| [entry.path().join("cmdline"), entry.path().join("environ")]);
    let holds = |file: &Path| {
        let bytes = fs::read(file).unwrap_or_default();
        bytes.windows(text.len()).any(|window| window == text.as_bytes())
    };
    files.filter(|file| holds(file)).map(|file| file.display().to_string()).collect()
}

/// The files below a directory that contain this text.
fn holders(dir: &Path, text: &str) -> Vec<String> {
    let mut found = Vec::new();
    for entry in fs::read_dir(dir).unwrap().flatten() {
        let path = entry.path();
        if path.is_dir() {
            found.extend(holders(&path, text));
        } else if fs::read(&path).is_ok_and(|b| b.windows(text.len()).any(|window| window == text.as_bytes()))
        {
            found.push(path.display().to_string());
        }
    }
    found
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_encrypted_key_opens_with_its_passphrase_and_says_so_where_it_does_not() {
    let host = Host::start();
    let key = host.add_client_key(KeyKind::Ed25519, "open sesame");
    let plane = Plane::start(1).await;
    let user = host.user();
    let mut documents = vec![
        "---\nkind: cluster\nname: web\n".to_string(),
        secret("key", &key),
        "---\nkind: secret\nname: right\nvalue: open sesame\n---\nkind: secret\nname: wrong\nvalue: closed\n"
            .to_string(),
        counter("one", "echo 1"),
    ];
    for name in ["right", "wrong"] {
        documents.push(profile(
            name,
            &user,
            &format!("key: {{secret: key}}\npassphrase: {{secret: {name}}}"),
        ));
        documents.push(node(name, &host, name));
    }
    plane.apply(&documents.concat());
    read_well(&plane, "right", "one").await;
    let reason = refused(&plane, "wrong", "one", "configuration").await;
    assert!(reason.contains("passphrase does not open"), "{reason}");
    let tested = tried(&plane, "wrong/test-connection", Value::Null).await;
    assert_eq!(
        tested,
        ("-credentials".to_string(), "the passphrase does not open the private key".to_string())
    );
    assert_eq!(run(&plane, &["--node", "right", "--", "echo", "in"]).1, "in\n");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn host_keys_are_pinned_strict_or_accepted_once_and_a_changed_one_is_refused_and_reported() {
    let mut host = Host::start();
    let other_host = Host::start();
    let plane = Plane::start(1).await;
    let user = host.user();
    let pinned = |host: &Host| format!("host_key: {{pinned: \"{}\"}}", host.host_key(KeyKind::Ed25519));
    let mut documents = vec![
        "---\nkind: cluster\nname: web\n".to_string(),
        secret("key", &host.private_key()),
        counter("one", "echo 1"),
    ];
    for (name, policy) in [
        ("pinned", pinned(&host)),
        ("other", pinned(&other_host)),
        ("strict", "host_key: strict".to_string()),
        ("new", "host_key: accept-new".to_string()),
    ] {
        documents.push(profile(name, &user, &format!("key: {{secret: key}}\n{policy}")));
        // All nodes are the same host, but each has its own address, because host keys are recorded by address.
        documents.push(node(name, &host, name));
    }
    documents.push(profile("nobody", "nobody-here", "key: {secret: key}"));
    plane.apply(
        &documents[..]
            .concat()
            .replace(&node("strict", &host, "strict"), &node("strict", &other_host, "strict")),
    );

    read_well(&plane, "pinned", "one").await;
    let reason = refused(&plane, "other", "one", "host-key").await;
    assert!(reason.contains("not among the pinned"), "{reason}");
    let reason = refused(&plane, "strict", "one", "host-key").await;
    assert!(reason.contains("no host key is recorded and the policy is strict"), "{reason}");
    assert!(rscaler_util::encodings::UnknownHostKey::read(&reason).is_some(), "{reason}");

    // A node can be tested before it is saved. The test records no host key.
    let draft = |name: &str, profile: &str, port: u16| json!({"name": name, "cluster": "web", "hostname": other_host.address(), "port": port, "ssh_profile": profile});
    for (profile, port, expected, expected_text) in [
        ("strict", other_host.port(), "+connect -host-key", "no host key is recorded"),
        ("new", other_host.port(), "+connect +host-key +login +shell", "it runs scripts"),
        ("strict", other_host.port(), "+connect -host-key", "no host key is recorded"),
        ("nobody", other_host.port(), "+connect +host-key -login", "the login as nobody-here was refused"),
        ("new", 1, "-connect", "refused"),
    ] {
        let (steps, detail) = tried(&plane, "test-connection", draft("draft", profile, port)).await;
        assert!(steps == expected && detail.contains(expected_text), "{profile}: {steps}: {detail}");
    }
    let unfit = plane.post("nodes/test-connection", draft("draft", "missing", 22)).await.unwrap_err();
    assert!(unfit.0 == 422 && unfit.1["errors"][0]["pointer"] == "/ssh_profile", "{unfit:?}");
    plane.cli_ok(&["host-keys", "set", "strict", &other_host.host_key(KeyKind::Ed25519)]);
    read_well(&plane, "strict", "one").await;
    read_well(&plane, "new", "one").await;
    assert!(plane.cli_ok(&["host-keys", "show", "new"]).contains(&host.host_key(KeyKind::Ed25519)));

    host.stop();
    host.new_host_keys();
    host.listen();
    for name in ["pinned", "new"] {
        refused(&plane, name, "one", "host-key").await;
    }
    let reason = refused(&plane, "new", "one", "host-key").await;
    assert!(reason.contains("has changed"), "{reason}");
    let (code, stdout, _) = run(&plane, &["--node", "new", "--", "echo", "in"]);
    assert_eq!((code, stdout.as_str()), (Some(1), ""));
    assert!(last_reason(&plane).await.contains("has changed"));
    let events = plane.get("events").await.unwrap().to_string();
    assert!(events.contains("has changed"), "it is an event: {events}");
    plane.cli_ok(&["host-keys", "forget", "new"]);
    read_well(&plane, "new", "one").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_test_of_the_connection_lets_all_peers_log_in_anew() {
    let host = Host::start_as(Setup { config: vec!["PermitUserEnvironment yes".into()], ..Setup::default() });
    let plane = Plane::start(3).await;
    let documents = [
        "---\nkind: cluster\nname: web\n".to_string(),
        secret("key", &host.private_key()),
        profile("ops", &host.user(), "key: {secret: key}"),
        node("web01", &host, "ops"),
        counter("joined", "echo $JOINED"),
    ];
    plane.apply(&documents.concat());
    assert_eq!(run(&plane, &["--node", "web01", "--", "echo in"]).1, "in\n");
    until("the counter to fail", TIMEOUT, || async {
        let check = check(&plane, "web01", "joined").await?;
        if check["failure"].is_object() { Ok(()) } else { Err(check) }
    })
    .await;

    // Like the groups of an account, sshd reads this only at the login.
    let keys = host.dir().join("authorized_keys");
    fs::write(&keys, format!("environment=\"JOINED=1\" {}", fs::read_to_string(&keys).unwrap())).unwrap();
    let tested = plane.post("nodes/web01/test-connection", Value::Null).await.unwrap();

    assert!(tested["ok"] == true && tested["not_reconnected"].is_null(), "{tested}");
    assert_eq!(run(&plane, &["--node", "web01", "--", "echo $JOINED"]).1, "1\n");
    read_well(&plane, "web01", "joined").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn certificates_and_old_algorithms_work_for_hosts_and_their_bastion() {
    let dir = tempfile::tempdir().unwrap();
    let shell = |script: &str| {
        let output = Command::new("sh").args(["-ec", script]).current_dir(dir.path()).output().unwrap();
        assert!(output.status.success(), "{script}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    shell(
        "for key in ca host id; do ssh-keygen -q -t ed25519 -N '' -C '' -f $key; done; ssh-keygen -q -s ca -I h -h -n '127.*' host.pub",
    );
    let path = dir.path().display();
    let config = format!(
        "TrustedUserCAKeys {path}/ca.pub\nHostKey {path}/host\nHostCertificate {path}/host-cert.pub\nKexAlgorithms diffie-hellman-group14-sha1"
    );
    let start =
        || Host::start_as(Setup { config: vec![config.clone()], host_keys: Vec::new(), ..Setup::default() });
    let bastion = start();
    let inner = start();
    let user = inner.user();
    let certificate = |validity: &str| {
        secret(
            "certificate",
            &shell(&format!("ssh-keygen -q -s ca -I u -n {user} -V {validity} id.pub; cat id-cert.pub")),
        )
    };
    let fields = format!(
        "key: {{secret: key}}\ncertificate: {{secret: certificate}}\nhost_key: strict\nhost_authorities: {}\n\
         legacy_algorithms: [diffie-hellman-group14-sha1]",
        shell("cat ca.pub").trim()
    );
    let plane = Plane::start(1).await;
    let documents = [
        "---\nkind: cluster\nname: web\n---\nkind: cluster\nname: edge\n".to_string(),
        secret("key", &shell("cat id")),
        certificate("-2d:-1d"),
        profile("outer", &user, &fields),
        profile("inner", &user, &format!("{fields}\njump: bastion")),
        node("bastion", &bastion, "outer").replace("cluster: web", "cluster: edge"),
        node("web01", &inner, "inner"),
        counter("one", "echo 1"),
    ];
    plane.apply(&documents.concat());
    let (steps, why) = tried(&plane, "web01/test-connection", Value::Null).await;
    assert!(steps == "-jump-host" && why.contains("the certificate expired at"), "{steps}: {why}");

    plane.apply(&certificate("-5m:+1h"));

    read_well(&plane, "web01", "one").await;
    assert_eq!(
        tried(&plane, "web01/test-connection", Value::Null).await.0,
        "+jump-host +connect +host-key +login +shell"
    );
    assert_eq!(run(&plane, &["--node", "web01", "--", "echo in"]).1, "in\n");
    assert_eq!(plane.cli_ok(&["ssh", "web01", "--", "echo", "in"]), "in\n", "over a dedicated connection");
    let shown = plane.get("ssh-profiles/inner").await.unwrap();
    assert_eq!(shown["certificate"], json!({"secret": "certificate"}));

    for (field, value) in [
        ("legacy_algorithms", json!(["rot13"])),
        ("host_authorities", json!([format!("@cert-authority * {}", shell("cat ca.pub"))])),
        ("certificate", json!(shell("cat id.pub"))),
    ] {
        let document = json!({"name": "wrong", "user": "ops", "key": {"secret": "key"}, field: value});
        let (_, problem) = plane.post("ssh-profiles", document).await.unwrap_err();
        assert!(
            problem["errors"][0]["pointer"].as_str().unwrap().starts_with(&format!("/{field}")),
            "{problem}"
        );
    }
}
