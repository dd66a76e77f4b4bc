//! Lists the JVMs that the peer finds on hosts, and offers to watch them.

use std::io::IsTerminal as _;

use futures::{StreamExt as _, stream};
use rscaler_client::Client;
use rscaler_types::FoundJvm;

use super::trust::{CONCURRENT_HOSTS, is_confirmed};
use super::{AddArgs, Host};
use crate::failure::Failure;
use crate::output::cell;

/// Returns the JVMs on a host that are not monitored yet.
async fn find(client: &Client, host: &Host) -> Result<Vec<FoundJvm>, Failure> {
    let found = client.find_jvms(&host.name).await?;
    match found.failure {
        Some(why) => Err(Failure::Failed(why)),
        None => Ok(found.jvms.into_iter().filter(|jvm| jvm.watched_as.is_none()).collect()),
    }
}

/// Lists the JVMs of the hosts, and adds them to their hosts if the user agrees. Returns whether any was added. A failed search is
/// reported, but does not fail the command.
pub(super) async fn offer(client: &Client, args: &AddArgs, hosts: Vec<&Host>) -> Result<bool, Failure> {
    let searches: Vec<_> = hosts.iter().map(|host| find(client, host)).collect();
    let mut found = Vec::new();
    for (host, jvms) in
        hosts.iter().zip(stream::iter(searches).buffered(CONCURRENT_HOSTS).collect::<Vec<_>>().await)
    {
        match jvms {
            Ok(jvms) => found.extend(jvms.into_iter().map(|jvm| (*host, jvm))),
            Err(why) => eprintln!(
                "{} could not be searched for JVMs: {}",
                host.name,
                cell(&why.message().unwrap_or_default())
            ),
        }
    }
    if found.is_empty() {
        return Ok(false);
    }
    eprintln!("JVMs that are not watched yet:");
    for (host, jvm) in &found {
        eprintln!("  {}  {} (process {}): {}", host.name, jvm.name, jvm.pid, cell(&jvm.status));
    }
    found.retain(|(_, jvm)| jvm.is_watchable);
    if found.is_empty() {
        return Ok(false);
    }
    let may_ask = !args.yes && std::io::stdin().is_terminal() && std::io::stderr().is_terminal();
    if !(args.jvms || may_ask && is_confirmed(false, "Watch them").await) {
        eprintln!("Repeat this with --jvms to watch them.");
        return Ok(false);
    }
    // The JVMs are added one at a time, so that the names of their profiles don't depend on which host is faster.
    let mut has_added = false;
    for (host, jvm) in &found {
        has_added |= watch(client, host, jvm).await?;
    }
    Ok(has_added)
}

/// Adds the JVM to its host. Returns whether the JVM is monitored now.
async fn watch(client: &Client, host: &Host, jvm: &FoundJvm) -> Result<bool, Failure> {
    let title = format!("JVM `{}` of `{}`", jvm.name, host.name);
    let watched = match client.watch_jvm(&host.name, jvm.pid).await {
        // The JVM has ended, or its host no longer answers. Skip it, so that the remaining JVMs are still added.
        Err(error) if error.status() == Some(409) => {
            eprintln!("{title} is left out: {}", cell(&Failure::from(error).message().unwrap_or_default()));
            return Ok(false);
        }
        watched => watched?,
    };
    match (&watched.profile, &watched.transport) {
        (Some(profile), Some(transport)) => {
            if watched.created {
                eprintln!("jvm-profile `{profile}` created");
            }
            eprintln!("{title} is now watched over {transport}");
        }
        (Some(profile), None) => eprintln!("{title} is watched as `{profile}`"),
        (None, _) => eprintln!("{title} can't be read. Fix this, and repeat the command:"),
    }
    for note in &watched.notes {
        eprintln!("  {}", cell(note));
    }
    Ok(watched.profile.is_some())
}
