//! `sessions`: what people did in terminals, and their recordings.

use std::io::Write;
use std::time::Duration;

use anyhow::Context as _;
use clap::Subcommand;
use rscaler_client::Client;
use rscaler_types::{Kind, Name, TerminalSession};
use tokio::time::sleep;

use crate::complete;
use crate::failure::{Done, Failure, for_each};
use crate::list::{List, ListOptions};
use crate::output::{Column, Format, cell, moment};
use crate::suggest::NameFilters;
use crate::values;

/// A longer pause in a recording is shortened to this.
const PAUSE_MAX: Duration = Duration::from_secs(2);

/// What can be done with sessions.
#[derive(Subcommand, Debug)]
pub enum SessionsCommand {
    /// List sessions, newest first
    List {
        /// Only sessions on this host
        #[arg(long, value_parser = values::name_of(Kind::Node), add = complete::names(Kind::Node))]
        node: Option<Name>,
        /// The maximum number to show
        #[arg(long, default_value_t = 20)]
        limit: usize,
        #[command(flatten)]
        options: ListOptions,
    },
    /// Replay the recording of a session in this terminal
    Play {
        /// The session's number
        #[arg(value_parser = values::number_of("session"))]
        id: u64,
        /// How many times faster than it was
        #[arg(long, default_value_t = 1.0, value_parser = speed)]
        speed: f64,
    },
    /// Print the recording of a session as a file for asciinema
    Export {
        /// The session's number
        #[arg(value_parser = values::number_of("session"))]
        id: u64,
    },
    /// Close a terminal that somebody has open
    Close {
        /// The numbers of the sessions
        #[arg(required = true, value_name = "ID", value_parser = values::number_of("session"))]
        ids: Vec<u64>,
    },
}

const COLUMNS: &[Column<TerminalSession>] = &[
    ("session", |session| cell(&session.id)),
    ("host", |session| cell(&session.node)),
    ("by", |session| cell(&session.by)),
    ("from", |session| cell(&session.from)),
    ("command", |session| cell(&session.command)),
    ("began", |session| moment(&session.started)),
    ("ended", |session| session.ended.as_ref().map_or_else(|| "open".to_string(), moment)),
    ("exit", |session| cell(&session.exit_code)),
];

fn speed(text: &str) -> anyhow::Result<f64> {
    let speed = text.parse::<f64>().ok().filter(|speed| (0.1..=100.0).contains(speed));
    speed.context("a factor from 0.1 to 100")
}

pub(crate) async fn sessions(client: &Client, format: Format, command: SessionsCommand) -> Done {
    match command {
        SessionsCommand::List { node, limit, options } => {
            let names = NameFilters::new(client).with(&[Kind::Node], node.as_ref());
            let read =
                async || Ok(names.checked(client.terminal_sessions(node.as_ref(), limit).await?).await);
            let list = List::new(COLUMNS, |session| format!("session/{}", session.id)).of_newest(limit);
            list.print(format, &options, read).await.map(|_| ())
        }
        SessionsCommand::Play { id, speed } => play(&recording(client, id).await?, speed).await,
        SessionsCommand::Export { id } => crate::output::bytes(recording(client, id).await?.as_bytes()),
        SessionsCommand::Close { ids } => {
            for_each(&ids, async |id| {
                Ok(client.cancel_run(id).await.map(|_| eprintln!("closing session {id}"))?)
            })
            .await
        }
    }
}

async fn recording(client: &Client, id: u64) -> Result<String, Failure> {
    let recording = client.terminal_recording(id).await?;
    if recording.is_empty() {
        return Err(Failure::Failed(format!("session {id} has no recording: its command had no terminal")));
    }
    Ok(recording)
}

/// Returns each piece of terminal output in a recording, with the pause before it.
fn shown(recording: &str) -> impl Iterator<Item = (Duration, String)> {
    // The first line describes the terminal.
    let events =
        recording.lines().skip(1).filter_map(|line| serde_json::from_str::<(f64, String, String)>(line).ok());
    let outputs = events.filter(|(_, kind, _)| kind == "o");
    outputs.scan(0.0, |last, (at, _, text)| {
        let pause = Duration::try_from_secs_f64(at - *last).unwrap_or_default();
        *last = at;
        Some((pause, text))
    })
}

async fn play(recording: &str, speed: f64) -> Done {
    let mut terminal = std::io::stdout();
    for (pause, text) in shown(recording) {
        sleep(pause.min(PAUSE_MAX).div_f64(speed)).await;
        terminal.write_all(text.as_bytes())?;
        terminal.flush()?;
    }
    // Undo what the recorded program may have changed: reset the colours, show the cursor and leave the alternate screen.
    terminal.write_all(b"\x1b[0m\x1b[?25h\x1b[?1049l\r\n")?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_recording_is_played_with_its_pauses() {
        let recording = "{\"version\":2,\"width\":80,\"height\":24}\n[0.5,\"o\",\"$ \"]\n[1.0,\"r\",\"90x20\"]\n[2.5,\"o\",\"ls\"]\n";
        let shown: Vec<_> = shown(recording).map(|(pause, text)| (pause.as_millis(), text)).collect();
        assert_eq!(shown, [(500, "$ ".to_string()), (2000, "ls".to_string())]);
    }
}
