//! `schedules`: when they run next, how their last runs went, and runs by hand.

use clap::Subcommand;
use rscaler_client::Client;
use rscaler_types::{Kind, Name, ScheduleState};

use crate::failure::Done;
use crate::output;
use crate::output::{Column, Format, ago, cell, moment};
use crate::{complete, values};

#[derive(Subcommand, Debug)]
pub enum SchedulesCommand {
    /// List all schedules with their next time and their last run
    List,
    /// Print the next five times of a schedule
    Next {
        /// The schedule
        #[arg(value_parser = values::name, add = complete::names(Kind::Schedule))]
        name: Name,
    },
    /// Run the steps of a schedule now, also if it is disabled
    Run {
        /// The schedule
        #[arg(value_parser = values::name, add = complete::names(Kind::Schedule))]
        name: Name,
        /// Print the output of the run, and exit with its result
        #[arg(long)]
        wait: bool,
    },
}

const COLUMNS: &[Column<ScheduleState>] = &[
    ("name", |state| cell(&state.name)),
    ("next", |state| if state.enabled { moment(&state.times.first()) } else { "disabled".to_string() }),
    ("waiting", |state| cell(&state.waiting)),
    ("last run", |state| cell(&state.last_run.as_ref().map(|run| run.id))),
    ("state", |state| super::state(&state.last_run.as_ref().map(|run| run.state))),
    ("age", |state| ago(&state.last_run.as_ref().map(|run| run.created))),
];

pub(crate) async fn schedules(client: &Client, format: Format, command: SchedulesCommand) -> Done {
    match command {
        SchedulesCommand::List => output::items(format, &client.schedule_states().await?, COLUMNS),
        SchedulesCommand::Run { name, wait } => {
            let started = client.run_schedule(name.as_str()).await?;
            if wait {
                super::run::attend(client, format, started.run, true).await
            } else if format == Format::Table {
                output::say(&format!("run {}", started.run))
            } else {
                output::object(format, &started)
            }
        }
        SchedulesCommand::Next { name } => {
            let state = client.schedule_state(name.as_str()).await?;
            if format != Format::Table {
                return output::object(format, &state);
            }
            if !state.enabled {
                eprintln!("schedule `{name}` is disabled; otherwise it would run at these times");
            }
            state.times.iter().try_for_each(|time| output::say(&moment(time)))
        }
    }
}
