//! Shows the fingerprints of new hosts, records the keys that the user trusts, and tries the login.

use futures::{StreamExt as _, stream};
use rscaler_client::Client;
use rscaler_types::{HostKeys, OfferedHostKey};

use super::{AddArgs, Host};
use crate::confirm;
use crate::output::cell;

const AT_ONCE: usize = 8;
/// Progress is told after this many hosts.
const TELL_EVERY: usize = 25;

/// Leaves a `failure` at each host that did not let the peer in.
pub(super) async fn log_in(client: &Client, args: &AddArgs, hosts: &mut [Host]) {
    let mut new = test_all(client, hosts.iter_mut().map(|host| (host, None)).collect()).await;
    if new.is_empty() {
        return;
    }
    eprintln!("New hosts. On each, `ssh-keyscan localhost | ssh-keygen -lf -` shows its true fingerprints:");
    for (host, key) in &new {
        eprintln!("  {}  {}", host.name, cell(&key.fingerprint));
    }
    let trusts_all = args.fingerprints.is_empty() && confirm(args.yes, "Trust these keys").is_ok();
    let why = if args.fingerprints.is_empty() {
        "its key was not trusted: answer y, or say --fingerprint or --yes"
    } else {
        "its fingerprint is none of those given"
    };
    for (host, _) in
        new.extract_if(.., |(_, key)| !trusts_all && !args.fingerprints.contains(&key.fingerprint))
    {
        host.failure = Some(why.to_string());
    }
    test_all(client, new.into_iter().map(|(host, key)| (host, Some(key.key))).collect()).await;
}

/// Records the key of each host, if one is given, and tests it. Returns the hosts that are only new.
async fn test_all<'a>(
    client: &Client,
    hosts: Vec<(&'a mut Host, Option<String>)>,
) -> Vec<(&'a mut Host, OfferedHostKey)> {
    let (count, mut new) = (hosts.len(), Vec::new());
    let tests: Vec<_> = hosts.into_iter().map(|(host, key)| test(client, host, key)).collect();
    let mut tested = stream::iter(tests).buffered(AT_ONCE).enumerate();
    while let Some((done, found)) = tested.next().await {
        new.extend(found);
        if (done + 1) % TELL_EVERY == 0 {
            eprintln!("{} of {count} hosts tried", done + 1);
        }
    }
    new
}

async fn test<'a>(
    client: &Client,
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
        Ok(test) => {
            test.steps.into_iter().find(|step| !step.ok).map(|step| (step.detail, step.host_key)).unzip()
        }
        Err(error) => (Some(error.to_string()), None),
    };
    host.failure = failure;
    offered.flatten().filter(|key| !key.changed).map(|key| (host, key))
}
