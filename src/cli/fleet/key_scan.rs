//! `host-keys scan`: shows the SSH keys of hosts that have no recorded key, and records them.

use futures::{StreamExt, TryStreamExt, stream};
use rscaler_client::{Client, Error};
use rscaler_types::{ConnectionStage, HostKeys, Name, OfferedHostKey};

use crate::failure::{Done, Failure};
use crate::{confirm, output};

const CONCURRENT_HOSTS: usize = 16;
const PROGRESS_EVERY_HOSTS: usize = 100;

/// What a host without a recorded key has shown.
enum Found {
    Key(OfferedHostKey),
    /// Why the host showed no key.
    Failure(String),
}

/// Scans these hosts, or all if none is named.
pub(crate) async fn scan(client: &Client, mut hosts: Vec<Name>, yes: bool) -> Done {
    if hosts.is_empty() {
        let all: Vec<serde_json::Value> = client.list(rscaler_types::Kind::Node, None, usize::MAX).await?;
        let with_login = all.iter().filter(|host| host["ssh_profile"].is_string());
        hosts = with_login.filter_map(|host| Name::new(host["name"].as_str()?).ok()).collect();
    }
    let mut recorded = 0;
    // The hosts behind a jump host answer only after its key is recorded, so those that have failed get another round.
    loop {
        let (mut keys, mut failures) = (Vec::new(), Vec::new());
        let count = hosts.len();
        let mut tried = stream::iter(hosts).map(|host| look_at(client, host)).buffered(CONCURRENT_HOSTS);
        let mut done = 0;
        while let Some((host, found)) = tried.try_next().await? {
            match found {
                Some(Found::Key(key)) => keys.push((host, key)),
                Some(Found::Failure(why)) => failures.push((host, why)),
                None => {}
            }
            done += 1;
            if done % PROGRESS_EVERY_HOSTS == 0 {
                eprintln!("{done} of {count} hosts tried");
            }
        }
        if keys.is_empty() {
            return finish(recorded, &failures);
        }
        for (host, key) in &keys {
            output::print_line(&format!("{host}  {}", output::printable(&key.fingerprint)))?;
        }
        confirm(yes, "trust these host keys")?;
        for (host, key) in keys {
            client.set_host_keys(host.as_str(), &HostKeys { keys: vec![key.key] }).await?;
            recorded += 1;
        }
        hosts = failures.into_iter().map(|(host, _)| host).collect();
    }
}

/// Finds nothing if the host's key is recorded, or if its profile trusts it.
async fn look_at(client: &Client, host: Name) -> Result<(Name, Option<Found>), Error> {
    if !client.host_keys(host.as_str()).await?.keys.is_empty() {
        return Ok((host, None));
    }
    let steps = client.test_connection(host.as_str()).await?.steps;
    let is_trusted = steps.iter().any(|step| step.ok && step.step == ConnectionStage::HostKey);
    let found = steps.into_iter().find(|step| !step.ok && !is_trusted).map(|step| match step.host_key {
        Some(key) if step.step == ConnectionStage::HostKey && !key.changed => Found::Key(key),
        _ => Found::Failure(step.detail),
    });
    Ok((host, found))
}

fn finish(recorded: usize, failures: &[(Name, String)]) -> Done {
    eprintln!("host keys recorded: {recorded}");
    for (host, why) in failures {
        eprintln!("{host}: {}", output::printable(why));
    }
    if failures.is_empty() {
        Ok(())
    } else {
        Err(Failure::Failed(format!("hosts that showed no key: {}", failures.len())))
    }
}
