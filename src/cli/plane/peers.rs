//! `peers`: the members of the control plane.

use std::time::Duration;

use clap::Subcommand;
use rscaler_client::{Client, ITEMS_MAX};
use rscaler_model::{LabelSelector, Token};
use rscaler_types::{JoinToken, Kind, Peer, PeerRole, Span};
use serde_json::Value;
use tokio::time::Instant;

use super::drain;
use crate::complete;
use crate::confirm;
use crate::failure::{Done, Failure};
use crate::list::{List, ListOptions};
use crate::output;
use crate::output::{Column, Format, cell, coloured, field, moment};
use crate::{suggest, values};

/// How long to wait until every peer has the new keys.
const KEYS_TIMEOUT: Duration = Duration::from_secs(30);
const KEYS_PAUSE: Duration = Duration::from_millis(100);

/// What can be done with peers.
#[derive(Subcommand, Debug)]
pub enum PeersCommand {
    /// List peers
    List {
        /// Only peers with these labels, such as zone=eu-1
        #[arg(short, long, value_name = "LABELS")]
        label: Option<LabelSelector>,
        #[command(flatten)]
        options: ListOptions,
    },
    /// Show all fields of one peer
    Show {
        /// The peer's number or name
        #[arg(add = complete::peers())]
        peer: String,
    },
    /// Create a token that lets one new peer join
    #[command(alias = "add")]
    Token {
        /// How long the token is valid, at most 1h
        #[arg(long, default_value = "1h", value_name = "DURATION", value_parser = values::duration)]
        expires: Span,
        /// The new peer receives all data but does not vote
        #[arg(long)]
        learner: bool,
    },
    /// Make a learner a voter, once it has caught up
    Promote {
        /// The peer's number or name
        #[arg(add = complete::peers())]
        peer: String,
    },
    /// Make a voter a learner, which does not vote
    Demote {
        /// The peer's number or name
        #[arg(add = complete::peers())]
        peer: String,
    },
    /// Stop giving work to a peer and wait until it is idle, for example before maintenance
    Drain {
        /// The peer's number or name
        #[arg(add = complete::peers())]
        peer: String,
        /// How long to wait for its running tasks
        #[arg(long, default_value = "5m", value_name = "DURATION", value_parser = values::duration)]
        within: Span,
    },
    /// Let a drained peer take new work again
    Resume {
        /// The peer's number or name
        #[arg(add = complete::peers())]
        peer: String,
    },
    /// Drain a peer, and remove it permanently
    Remove {
        /// The peer's number or name
        #[arg(add = complete::peers())]
        peer: String,
        /// How long to wait for its running tasks
        #[arg(long, default_value = "5m", value_name = "DURATION", value_parser = values::duration)]
        within: Span,
        /// Do not wait. Its running tasks are lost, or another peer starts them again if their action allows that
        #[arg(long, conflicts_with = "within")]
        now: bool,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
    /// Replace the keys that encrypt secrets; removing a peer does this, too
    RotateKeys,
    /// Make another voter the leader
    TransferLeader {
        /// The peer's number or name
        #[arg(add = complete::peers())]
        peer: String,
    },
}

/// The columns of a table of peers.
const COLUMNS: &[Column<Peer>] = &[
    ("id", |peer| cell(&peer.id)),
    ("name", |peer| cell(&peer.name)),
    ("role", |peer| match peer.role {
        PeerRole::Leader => coloured("leader", 36),
        role => cell(&role),
    }),
    ("alive", |peer| match (peer.alive, peer.draining) {
        (false, _) => coloured("no", 31),
        (true, true) => coloured("draining", 33),
        (true, false) => "yes".to_string(),
    }),
    ("api", |peer| cell(&peer.api)),
    ("peer", |peer| cell(&peer.peer)),
    ("applied", |peer| cell(&peer.applied)),
    ("lag", |peer| cell(&peer.lag)),
    ("hosts", |peer| cell(&peer.nodes)),
    ("tasks", |peer| cell(&peer.tasks)),
    ("keys", |peer| if peer.has_keys { "new".to_string() } else { coloured("old", 33) }),
    ("version", |peer| cell(&peer.version)),
    ("labels", |peer| if peer.labels.is_empty() { "-".to_string() } else { cell(&peer.labels.join(",")) }),
];

/// Prints the table of peers without their labels.
pub(crate) fn print_table(peers: &[Peer]) -> Done {
    output::items(Format::Table, peers, &COLUMNS[..COLUMNS.len() - 1])
}

fn has_labels(peer: &Peer, selector: &LabelSelector) -> bool {
    let labels = peer.labels.iter().filter_map(|label| label.split_once('='));
    selector.matches(&labels.map(|(key, value)| (key.to_string(), value.to_string())).collect())
}

/// The names of the live peers that do not have the new keys yet.
pub(crate) fn without_keys(peers: &[Peer]) -> Vec<String> {
    peers.iter().filter(|peer| peer.alive && !peer.has_keys).map(|peer| cell(&peer.name)).collect()
}

/// Names the peers that run an older version than others, if there are any.
pub fn upgrade_notice(peers: &[Peer]) -> Option<String> {
    let newest = peers.iter().map(|peer| peer.feature_level).max()?;
    let older = peers.iter().filter(|peer| peer.feature_level < newest);
    let older: Vec<String> = older.map(|peer| cell(&peer.name)).collect();
    (!older.is_empty()).then(|| {
        format!("upgrade {}: features of the newer release are refused until then", older.join(", "))
    })
}

/// The peer that has this id or name.
async fn find_document(client: &Client, wanted: &str) -> Result<Peer, Failure> {
    let wanted = values::without_noun("peer", wanted);
    let peers = client.peers().await?;
    let found = peers.iter().find(|peer| peer.id.to_string() == wanted || peer.name == wanted);
    found.cloned().ok_or_else(|| {
        let similar = suggest::did_you_mean(wanted, peers.iter().map(|peer| peer.name.as_str()));
        let advice = similar.as_deref().unwrap_or("`rscaler peers list` shows them");
        Failure::Failed(format!("there is no peer `{wanted}`: {advice}"))
    })
}

/// The id and the name of the peer that has this id or name.
async fn find(client: &Client, wanted: &str) -> Result<(u64, String), Failure> {
    let peer = find_document(client, wanted).await?;
    Ok((peer.id, cell(&peer.name)))
}

/// Stops giving a peer new work, and waits until its work has ended. Returns false if that takes longer than `within`.
async fn drain_peer(client: &Client, id: u64, name: &str, within: Span) -> Result<bool, Failure> {
    client.drain_peer(id).await?;
    eprintln!(
        "peer {name} gets no new work, and has {within} to finish its tasks; `rscaler peers resume {name}` ends the drain"
    );
    drain::wait(client, id, within.0).await
}

/// Returns text for the prompt that names the tokens which are deleted together with a peer, such as `` and token `admin` with it``. They
/// are deleted because their text is stored on the peer's disk.
async fn tokens_on_disk_of(client: &Client, peer: u64) -> Result<String, Failure> {
    let label = format!("{}={peer}", Token::PEER_LABEL);
    let tokens: Vec<Value> = client.list(Kind::Token, Some(&label), ITEMS_MAX).await?;
    let names: Vec<String> = tokens.iter().map(|token| format!("`{}`", field(token, "name"))).collect();
    Ok(if names.is_empty() { String::new() } else { format!(", and with it token {}", names.join(", ")) })
}

pub(crate) async fn run(client: &Client, format: Format, command: PeersCommand) -> Done {
    match command {
        PeersCommand::Show { peer } => output::object(format, &find_document(client, &peer).await?),
        PeersCommand::List { label, options } => {
            let read = async || {
                let mut peers = client.peers().await?;
                peers.retain(|peer| label.as_ref().is_none_or(|label| has_labels(peer, label)));
                Ok(peers)
            };
            let list = List::new(COLUMNS, |peer| format!("peer/{}", peer.name));
            let peers: Vec<Peer> = list.print(format, &options, read).await?;
            if let Some(notice) = upgrade_notice(&peers) {
                eprintln!("{notice}");
            }
            Ok(())
        }
        PeersCommand::Token { expires, learner } => {
            let role = if learner { PeerRole::Learner } else { PeerRole::Voter };
            let token = client.join_token(&JoinToken { role: Some(role), ttl: Some(expires) }).await?;
            if format != Format::Table {
                return output::object(format, &token);
            }
            let peers = client.peers().await?;
            let through =
                peers.iter().find(|peer| peer.alive).map(|peer| cell(&peer.peer)).unwrap_or_default();
            eprintln!(
                "run this command on the new machine before {}. It asks for the token below, which works once:",
                moment(&token.expires)
            );
            // The token is not part of the command, because everybody on that machine can see the arguments of processes.
            eprintln!("sudo rscaler join {through}");
            eprintln!("or, without the package:");
            eprintln!(
                "rscaler server --data-dir DIR --api ADDR --peer ADDR --join {through} --join-token-file -"
            );
            output::print_line(&cell(&token.token))
        }
        PeersCommand::Promote { peer } => {
            let (id, name) = find(client, &peer).await?;
            client.promote_peer(id).await?;
            eprintln!("peer {name} votes, as soon as it has caught up");
            Ok(())
        }
        PeersCommand::Demote { peer } => {
            let (id, name) = find(client, &peer).await?;
            client.demote_peer(id).await?;
            eprintln!("peer {name} no longer votes");
            Ok(())
        }
        PeersCommand::Drain { peer, within } => {
            let (id, name) = find(client, &peer).await?;
            if drain_peer(client, id, &name, within).await? {
                return Ok(());
            }
            Err(Failure::Failed(format!(
                "peer {name} is not done after {within}: its tasks continue, and it gets no new work"
            )))
        }
        PeersCommand::Resume { peer } => {
            let (id, name) = find(client, &peer).await?;
            client.resume_peer(id).await?;
            eprintln!("peer {name} takes work again");
            Ok(())
        }
        PeersCommand::Remove { peer, within, now, yes } => {
            let (id, name) = find(client, &peer).await?;
            // Check the removal first, so that a peer that can't be removed is not drained.
            client.check_peer_removal(id).await?;
            let tokens = tokens_on_disk_of(client, id).await?;
            confirm(yes, &format!("remove peer {name} permanently{tokens}"))?;
            if !now && !drain_peer(client, id, &name, within).await? {
                eprintln!(
                    "{within} have passed: its running tasks are lost now, or another peer starts them again if their actions allow it"
                );
            }
            client.remove_peer(id).await.map_err(|error| {
                Failure::from(error).and(&format!(
                    ". Peer {name} may still be there, without a vote and without work: remove it once more, or take that back with \
                     `rscaler peers promote {name}` and `rscaler peers resume {name}`"
                ))
            })?;
            eprintln!(
                "peer {name} is removed{tokens}; join tokens made before do not work any more: `rscaler peers token` makes a new one"
            );
            // A failure here is only printed, because the peer is removed even if replacing the keys takes longer.
            if let Err(failure) = keys_replaced(client).await {
                eprintln!("{}", failure.message().unwrap_or_default());
            }
            Ok(())
        }
        PeersCommand::RotateKeys => {
            client.rotate_keys().await?;
            keys_replaced(client).await
        }
        PeersCommand::TransferLeader { peer } => {
            let (id, name) = find(client, &peer).await?;
            client.transfer_leader(id).await?;
            eprintln!("leadership goes to peer {name}");
            Ok(())
        }
    }
}

/// Waits until every live peer has the new keys.
async fn keys_replaced(client: &Client) -> Done {
    let deadline = Instant::now() + KEYS_TIMEOUT;
    loop {
        let waited = without_keys(&client.peers().await?);
        if waited.is_empty() {
            let has_recovery_key =
                client.backup_status().await.is_ok_and(|status| status.recovery_key.is_some());
            let advice = if has_recovery_key {
                "the recovery key still opens new backups"
            } else {
                "save a new copy of the keyring, and check it with `rscaler backup --confirm-keyring`"
            };
            eprintln!("the keys of the control plane are replaced: {advice}");
            return Ok(());
        }
        if Instant::now() > deadline {
            let waited = waited.join(", ");
            return Err(Failure::Failed(format!(
                "the keys of the control plane are still being replaced, and {waited} has yet to get them: see `rscaler status`"
            )));
        }
        tokio::time::sleep(KEYS_PAUSE).await;
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use rscaler_types::Time;

    use super::*;

    /// A live voter.
    pub(crate) fn peer(id: u64) -> Peer {
        Peer {
            labels: Vec::new(),
            id,
            name: format!("p{id}"),
            api: String::new(),
            peer: String::new(),
            role: PeerRole::Voter,
            wanted_role: PeerRole::Voter,
            term: 1,
            last_log: None,
            applied: None,
            lag: None,
            version: String::new(),
            feature_level: 1,
            tasks: 0,
            nodes: 0,
            alive: true,
            draining: false,
            jmx: false,
            clock_ahead_ms: None,
            refuses: None,
            has_keys: true,
            joined: Time::default(),
            as_of: None,
        }
    }

    #[test]
    fn peers_that_lack_what_others_know_are_to_be_upgraded() {
        let peers = |levels: [u16; 3]| {
            (1..)
                .zip(levels)
                .map(|(id, feature_level)| Peer { feature_level, ..peer(id) })
                .collect::<Vec<_>>()
        };
        assert_eq!(upgrade_notice(&peers([2, 2, 2])), None);
        let notice = upgrade_notice(&peers([1, 2, 1]));
        assert_eq!(
            notice.as_deref(),
            Some("upgrade p1, p3: features of the newer release are refused until then")
        );
    }
}
