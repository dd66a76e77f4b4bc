//! Takes the host keys of followed instances from their consoles, if their SSH profile trusts only recorded keys.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::StreamExt;
use rscaler_command::Command;
use rscaler_model::{Actor, FollowedTag, HostKeyPolicy, Kind, Name};
use rscaler_ssh::keys_on_console;
use rscaler_state::State;
use tokio::time::sleep;

use super::Round;

const READS_AT_ONCE: usize = 4;
const TIME_MAX: Duration = Duration::from_secs(20);
/// A host is tried for this long after it was added. A console shows only the recent past, and each read is a request to EC2.
const TRIED_FOR: Duration = Duration::from_secs(3600);

/// Records the keys that the consoles of the `running` instances show. Returns why some could not be read.
pub(super) async fn record(round: &Round<'_>, tag: &FollowedTag, running: &BTreeSet<&str>) -> Vec<String> {
    let mut hosts = round.handle.read(|state| without_keys(state, round.name));
    hosts.retain(|(_, instance)| running.contains(instance.as_str()));
    let tries = futures::stream::iter(hosts).map(|(host, instance)| async move {
        let error = record_one(round, tag, &host, &instance).await.err()?;
        Some(format!("the host keys of `{host}` can't be read from its console: {error}"))
    });
    let errors: Vec<_> = tries.buffer_unordered(READS_AT_ONCE).take_until(sleep(TIME_MAX)).collect().await;
    errors.into_iter().flatten().collect()
}

async fn record_one(
    round: &Round<'_>,
    tag: &FollowedTag,
    host: &Name,
    instance: &str,
) -> Result<(), Box<dyn std::error::Error + Send + Sync>> {
    let console = round.providers.console(&tag.ec2_profile, instance).await?;
    if let Some(keys) = console.as_deref().and_then(keys_on_console)
        && round.handle.read(|state| state.host_keys(host).is_empty())
    {
        round.handle.submit(Actor::System, Command::SetHostKeys { node: host.clone(), keys }).await?;
    }
    Ok(())
}

/// The new hosts of a cluster that can't be reached until a key is recorded, each with its instance.
fn without_keys(state: &State, cluster: &Name) -> Vec<(Name, String)> {
    let hosts = state.nodes_of(cluster).filter_map(|host| {
        let meta = &state.object(Kind::Node, host)?.meta;
        let profile = state.ssh_profile(state.node(host)?.ssh_profile.as_ref()?)?;
        let needs_key = profile.host_key == HostKeyPolicy::Strict
            && profile.options.host_authorities.is_empty()
            && state.host_keys(host).is_empty()
            && state.clock().wall.since(meta.created) < TRIED_FOR;
        Some((host.clone(), meta.labels.get(FollowedTag::INSTANCE).filter(|_| needs_key)?.clone()))
    });
    hosts.collect()
}
