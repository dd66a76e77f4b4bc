//! `actions test`, `mute` and `unmute`.

use std::time::Duration;

use clap::{Args, Subcommand};
use rscaler_client::Client;
use rscaler_model::{LabelSelector, Timestamp};
use rscaler_types::{Expiry, Kind, Name, TestAction, Time};
use serde_json::{Value, json};

use crate::failure::{Done, Failure};
use crate::objects::kind;
use crate::output;
use crate::output::{Format, moment};
use crate::runs::follow::Layout;
use crate::runs::{arguments, run};
use crate::{complete, values};

#[derive(Subcommand, Debug)]
pub enum ActionsCommand {
    /// Test an action: send a test message (email, webhook), or check its script for mistakes without running it
    Test {
        /// The action
        #[arg(value_parser = values::name_of(Kind::Action), add = complete::names(Kind::Action))]
        name: Name,
        /// A value for a parameter of the action
        #[arg(long, value_name = "NAME[=VALUE]", value_parser = arguments::parse)]
        with: Vec<(String, String)>,
    },
}

#[derive(Args, Debug)]
pub struct MuteArgs {
    #[command(flatten)]
    what: Muted,
    #[command(flatten)]
    options: MuteOptions,
}

#[derive(Args, Debug)]
pub(super) struct MuteOptions {
    /// For how long, such as 2h, or until when, such as 2026-02-03T04:05:06Z
    #[arg(value_parser = values::expiry)]
    until: Expiry,
    /// Why, for others to read
    #[arg(long, default_value = "")]
    reason: String,
    /// Let triggers fire, and suppress only their notifications or only their steps
    #[arg(long, value_parser = ["messages", "steps"])]
    only: Option<String>,
}

#[derive(Args, Debug)]
pub struct Muted {
    /// A trigger, host/NAME, cluster/NAME, or labels of hosts or alerts such as zone=b or mountpoint=/var
    #[arg(add = complete::names(Kind::Trigger))]
    what: String,
}

impl Muted {
    /// The field of a maintenance window that says what it silences, and its value.
    fn field(&self) -> Result<(&str, &str), Failure> {
        match self.what.split_once('/') {
            _ if self.what.contains(['=', '!']) => {
                self.what.parse::<LabelSelector>().map_err(Failure::Usage)?;
                Ok(("node_labels", &self.what))
            }
            Some((word, name)) => match kind::of(word) {
                Some(kind @ (Kind::Trigger | Kind::Node | Kind::Cluster)) => Ok((kind.as_str(), name)),
                _ => Err(Failure::Usage(
                    "name a trigger, host/NAME, cluster/NAME, or labels such as zone=b".to_string(),
                )),
            },
            None => Ok(("trigger", &self.what)),
        }
    }

    /// Returns the name of the maintenance window for this mute. The name is the same each time, so a second mute replaces the first.
    fn window(&self) -> Result<String, Failure> {
        let (field, value) = self.field()?;
        let plain = format!("mute-{}-{value}", field.trim_start_matches("node_"));
        if Name::new(&plain).is_ok() {
            return Ok(plain);
        }
        let hash = ring::digest::digest(&ring::digest::SHA256, plain.as_bytes());
        Ok(hash.as_ref()[..6].iter().fold("mute-".to_string(), |name, byte| format!("{name}{byte:02x}")))
    }
}

pub(crate) async fn actions(client: &Client, format: Format, command: ActionsCommand) -> Done {
    let ActionsCommand::Test { name, with } = command;
    let with = arguments::complete(with, &run::parameters_of(client, &name).await)?;
    let started = client.test_action(name.as_str(), &TestAction { with }).await?;
    run::show(client, format, started.run, Layout::default()).await
}

pub(crate) async fn mute(client: &Client, format: Format, MuteArgs { what, options }: MuteArgs) -> Done {
    let (mut field, value) = what.field()?;
    if field == "node_labels" && !are_of_nodes(client, value).await? {
        field = "alert_labels";
    }
    put_window(client, format, &what.window()?, (field, value), options).await
}

/// Mutes by storing a maintenance window with this name. `field` says what the window silences.
pub(super) async fn put_window(
    client: &Client,
    format: Format,
    name: &str,
    (field, value): (&str, &str),
    args: MuteOptions,
) -> Done {
    let now = Timestamp(jiff::Timestamp::now().as_millisecond());
    let to = match args.until {
        Expiry::At(time) => time,
        Expiry::After(span) => Time(now + Duration::from(span)),
    };
    if to.0 <= now {
        return Err(Failure::Usage(format!("{} has passed already", moment(&to))));
    }
    // Start the window a minute early, because the control plane's clock may be a little behind.
    let from = Time(Timestamp(now.0 - 60_000));
    let mut window = json!({field: value, "from": from, "to": to, "reason": args.reason});
    if let Some(only) = &args.only {
        window["only"] = json!(only);
    }
    let held = match args.only.as_deref() {
        Some("messages") => "triggers send no notifications, but run their steps",
        Some(_) => "triggers run no steps, but send their messages",
        None => "triggers send no notifications and run no steps",
    };
    let window: Value = client.put(Kind::MaintenanceWindow, name, &window, None).await?;
    if field == "alert_labels" && client.alerts(None, Some(value)).await.is_ok_and(|alerts| alerts.is_empty())
    {
        eprintln!("No host and no alert has these labels now. Later alerts with these labels will be muted.");
    }
    if format != Format::Table {
        return output::object(format, &window);
    }
    output::print_line(&format!("{value} is muted until {}: {held}", moment(&to)))?;
    if matches!(field, "node" | "cluster" | "node_labels") {
        let host = if field == "node" { value } else { "HOST" };
        eprintln!("jobs and commands still run there: `rscaler cordon {host}` leaves a host out of them");
    }
    Ok(())
}

/// Returns whether every label in the selector exists on some host.
async fn are_of_nodes(client: &Client, selector: &str) -> Result<bool, Failure> {
    for (key, _) in selector.parse::<LabelSelector>().map_err(Failure::Usage)?.0 {
        if client.list::<Value>(Kind::Node, Some(&key), 1).await?.is_empty() {
            return Ok(false);
        }
    }
    Ok(true)
}

pub(crate) async fn unmute(client: &Client, what: Muted) -> Done {
    client.delete(Kind::MaintenanceWindow, &what.window()?).await?;
    output::print_line(&format!("{} is no longer muted", what.field()?.1))
}
