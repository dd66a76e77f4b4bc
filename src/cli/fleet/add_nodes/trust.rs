//! Shows the fingerprints of new hosts, records the keys that the user trusts, and tries the login.

use futures::{StreamExt as _, stream};
use rscaler_client::Client;
use rscaler_types::{ConnectionStage, ConnectionTest, HostKeys, OfferedHostKey};

use super::{AddArgs, Host};
use crate::confirm;
use crate::output::cell;

const OTHER_KEY: &str =
    "its fingerprint is not among the given ones. If a host has several keys, give the fingerprint of each";
pub(super) const CONCURRENT_HOSTS: usize = 8;
/// Progress is printed each time this many hosts have been tried.
const PROGRESS_EVERY_HOSTS: usize = 25;

/// Tries to log in to each host, and sets `failure` on the hosts where that fails.
pub(super) async fn log_in(client: &Client, args: &AddArgs, hosts: &mut [Host]) {
    let mut new = test_all(client, args, hosts.iter_mut().map(|host| (host, None)).collect()).await;
    if new.is_empty() {
        return;
    }
    eprintln!("New hosts. On each, `ssh-keyscan localhost | ssh-keygen -lf -` shows its true fingerprints:");
    for (host, key) in &mut new {
        host.failure = Some("its key was not trusted".to_string());
        eprintln!("  {}  {}", host.name, cell(&key.fingerprint));
    }
    let trusts_all = args.fingerprints.is_empty() && is_confirmed(args.yes, "Trust these keys").await;
    let why = if args.fingerprints.is_empty() {
        "its key was not trusted: answer y, or say --fingerprint or --yes"
    } else {
        OTHER_KEY
    };
    for (host, _) in
        new.extract_if(.., |(_, key)| !trusts_all && !args.fingerprints.contains(&key.fingerprint))
    {
        host.failure = Some(why.to_string());
    }
    test_all(client, args, new.into_iter().map(|(host, key)| (host, Some(key.key))).collect()).await;
}

/// Asks for confirmation on a detached thread, so that the command can still clean up after Ctrl-C.
pub(crate) async fn is_confirmed(yes: bool, what: &'static str) -> bool {
    let (answer, answered) = tokio::sync::oneshot::channel();
    std::thread::spawn(move || answer.send(confirm(yes, what).is_ok()));
    answered.await.unwrap_or(false)
}

/// Records the key of each host, if one is given, and tests the connection. Returns the hosts whose only problem is an unknown host key.
async fn test_all<'a>(
    client: &Client,
    args: &AddArgs,
    hosts: Vec<(&'a mut Host, Option<String>)>,
) -> Vec<(&'a mut Host, OfferedHostKey)> {
    let count = hosts.len();
    let mut new = Vec::new();
    let tests: Vec<_> = hosts.into_iter().map(|(host, key)| test(client, args, host, key)).collect();
    let mut tested = stream::iter(tests).buffered(CONCURRENT_HOSTS).enumerate();
    while let Some((done, found)) = tested.next().await {
        new.extend(found);
        if (done + 1) % PROGRESS_EVERY_HOSTS == 0 {
            eprintln!("{} of {count} hosts tried", done + 1);
        }
    }
    new
}

async fn test<'a>(
    client: &Client,
    args: &AddArgs,
    host: &'a mut Host,
    key: Option<String>,
) -> Option<(&'a mut Host, OfferedHostKey)> {
    let tested = async {
        if let Some(key) = key {
            client.set_host_keys(&host.name, &HostKeys { keys: vec![key] }).await?;
        }
        client.test_connection(&host.name).await
    };
    let (failure, offered) = match tested.await {
        Ok(test) if has_other_key(&test, &args.fingerprints) => (Some(OTHER_KEY.to_string()), None),
        Ok(test) => {
            test.steps.into_iter().find(|step| !step.ok).map(|step| (step.detail, step.host_key)).unzip()
        }
        Err(error) => (Some(error.to_string()), None),
    };
    host.failure = failure;
    offered.flatten().filter(|key| !key.changed).map(|key| (host, key))
}

/// Returns whether the user has given fingerprints, and the peer has accepted a key that matches none of them.
fn has_other_key(test: &ConnectionTest, given: &[String]) -> bool {
    let is_accepted = test.steps.iter().any(|step| step.ok && step.step == ConnectionStage::HostKey);
    is_accepted && !given.is_empty() && !test.fingerprint.as_ref().is_some_and(|found| given.contains(found))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_given_fingerprint_is_trusted() {
        for (fingerprint, detail, expected) in [
            (Some("SHA256:a"), "any words", false),
            (Some("SHA256:b"), "ssh-ed25519 SHA256:a", true),
            (None, "any words", true),
        ] {
            let step = json!({"step": "host-key", "ok": true, "detail": detail});
            let answer = json!({"ok": true, "peer": 1, "steps": [step], "fingerprint": fingerprint});
            let test: ConnectionTest = serde_json::from_value(answer).expect("it has all required fields");
            assert_eq!(has_other_key(&test, &["SHA256:a".to_string()]), expected, "{detail}");
            assert!(!has_other_key(&test, &[]));
        }
    }
}
