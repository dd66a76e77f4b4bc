//! `schedules`: when they run next, how their last runs went, and runs by hand.

use clap::Subcommand;
use rscaler_client::Client;
use rscaler_types::{Kind, Name, ScheduleState};

use super::run::Waiting;
use crate::failure::Done;
use crate::objects::selection::KindListArgs;
use crate::output;
use crate::output::{Column, Format, ago, cell, moment};
use crate::{complete, values};

#[derive(Subcommand, Debug)]
pub enum SchedulesCommand {
    /// List all schedules with their next time and their last run
    List(KindListArgs),
    /// Print the next five times of a schedule
    Next {
        /// The schedule
        #[arg(value_parser = values::name_of(Kind::Schedule), add = complete::names(Kind::Schedule))]
        name: Name,
    },
    /// Run the steps of a schedule now, even if it is disabled
    Run {
        /// The schedule
        #[arg(value_parser = values::name_of(Kind::Schedule), add = complete::names(Kind::Schedule))]
        name: Name,
        #[command(flatten)]
        waiting: Waiting,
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
        SchedulesCommand::List(args) => {
            let read = async || client.schedule_states().await;
            args.print(client, format, (Kind::Schedule, COLUMNS), |it| it.name.to_string(), read)
                .await
                .map(|_| ())
        }
        SchedulesCommand::Run { name, waiting } => {
            waiting.finish(client, format, client.run_schedule(name.as_str()).await?).await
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
