//! `nodes`, and its subcommand `import`, which adds EC2 instances that are already running.

use std::collections::BTreeSet;

use anyhow::Context as _;
use clap::Subcommand;
use rscaler_client::{Client, ITEMS_MAX};
use rscaler_model::FollowedTag;
use rscaler_types::{ApplyOptions, Ec2Instance, Kind, Name};
use serde_json::{Value, json};

use super::{add_nodes, follow};
use crate::failure::{Done, Failure};
use crate::output;
use crate::output::{Column, Format, field};
use crate::{complete, values};

#[derive(Subcommand, Debug)]
pub enum NodesCommand {
    /// Add hosts: show their fingerprints, try the login, and collect their CPU, memory, disks and network
    Add(add_nodes::AddArgs),
    /// Add each running EC2 instance as a host, unless it is one already. rscaler never changes or deletes these instances
    Import {
        /// The instances with this tag, such as tag:role=web
        #[arg(long, value_name = "tag:KEY=VALUE", value_parser = tag)]
        ec2: (String, String),
        /// The EC2 profile, whose region, credentials and kind of address are used. Default: the only one
        #[arg(long, value_parser = values::name_of(Kind::Ec2Profile), add = complete::names(Kind::Ec2Profile))]
        ec2_profile: Option<Name>,
        /// The cluster of the hosts; it is created if it is missing. Default: the value of the tag
        #[arg(long, value_parser = values::name_of(Kind::Cluster), add = complete::names(Kind::Cluster))]
        cluster: Option<Name>,
        /// The SSH profile of the hosts. Default: the only one
        #[arg(long, value_parser = values::name_of(Kind::SshProfile), add = complete::names(Kind::SshProfile))]
        ssh_profile: Option<Name>,
        /// Show what would be created, without creating it. With `-o yaml`, these are documents for `apply`
        #[arg(long)]
        dry_run: bool,
    },
    /// Delete the hosts that a cluster's inventory no longer lists
    ///
    /// If an inventory is empty or much shorter than before, rscaler deletes no host until you confirm it with this command.
    Prune(follow::PruneArgs),
}

const COLUMNS: &[Column<Value>] = &[
    ("kind", |object| field(object, "kind")),
    ("name", |object| field(object, "name")),
    ("address", |object| field(object, "hostname")),
    ("description", |object| field(object, "description")),
];

pub(crate) async fn nodes(client: &Client, format: Format, command: NodesCommand) -> Done {
    match command {
        NodesCommand::Add(args) => add_nodes::add(client, format, &args).await,
        NodesCommand::Prune(args) => follow::prune(client, format, args).await,
        NodesCommand::Import { ec2, ec2_profile, cluster, ssh_profile, dry_run } => {
            import(client, format, ec2, ec2_profile, cluster, ssh_profile, dry_run).await
        }
    }
}

async fn import(
    client: &Client,
    format: Format,
    (key, value): (String, String),
    ec2_profile: Option<Name>,
    cluster: Option<Name>,
    ssh_profile: Option<Name>,
    dry_run: bool,
) -> Done {
    let Some(cluster) = cluster.or_else(|| Name::new(&value).ok()) else {
        return Err(Failure::Usage(format!("`{value}` can't be the name of a cluster: say --cluster")));
    };
    let ec2_profile = given_or_only(client, Kind::Ec2Profile, ec2_profile).await?;
    let ssh_profile = given_or_only(client, Kind::SshProfile, ssh_profile).await?;
    let instances = client.ec2_instances(&ec2_profile, &format!("{key}={value}")).await?;
    if instances.is_empty() {
        return Err(Failure::Failed(format!("no running instance has the tag {key}={value}")));
    }
    let known: Vec<Value> = client.list(Kind::Node, None, ITEMS_MAX).await?;
    let mut documents = new_nodes(&instances, &known, cluster.as_str(), &ssh_profile);
    let new = documents.len();
    let old = instances.len() - documents.len();
    if new > 0 {
        let clusters: Vec<Value> = client.list(Kind::Cluster, None, ITEMS_MAX).await?;
        if !clusters.iter().any(|known| known["name"] == cluster.as_str()) {
            documents.insert(0, json!({"kind": Kind::Cluster.as_str(), "name": cluster}));
        }
        client
            .apply(json!(documents).to_string(), &ApplyOptions { dry_run, ..ApplyOptions::default() })
            .await?;
    }
    output::items(format, &documents, COLUMNS)?;
    eprintln!("{new} {}, {old} known already", if dry_run { "would be imported" } else { "imported" });
    Ok(())
}

fn tag(text: &str) -> anyhow::Result<(String, String)> {
    let tag = text.strip_prefix("tag:").and_then(|tag| tag.split_once('='));
    let (key, value) = tag.context("write it as tag:KEY=VALUE, such as tag:role=web")?;
    Ok((key.to_string(), value.to_string()))
}

pub(super) async fn given_or_only(
    client: &Client,
    kind: Kind,
    given: Option<Name>,
) -> Result<String, Failure> {
    if let Some(given) = given {
        return Ok(given.to_string());
    }
    let found = client.list::<Value>(kind, None, 2).await?;
    let kind = kind.as_str();
    match &found[..] {
        [only] => Ok(field(only, "name")),
        [] => Err(Failure::Failed(format!("there is no {kind}: create one first"))),
        _ => Err(Failure::Usage(format!("there is more than one {kind}: choose one with --{kind}"))),
    }
}

/// Like [`given_or_only`], but returns the result as a `Name`.
pub(super) async fn name_given_or_only(
    client: &Client,
    kind: Kind,
    given: Option<Name>,
) -> Result<Name, Failure> {
    Name::new(&given_or_only(client, kind, given).await?).map_err(|error| Failure::Failed(error.to_string()))
}

/// Returns node documents for the instances that are not among the `known` hosts.
fn new_nodes(instances: &[Ec2Instance], known: &[Value], cluster: &str, ssh_profile: &str) -> Vec<Value> {
    let mut taken: BTreeSet<String> = known.iter().map(|node| field(node, "name")).collect();
    let marks = known.iter().flat_map(|node| [&node["hostname"], &node["labels"][FollowedTag::INSTANCE]]);
    let marks: BTreeSet<&str> = marks.filter_map(Value::as_str).collect();
    let mut documents = Vec::new();
    for instance in instances {
        if marks.contains(&*instance.hostname) || marks.contains(&*instance.instance) {
            continue;
        }
        let name = instance.node_name(|name| taken.contains(name.as_str()));
        taken.insert(name.to_string());
        documents.push(json!({
            "kind": Kind::Node.as_str(),
            "name": name,
            "labels": {(FollowedTag::INSTANCE): instance.instance},
            "description": format!("EC2 instance {}, {}", instance.instance, instance.details),
            "hostname": instance.hostname,
            "cluster": cluster,
            "ssh_profile": ssh_profile,
        }));
    }
    documents
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_get_the_names_of_their_instances_if_possible_and_replace_no_other() {
        let instance = |(number, name): (u8, &str)| Ec2Instance {
            instance: format!("i-{number}"),
            hostname: format!("10.0.0.{number}"),
            details: String::new(),
            tags: [("Name".to_string(), name.to_string())].into(),
        };
        let names = ["Web 01", "web-01", "***", "db.prod", "mail", "by-address", "by-label"];
        let instances: Vec<_> = (1..).zip(names).map(instance).collect();
        let known = [
            json!({"name": "mail", "hostname": "10.0.0.6"}),
            json!({"name": "moved", "hostname": "10.9.9.9", "labels": {(FollowedTag::INSTANCE): "i-7"}}),
        ];
        let documents = new_nodes(&instances, &known, "web", "ops");
        let names: Vec<_> = documents.iter().map(|node| field(node, "name")).collect();
        assert_eq!(names, ["web-01", "i-2", "i-3", "db.prod", "i-5"]);
    }
}
