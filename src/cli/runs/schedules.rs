//! `schedules`: when they run next, how their last runs went, and runs by hand.

use clap::Subcommand;
use rscaler_client::Client;
use rscaler_types::{Kind, Name};

use super::run::Waiting;
use crate::failure::Done;
use crate::objects::get::KindListArgs;
use crate::output;
use crate::output::{Format, moment};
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

pub(crate) async fn schedules(client: &Client, format: Format, command: SchedulesCommand) -> Done {
    match command {
        SchedulesCommand::List(args) => {
            args.print(client, format, Kind::Schedule, |schedule| schedule["status"].clone()).await
        }
        SchedulesCommand::Run { name, waiting } => {
            waiting.finish(client, format, client.run_schedule(name.as_str()).await?, "run ").await
        }
        SchedulesCommand::Next { name } => {
            let state = client.schedule_state(name.as_str()).await?;
            if format != Format::Table {
                return output::object(format, &state);
            }
            if !state.enabled {
                eprintln!("schedule `{name}` is disabled; otherwise it would run at these times");
            }
            state.times.iter().try_for_each(|time| output::print_line(&moment(time)))
        }
    }
}
