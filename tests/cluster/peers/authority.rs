//! One authority for the certificates of the API, as the command line, curl, OpenSSL and Python see it.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};

use rscaler_model::secrets::Keyring;
use rscaler_server::server::{Authority, Certificate};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use rscaler_test_support::plane::{STARTING, binary, free_address, heartbeat};
use rscaler_test_support::wait::until;

/// Fetches a URL with the checks that Python makes by default since 3.13.
const PYTHON_CLIENT: &str = "
import http.client, ssl, sys
context = ssl.create_default_context(cafile=sys.argv[1])
context.verify_flags |= ssl.VERIFY_X509_STRICT
connection = http.client.HTTPSConnection(sys.argv[2], context=context, timeout=60)
connection.request('GET', '/healthz')
sys.exit(connection.getresponse().status != 200)
";
const EVERY_CLIENT: [&str; 4] = ["rscaler", "curl", "openssl", "python"];

/// A peer whose API uses TLS.
struct Peer {
    data: PathBuf,
    api: String,
    peer: String,
    process: Option<Child>,
}

impl Peer {
    fn new(dir: &Path, name: &str) -> Peer {
        Peer { data: dir.join(name), api: free_address(), peer: free_address(), process: None }
    }

    /// A command of rscaler with this peer's directory, name and addresses.
    fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(binary());
        command.args(arguments).arg("--data-dir").arg(&self.data);
        command.arg("--name").arg(self.data.file_name().unwrap()).args(["--peer", &self.peer]);
        // Written like this, the loopback address counts as any other, so the peer uses TLS.
        command.args(["--api", &self.api.replace("127.0.0.1", "[::ffff:127.0.0.1]")]);
        command.env("RSCALER_SERVER_API_URL", self.url()).envs([heartbeat()]).stdin(Stdio::null());
        command
    }

    async fn start(&mut self, more: &[&str]) {
        let log = File::options().create(true).append(true).open(self.data.with_extension("log")).unwrap();
        let mut command = self.command(&["server"]);
        self.process = Some(command.args(more).stdout(log.try_clone().unwrap()).stderr(log).spawn().unwrap());
        until("the peer to be ready", STARTING, || async {
            let output = curl().args(["--insecure", &format!("{}/readyz", self.url())]).output().unwrap();
            if output.status.success() { Ok(()) } else { Err(stderr(&output)) }
        })
        .await;
    }

    async fn join(&mut self, first: &Peer, token: &str) {
        let made = first.cli(token, &first.file("ca.crt"), &["peers", "token", "-o", "json"]);
        let made: Value = serde_json::from_str(&made).unwrap();
        self.start(&["--join", &first.peer, "--join-token", made["token"].as_str().unwrap()]).await;
    }

    fn kill(&mut self) {
        if let Some(mut process) = self.process.take() {
            let _ = process.kill();
            let _ = process.wait();
        }
    }

    fn url(&self) -> String {
        format!("https://{}", self.api)
    }

    fn file(&self, name: &str) -> PathBuf {
        self.data.join(name)
    }

    fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.file(name)).unwrap()
    }

    /// Copies a file of its directory, as somebody does who sets up a client.
    fn copy(&self, name: &str) -> PathBuf {
        let copy = self.data.with_extension(name);
        std::fs::copy(self.file(name), &copy).unwrap();
        copy
    }

    /// Gives it the self-signed certificate of earlier releases, and no `ca.crt`.
    async fn restart_as_upgraded(&mut self) {
        self.kill();
        let old = Certificate::self_signed(&["localhost".to_string(), "127.0.0.1".to_string()]).unwrap();
        std::fs::write(self.file("api.crt"), old.certificate_pem).unwrap();
        std::fs::write(self.file("api.key"), old.key_pem).unwrap();
        std::fs::remove_file(self.file("ca.crt")).unwrap();
        self.start(&[]).await;
    }

    fn cli_command(&self, token: &str, trusted: &Path) -> Command {
        let mut command = Command::new(binary());
        command.env("RSCALER_API", self.url()).env("RSCALER_TOKEN", token.trim()).env("RSCALER_CA", trusted);
        command.env("HOME", self.data.parent().unwrap());
        command
    }

    fn cli(&self, token: &str, trusted: &Path, arguments: &[&str]) -> String {
        succeed(self.cli_command(token, trusted).args(arguments))
    }

    /// The clients that accept this peer if they trust this file.
    fn accepted_by(&self, token: &str, trusted: &Path) -> Vec<&'static str> {
        let mut ours = self.cli_command(token, trusted);
        ours.args(["get", "clusters"]);
        let mut curl = curl();
        curl.arg("--cacert").arg(trusted).arg(format!("{}/healthz", self.url()));
        let mut openssl = Command::new("openssl");
        openssl.args(["s_client", "-verify_return_error", "-x509_strict", "-verify_ip", "127.0.0.1"]);
        openssl.args(["-connect", &self.api, "-CAfile"]).arg(trusted);
        let mut python = Command::new("/usr/bin/python3");
        python.args(["-c", PYTHON_CLIENT]).arg(trusted).arg(&self.api);
        let accepts = |(name, mut command): (&'static str, Command)| {
            let output = command.stdin(Stdio::null()).output().unwrap();
            let printed = stderr(&output);
            assert!(output.status.success() || printed.contains("certificate"), "{name}: {printed}");
            output.status.success().then_some(name)
        };
        EVERY_CLIENT.into_iter().zip([ours, curl, openssl, python]).filter_map(accepts).collect()
    }
}

impl Drop for Peer {
    fn drop(&mut self) {
        self.kill();
        if std::thread::panicking() {
            eprintln!("{}", std::fs::read_to_string(self.data.with_extension("log")).unwrap_or_default());
        }
    }
}

fn curl() -> Command {
    let mut command = Command::new("curl");
    command.args(["--silent", "--show-error", "--fail", "--noproxy", "*", "--max-time", "60"]);
    command
}

fn stderr(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

fn succeed(command: &mut Command) -> String {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{command:?}: {}", stderr(&output));
    String::from_utf8_lossy(&output.stdout).into_owned()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs clients"]
async fn one_file_serves_whichever_peer_answers_and_whichever_is_replaced() {
    let dir = tempfile::tempdir().unwrap();
    let [mut p1, mut p2, mut p3, mut restored] =
        ["p1", "p2", "p3", "p4"].map(|name| Peer::new(dir.path(), name));
    p1.start(&["--bootstrap"]).await;
    let admin = p1.read("admin.token");
    let trusted = p1.copy("ca.crt");
    let chain = p1.copy("api.crt");
    // The first token is deleted together with the first peer.
    let made = p1.cli(&admin, &trusted, &["token", "create", "own", "--role", "admin", "-o", "json"]);
    let token = serde_json::from_str::<Value>(&made).unwrap()["token"].as_str().unwrap().to_string();
    let assert_trusted = |peer: &Peer, when: &str| {
        assert_eq!(peer.accepted_by(&token, &trusted), EVERY_CLIENT, "{when}");
        assert_eq!(peer.read("ca.crt"), std::fs::read_to_string(&trusted).unwrap(), "{when}");
    };
    assert_trusted(&p1, "the first peer");
    assert_eq!(p1.accepted_by(&token, &chain), EVERY_CLIENT, "api.crt serves as before");

    p1.cli(&token, &trusted, &["peers", "rotate-keys"]);
    p2.join(&p1, &token).await;
    assert_trusted(&p2, "a peer that joined after new keys");
    p3.join(&p1, &token).await;
    until("all peers to vote", STARTING, || async {
        let peers = p1.cli(&token, &trusted, &["peers", "list"]);
        if peers.contains("learner") { Err(peers) } else { Ok(()) }
    })
    .await;

    p2.cli(&token, &trusted, &["peers", "remove", "p1", "--now", "--yes"]);
    p1.kill();
    assert_trusted(&p3, "without the first peer");
    let backup = dir.path().join("backup");
    p2.cli(&token, &trusted, &["backup", backup.to_str().unwrap()]);

    p2.kill();
    p3.kill();
    succeed(Command::new(binary()).args(["recover", "--yes", "--data-dir"]).arg(&p3.data));
    p3.start(&[]).await;
    assert_trusted(&p3, "after a recovery");
    p3.kill();

    succeed(restored.command(&["restore"]).arg(&backup).arg("--keyring").arg(p2.file("keyring")));
    restored.start(&[]).await;
    assert_trusted(&restored, "after a restore");

    let other = dir.path().join("other.crt");
    std::fs::write(&other, Authority::of(&Keyring::generate().unwrap()).unwrap().certificate_pem()).unwrap();
    assert_eq!(restored.accepted_by(&token, &other), [""; 0], "the authority of another control plane");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs clients"]
async fn an_upgraded_peer_keeps_its_clients_until_its_old_certificate_is_deleted() {
    let dir = tempfile::tempdir().unwrap();
    let mut peer = Peer::new(dir.path(), "p1");
    peer.start(&["--bootstrap"]).await;
    let token = peer.read("admin.token");
    let of_another_peer = dir.path().join("authority.crt");
    std::fs::copy(peer.file("ca.crt"), &of_another_peer).unwrap();

    peer.restart_as_upgraded().await;
    let old = peer.copy("api.crt");
    let own = peer.copy("ca.crt");
    assert_eq!(peer.accepted_by(&token, &old), EVERY_CLIENT);
    assert_eq!(peer.accepted_by(&token, &own), EVERY_CLIENT);
    assert_eq!(peer.accepted_by(&token, &of_another_peer), ["rscaler"]);

    peer.kill();
    std::fs::remove_file(peer.file("api.crt")).unwrap();
    peer.start(&[]).await;
    assert_eq!(peer.accepted_by(&token, &old), [""; 0]);
    assert_eq!(peer.accepted_by(&token, &own), EVERY_CLIENT);
    assert_eq!(peer.accepted_by(&token, &of_another_peer), EVERY_CLIENT);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs clients"]
async fn a_configured_certificate_is_shown_as_it_is_and_the_authoritys_counts_only_for_its_own_key() {
    let dir = tempfile::tempdir().unwrap();
    let names = ["127.0.0.1".to_string()];
    let authority = Authority::of(&Keyring::generate().unwrap()).unwrap();
    let own = Certificate::self_signed(&names).unwrap();
    let for_another_key = authority.issue(&names, None).unwrap().certificate_pem;
    let [chain, key, trusted, unrelated] = [
        ("chain.pem", own.certificate_pem.clone() + &for_another_key),
        ("key.pem", own.key_pem),
        ("own.crt", own.certificate_pem),
        ("authority.crt", authority.certificate_pem()),
    ]
    .map(|(name, text)| {
        std::fs::write(dir.path().join(name), text).unwrap();
        dir.path().join(name)
    });
    let mut peer = Peer::new(dir.path(), "p1");
    peer.start(&["--bootstrap", "--api-cert", chain.to_str().unwrap(), "--api-key", key.to_str().unwrap()])
        .await;
    let token = peer.read("admin.token");
    assert_eq!(peer.accepted_by(&token, &trusted), EVERY_CLIENT);
    assert_eq!(peer.accepted_by(&token, &unrelated), [""; 0]);
    assert!(!peer.file("ca.crt").exists() && !peer.file("api.crt").exists());

    let renewed = Certificate::self_signed(&names).unwrap();
    std::fs::write(&chain, &renewed.certificate_pem).unwrap();
    std::fs::write(&key, &renewed.key_pem).unwrap();
    kill_process(Pid::from_child(peer.process.as_ref().unwrap()), Signal::HUP).unwrap();
    until("the renewed certificate", STARTING, || async {
        let accepted = peer.accepted_by(&token, &chain);
        if accepted == EVERY_CLIENT { Ok(()) } else { Err(accepted) }
    })
    .await;
    assert_eq!(peer.accepted_by(&token, &trusted), [""; 0]);
}

/// Clients keep their copy of `ca.crt` through every upgrade. The name ends with a hash of the public key.
#[test]
fn the_authority_of_a_keyring_never_changes() {
    let file = "4c5c0900010000002400000090c1c4760101012062ea7a5c9cfba72cb82de242bb0f73d9e06d4e71460d7fd016c3e768248a9ba7";
    let authority = Authority::of(&Keyring::decode(&hex::decode(file).unwrap()).unwrap()).unwrap();
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, authority.certificate_pem()).unwrap();
    let text = succeed(Command::new("openssl").args(["x509", "-noout", "-text", "-in"]).arg(file.path()));
    for part in
        ["rscaler API authority c4089da70cdd5611", "CA:TRUE, pathlen:0", "TLS Web Server Authentication\n"]
    {
        assert!(text.contains(part), "{part}: {text}");
    }
}
