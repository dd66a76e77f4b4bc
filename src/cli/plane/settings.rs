//! `settings` and `host-keys`.

use clap::Subcommand;
use rscaler_client::Client;
use rscaler_types::{HostKeys, Kind, Name};
use serde_json::{Map, Value};

use crate::complete;
use crate::failure::{Done, Failure};
use crate::output;
use crate::output::Format;
use crate::repeated;
use crate::values;

/// What can be done with settings.
#[derive(Subcommand, Debug)]
pub enum SettingsCommand {
    /// Show the settings
    Show,
    /// Change settings, such as keep_raw=30d, keep_bytes=10GB or routes.pager=severity=critical
    Set {
        /// The settings to change, as NAME=VALUE
        #[arg(required = true, value_name = "NAME=VALUE")]
        changes: Vec<String>,
        /// Delete at once what a shorter retention or a lower keep_bytes no longer keeps. Default: after an hour
        #[arg(long)]
        now: bool,
    },
}

/// What can be done with host keys.
#[derive(Subcommand, Debug)]
pub enum HostKeysCommand {
    /// Show the keys recorded for a host
    Show {
        /// The host
        #[arg(value_parser = values::name_of(Kind::Node), add = complete::names(Kind::Node), value_name = "HOST")]
        node: Name,
    },
    /// Show the keys of hosts that have no recorded key, and record them after you confirm
    Scan {
        /// The hosts. Default: all
        #[arg(value_parser = values::name_of(Kind::Node), add = complete::names(Kind::Node), value_name = "HOST")]
        nodes: Vec<Name>,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
    /// Forget the recorded keys, for example after a host was reinstalled
    Forget {
        /// The host
        #[arg(value_parser = values::name_of(Kind::Node), add = complete::names(Kind::Node), value_name = "HOST")]
        node: Name,
    },
    /// Record keys for a host, in the format of .pub files
    Set {
        /// The host
        #[arg(value_parser = values::name_of(Kind::Node), add = complete::names(Kind::Node), value_name = "HOST")]
        node: Name,
        /// The keys
        #[arg(required = true)]
        keys: Vec<String>,
    },
}

pub(crate) async fn settings(client: &Client, format: Format, command: SettingsCommand) -> Done {
    let (settings, warnings) = match command {
        SettingsCommand::Show => client.settings_with_warnings().await?,
        SettingsCommand::Set { changes, now } => {
            repeated::warn_of_words("the setting", &changes);
            let mut patch = Map::new();
            for change in changes {
                let (name, value) = change.split_once('=').ok_or_else(|| {
                    Failure::Usage(format!("`{change}` has no value: write NAME=VALUE, such as keep_raw=30d"))
                })?;
                if let Some((map @ ("routes" | "external_labels"), key)) = name.split_once('.') {
                    patch.entry(map).or_insert(Value::Null)[key] =
                        Some(value).filter(|text| !text.is_empty()).into();
                    continue;
                }
                if let Some(field @ ("after" | "to")) = name.strip_prefix("escalate.") {
                    let value = if field == "to" { value.split(',').collect() } else { Value::from(value) };
                    patch.entry("escalate").or_insert(Value::Null)[field] = value;
                    continue;
                }
                let value = match name {
                    "notify" | "raw_only" => value.split(',').filter(|name| !name.is_empty()).collect(),
                    _ if value.is_empty() => Value::Null,
                    "series_max" | "series_per_node" => {
                        value.parse::<u64>().map_or(value.into(), Value::from)
                    }
                    _ => Value::from(value),
                };
                patch.insert(name.to_string(), value);
            }
            client.change_settings(&Value::Object(patch), now).await?
        }
    };
    output::object(format, &settings)?;
    crate::objects::warn(&warnings);
    if !warnings.is_empty() {
        eprintln!("to delete them at once, give `rscaler settings set` the flag --now");
    }
    Ok(())
}

pub(crate) async fn host_keys(client: &Client, format: Format, command: HostKeysCommand) -> Done {
    match command {
        HostKeysCommand::Show { node } => {
            let keys = client.host_keys(node.as_str()).await?;
            if format != Format::Table {
                return output::object(format, &keys);
            }
            for key in &keys.keys {
                output::print_line(&output::cell(key))?;
            }
            Ok(())
        }
        HostKeysCommand::Scan { nodes, yes } => crate::fleet::key_scan::scan(client, nodes, yes).await,
        HostKeysCommand::Forget { node } => {
            client.forget_host_keys(node.as_str()).await?;
            eprintln!("host keys of `{node}` are forgotten");
            Ok(())
        }
        HostKeysCommand::Set { node, keys } => {
            client.set_host_keys(node.as_str(), &HostKeys { keys }).await?;
            eprintln!("host keys of `{node}` are set");
            Ok(())
        }
    }
}
