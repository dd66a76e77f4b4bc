//! Tests of algorithms, certificates and new logins, with real sshd servers.

#![allow(clippy::unwrap_used)]

use std::fs;
use std::sync::Arc;
use std::time::{Duration, Instant};

use async_trait::async_trait;
use parking_lot::Mutex;
use russh::keys::signature::Verifier as _;
use russh::keys::{HashAlg, PrivateKey};

use super::exec::{CommandEnd, Request};
use super::keys::wide_rsa;
use super::testing::{pool, quick_options, run_in};
use super::{
    Auth, CheckEnd, CheckLimits, Endpoint, Error, HostKeyPolicy, HostKeys, HostKeysUnavailable, HostPath,
    Options, Pool, Urgency,
};
use crate::testing::SshdExt;
use rscaler_test_support::sshd::{KeyKind, Setup, Sshd, user_name};
use rscaler_test_support::wait::eventually;

const TIMEOUT: Duration = Duration::from_secs(60);

fn server(config: &str) -> Sshd {
    Sshd::start(Setup { config: vec![config.to_owned()], ..Setup::default() })
}

fn options() -> Options {
    Options { login_timeout: TIMEOUT, dial_timeout: TIMEOUT, ..quick_options() }
}

/// Logs in over a new connection, and runs a script.
async fn log_in(endpoint: Endpoint) -> Result<(), String> {
    let (pool, _) = pool(options());
    let ran = client_port(&pool, &Arc::new(endpoint)).await;
    pool.shutdown().await;
    ran.map(|_| ())
}

/// Runs a check that tells connections apart. The error is what the node printed, or why it did not run.
async fn client_port(pool: &Pool, endpoint: &Arc<Endpoint>) -> Result<String, String> {
    let output = pool.run_check("n", endpoint, "echo $SSH_CLIENT", TIMEOUT, CheckLimits::default()).await;
    let output = output.map_err(|error| error.to_string())?;
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    if output.end == CheckEnd::Exited(0) { Ok(text) } else { Err(text) }
}

#[track_caller]
fn assert_refused<T: std::fmt::Debug>(result: Result<T, String>, why: &str) {
    assert!(result.as_ref().is_err_and(|error| error.contains(why)), "expected `{why}`: {result:?}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn the_algorithms_of_openssh_need_no_setting() {
    for config in [
        "KexAlgorithms ecdh-sha2-nistp256\nCiphers aes128-gcm@openssh.com",
        "KexAlgorithms ecdh-sha2-nistp384\nCiphers aes128-ctr\nMACs hmac-sha1",
        "KexAlgorithms ecdh-sha2-nistp521\nCiphers aes256-ctr\nMACs hmac-sha1-etm@openssh.com",
        "KexAlgorithms diffie-hellman-group14-sha256",
    ] {
        let sshd = server(config);
        assert_eq!(log_in(sshd.endpoint()).await, Ok(()), "{config}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_key_that_is_only_the_first_factor_is_not_called_refused() {
    let sshd = server("PasswordAuthentication yes\nAuthenticationMethods publickey,password");
    let why = "refused: no password is configured; the server accepts: password; the key was accepted";
    assert_refused(log_in(sshd.endpoint()).await, why);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn weak_algorithms_are_only_used_if_the_endpoint_names_them() {
    for (setting, name) in [
        ("KexAlgorithms", "diffie-hellman-group14-sha1"),
        ("KexAlgorithms", "diffie-hellman-group-exchange-sha1"),
        ("KexAlgorithms", "diffie-hellman-group1-sha1"),
        ("Ciphers", "aes128-cbc"),
        ("Ciphers", "aes256-cbc"),
    ] {
        let sshd = server(&format!("{setting} {name}"));
        let allowing = |name: &str| Endpoint { legacy_algorithms: vec![name.to_owned()], ..sshd.endpoint() };
        assert_refused(log_in(allowing("aes192-cbc")).await, &format!("`legacy_algorithms: [{name}]`"));
        assert_eq!(log_in(allowing(name)).await, Ok(()), "{name}");
    }

    let sshd = server("PubkeyAcceptedAlgorithms ssh-rsa");
    let auth = Auth { key_pem: Some(sshd.add_client_key(KeyKind::Rsa, "").into()), ..Auth::default() };
    let allowing = Endpoint { auth, legacy_algorithms: vec!["ssh-rsa".to_owned()], ..sshd.endpoint() };
    assert_eq!(log_in(allowing).await, Ok(()));

    let sshd = server("Ciphers 3des-cbc");
    assert_refused(
        log_in(sshd.endpoint()).await,
        "no common cipher: the server offers 3des-cbc; rscaler supports none",
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn an_rsa_key_whose_primes_differ_in_length_logs_in() {
    // Made only for this test. Its primes have 1,088 and 960 bits.
    let key = include_str!("../../tests/fixtures/unbalanced-rsa.key");
    let parsed = PrivateKey::from_openssh(key).unwrap();
    // sshd announces SHA-512 even if it refuses it, so it can't be made to ask for SHA-256.
    let pair = parsed.key_data().rsa().unwrap();
    let signature = wide_rsa::sign(pair, Some(HashAlg::Sha256), b"text").unwrap();
    pair.public().verify(b"text", &signature).unwrap();

    let public = parsed.public_key().to_openssh().unwrap();
    for algorithm in ["rsa-sha2-512", "ssh-rsa"] {
        let sshd = server(&format!("PubkeyAcceptedAlgorithms {algorithm}"));
        fs::write(sshd.dir().join("authorized_keys"), &public).unwrap();
        let auth = Auth { key_pem: Some(key.to_owned().into()), ..Auth::default() };
        let endpoint = Endpoint { auth, legacy_algorithms: vec!["ssh-rsa".to_owned()], ..sshd.endpoint() };
        assert_eq!(log_in(endpoint).await, Ok(()), "{algorithm}");
    }
}

/// Notes the thread on which a session has checked its host key, at the end of the key exchange.
#[derive(Default)]
struct SessionThread(Mutex<String>);

#[async_trait]
impl HostKeys for SessionThread {
    async fn recorded(&self, _: &HostPath) -> Result<Vec<String>, HostKeysUnavailable> {
        Ok(Vec::new())
    }

    async fn record_first(&self, _: &HostPath, key: &str) -> Result<Vec<String>, HostKeysUnavailable> {
        *self.0.lock() = std::thread::current().name().unwrap_or_default().to_owned();
        Ok(vec![key.to_owned()])
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_group_exchange_is_not_computed_on_the_runtime_of_its_caller() {
    let sshd = server("KexAlgorithms diffie-hellman-group-exchange-sha256\nRekeyLimit 32K");
    let thread = Arc::new(SessionThread::default());
    let pool = Pool::new(options(), thread.clone());

    // Its output is enough for another key exchange.
    let running =
        pool.exec("n", &Arc::new(sshd.endpoint()), Request::new("head -c 40000 /dev/zero")).await.unwrap();
    let (finished, stdout, _) = running.collect(100_000).await.unwrap();

    assert_eq!((finished.outcome, stdout.len()), (CommandEnd::Exited(0), 40_000));
    assert_eq!(*thread.0.lock(), "ssh-slow-kex");
    pool.shutdown().await;
}

/// A directory with the keys `ca` and `other` of two authorities.
fn authorities() -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    run_in(dir.path(), "ssh-keygen -q -t ed25519 -N '' -f ca; ssh-keygen -q -t ed25519 -N '' -f other");
    dir
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_user_certificate_logs_in_and_a_refused_one_is_explained() {
    let dir = authorities();
    let sshd = server(&format!("TrustedUserCAKeys {}/ca.pub", dir.path().display()));
    let user = user_name();
    let key =
        |kind: &str| run_in(dir.path(), &format!("ssh-keygen -q -N '' -f {kind} -t {kind}; cat {kind}"));
    let signed = |kind: &str, options: &str| {
        run_in(dir.path(), &format!("ssh-keygen -q -I test {options} {kind}.pub; cat {kind}-cert.pub"))
    };
    let with = |key: &str, certificate: String| Endpoint {
        auth: Auth { key_pem: Some(key.into()), certificate: Some(certificate), ..Auth::default() },
        ..sshd.endpoint()
    };
    for kind in ["rsa", "ecdsa"] {
        let key = key(kind);
        assert_eq!(log_in(with(&key, signed(kind, &format!("-s ca -n {user}")))).await, Ok(()), "{kind}");
    }
    let own = key("ed25519");
    let good = signed("ed25519", &format!("-s ca -n a,{user} -V -5m:+1h -O source-address=127.0.0.0/8"));
    assert_eq!(log_in(with(&own, good.replace('\n', "\r\n"))).await, Ok(()));

    for (options, why) in [
        (
            format!("-s ca -n {user} -V 20200101Z:20200102Z"),
            "the certificate expired at 2020-01-02T00:00:00Z",
        ),
        (format!("-s ca -n {user} -V +1d:+2d"), "the certificate is not valid before"),
        ("-s ca -n somebody".to_owned(), "the certificate is for somebody, not for"),
        (format!("-s other -n {user}"), "may not trust the certificate's authority SHA256:"),
        (format!("-s ca -h -n {user}"), "this is a host certificate"),
    ] {
        assert_refused(log_in(with(&own, signed("ed25519", &options))).await, why);
    }
    assert_refused(log_in(with(sshd.client_key(), good)).await, "the certificate is for the key SHA256:");
    assert_refused(log_in(with(&own, "text".to_owned())).await, "the certificate can't be read");

    fs::copy(dir.path().join("ed25519.pub"), sshd.dir().join("authorized_keys")).unwrap();
    assert_eq!(log_in(with(&own, signed("ed25519", "-s other"))).await, Ok(()), "the key alone");
}

/// Starts a server whose host key has the certificate that `script` writes to `host-cert.pub`.
fn certified(dir: &std::path::Path, kind: &str, script: &str) -> Sshd {
    run_in(dir, &format!("rm -f host*; ssh-keygen -q -t {kind} -N '' -f host; {script}"));
    let dir = dir.display();
    let config = vec![format!("HostKey {dir}/host\nHostCertificate {dir}/host-cert.pub")];
    Sshd::start(Setup {
        config,
        host_keys: Vec::new(),
        address: Some("127.0.0.1".to_owned()),
        ..Setup::default()
    })
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_host_is_trusted_only_with_a_valid_certificate_of_an_authority() {
    let dir = authorities();
    run_in(dir.path(), "ssh-keygen -q -t rsa -b 2048 -N '' -f rsa");
    let public = |name: &str| fs::read_to_string(dir.path().join(format!("{name}.pub"))).unwrap();
    let trusting = |sshd: &Sshd, host_key: HostKeyPolicy| Endpoint {
        host_key,
        host_authorities: vec![public("rsa"), public("ca")],
        ..sshd.endpoint()
    };
    let sign = |options: &str| format!("ssh-keygen -q -I test {options} host.pub");

    for (kind, options) in [
        ("ed25519", "-s ca -h -n a,127.0.0.1 -V -5m:+1h"),
        ("ecdsa", "-s rsa -h"),
        ("rsa -b 2048", "-s ca -h -n '127.0.*'"),
    ] {
        let sshd = certified(dir.path(), kind, &sign(options));
        assert_eq!(log_in(trusting(&sshd, HostKeyPolicy::Strict)).await, Ok(()), "{options}");
    }

    // The last bytes of a certificate are its signature.
    let forge = "set -- $(cat host-cert.pub)
        echo $1 $({ echo $2 | base64 -d | head -c -64; head -c 64 /dev/zero; } | base64 -w0) >host-cert.pub";
    for (script, why) in [
        (sign("-s ca -h -n web01"), "is for web01, not for 127.0.0.1"),
        (sign("-s ca -h -V 20200101Z:20200102Z"), "expired at 2020-01-02T00:00:00Z"),
        (sign("-s ca -h -V +1d:+2d"), "is not valid before"),
        (sign("-s ca -h -O critical:unknown"), "has critical options"),
        (sign("-s rsa -t ssh-rsa -h"), "is signed with SHA-1"),
    ] {
        let sshd = certified(dir.path(), "ed25519", &script);
        for policy in [HostKeyPolicy::Strict, HostKeyPolicy::AcceptNew] {
            assert_refused(log_in(trusting(&sshd, policy)).await, why);
        }
        let pinned = HostKeyPolicy::Pinned(vec![public("host")]);
        assert_eq!(
            log_in(trusting(&sshd, pinned)).await,
            Ok(()),
            "a key that is trusted by itself: {script}"
        );
    }

    // sshd itself does not present these.
    let sshd = server("");
    for (script, why) in [
        (sign("-s ca -n web01"), "is a user certificate"),
        (format!("{}; {forge}", sign("-s ca -h")), "has a wrong signature"),
    ] {
        let text = run_in(dir.path(), &format!("{script}; cat host-cert.pub"));
        let certificate = russh::keys::Certificate::from_openssh(&text).unwrap();
        let keys = super::keys::certificates::read_authorities(&[public("ca")]).unwrap();
        let checked = super::keys::certificates::check_host(
            Some(&certificate),
            &keys,
            &sshd.endpoint(),
            jiff::Timestamp::now(),
        );
        assert_refused(checked.map_err(|why| format!("{why:?}")), why);
    }

    assert_refused(log_in(trusting(&sshd, HostKeyPolicy::Strict)).await, "it has no certificate");
    let foreign = certified(dir.path(), "ed25519", &sign("-s other -h"));
    assert_refused(log_in(trusting(&foreign, HostKeyPolicy::Strict)).await, "not among `host_authorities`");
    assert_eq!(log_in(trusting(&foreign, HostKeyPolicy::AcceptNew)).await, Ok(()));
}

/// Puts options before the client's key in `authorized_keys`. Like the state of an account, sshd reads them at the login.
fn restrict(sshd: &Sshd, options: &str) {
    let path = sshd.dir().join("authorized_keys");
    let line = fs::read_to_string(&path).unwrap();
    fs::write(path, format!("{options} {}", &line[line.find("ssh-ed25519").unwrap()..])).unwrap();
}

const NO_LOGIN: &str = "command=\"echo not available; exit 1\"";

async fn until_checks_run(pool: &Pool, endpoint: &Arc<Endpoint>) {
    let deadline = Instant::now() + TIMEOUT;
    let mut tick = tokio::time::interval(Duration::from_millis(20));
    loop {
        match client_port(pool, endpoint).await {
            Ok(_) => return,
            Err(error) => assert!(Instant::now() < deadline, "checks still fail: {error}"),
        }
        tick.tick().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn checks_recover_when_the_account_or_the_jump_host_is_repaired() {
    let jump = server("");
    let sshd = server("");
    let endpoint = Arc::new(Endpoint { jump: Some(Arc::new(jump.endpoint())), ..sshd.endpoint() });
    for (broken, restriction, why) in
        [(&sshd, NO_LOGIN, "not available"), (&jump, "no-port-forwarding", "could not connect there")]
    {
        let (pool, _) = pool(options());
        restrict(broken, restriction);
        assert_refused(client_port(&pool, &endpoint).await, why);

        restrict(broken, "");

        until_checks_run(&pool, &endpoint).await;
        pool.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn commands_recover_when_the_account_is_repaired() {
    let sshd = server("");
    let endpoint = Arc::new(sshd.endpoint());
    let (pool, _) = pool(Options { backoff_min: Duration::ZERO, ..options() });
    restrict(&sshd, NO_LOGIN);
    assert!(matches!(pool.exec("n", &endpoint, Request::new("true")).await, Err(Error::Refused { .. })));

    restrict(&sshd, "");

    let running = pool.exec("n", &endpoint, Request::new("true")).await.unwrap();
    assert_eq!(running.collect(10).await.unwrap().0.outcome, CommandEnd::Exited(0));
    pool.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_broken_account_gets_no_new_login_during_the_pause_unless_one_is_requested() {
    let sshd = server("");
    let endpoint = Arc::new(sshd.endpoint());
    let hour = Duration::from_secs(3600);
    let (pool, _) = pool(Options { backoff_min: hour, backoff_max: hour, ..options() });
    restrict(&sshd, NO_LOGIN);
    assert_refused(client_port(&pool, &endpoint).await, "not available");
    restrict(&sshd, "");

    for _ in 0..3 {
        assert_refused(client_port(&pool, &endpoint).await, "not available");
        assert!(pool.exec("n", &endpoint, Request::new("true")).await.is_err());
    }
    pool.reconnect("n");

    assert!(client_port(&pool, &endpoint).await.is_ok());
    assert_eq!(sshd.log().matches("Accepted publickey").count(), 2);
    pool.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_new_login_lets_running_work_finish_and_then_closes_the_old_connection() {
    let sshd = server("");
    let endpoint = Arc::new(sshd.endpoint());
    let (pool, _) = pool(options());
    let before = client_port(&pool, &endpoint).await.unwrap();
    let old = Arc::clone(&pool.connection("n", &endpoint, Urgency::Now).await.unwrap().inner);
    let gate = sshd.dir().join("gate");
    let script = format!("until [ -e {} ]; do sleep 0.05; done; echo done", gate.display());
    let running = pool.exec("n", &endpoint, Request::new(script)).await.unwrap();

    pool.reconnect("n");

    assert_ne!(client_port(&pool, &endpoint).await.unwrap(), before);
    fs::write(gate, "").unwrap();
    let (finished, stdout, _) = running.collect(100).await.unwrap();
    assert_eq!((finished.outcome, stdout.as_slice()), (CommandEnd::Exited(0), &b"done\n"[..]));
    eventually("the old connection is closed", TIMEOUT, || old.is_ended()).await;
    pool.shutdown().await;
}
