//! Additional routes of schedules: their next times and their last runs.

use rscaler_model::{Kind, Name, Schedule, Times, Timestamp};
use rscaler_state::State;

use crate::request::{Request, missing};
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use crate::routes::resources::cursor;
use rscaler_access::Access;
use rscaler_types::ResourceRef;
use rscaler_types::cron::Calendar;
use rscaler_types::{LastRun, List, ScheduleState};

const TIMES_SHOWN: usize = 5;

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get(
            "/api/v1/schedules/{name}/next",
            Access::VIEWER.of(Kind::Schedule),
            "Shows the next times of a schedule",
            next,
        )
        .answers::<ScheduleState>(200, "Its next five times, and its last run."),
        Endpoint::get(
            "/api/v1/schedule-states",
            Access::VIEWER.somewhere(),
            "Lists the next times and last runs of all schedules",
            list,
        )
        .pages()
        .answers::<List<ScheduleState>>(200, "One page, in the order of the names."),
    ]
}

async fn next(request: Request) -> Answer {
    let name = request.name(0, Kind::Schedule)?;
    request.query()?.finish()?;
    let found = request.ctx.handle().read(|state| ScheduleRows::new(state, &name));
    reply::ok(&found.ok_or_else(|| missing(Kind::Schedule, &name))?.show())
}

async fn list(request: Request) -> Answer {
    let mut query = request.query()?;
    let limit = query.limit()?;
    let after = cursor::<Name>(&mut query)?;
    query.finish()?;
    let caller = request.caller()?;
    let found: Vec<ScheduleRows> = request.ctx.handle().read(|state| {
        let names = state.objects_of(Kind::Schedule).map(|(name, _)| name);
        let names = names.filter(|name| after.as_ref().is_none_or(|after| *name > after));
        let names =
            names.filter(|name| caller.sees(state, &ResourceRef::Object(Kind::Schedule, (*name).clone())));
        names.take(limit).filter_map(|name| ScheduleRows::new(state, name)).collect()
    });
    let next = found.last().filter(|_| found.len() == limit).map(|last| last.state.name.to_string());
    reply::ok(&List { items: found.into_iter().map(ScheduleRows::show).collect::<Vec<_>>(), next })
}

/// Collected while the state is locked. The times are computed afterwards.
struct ScheduleRows {
    state: ScheduleState,
    times: Times,
    after: Timestamp,
}

impl ScheduleRows {
    fn new(state: &State, name: &Name) -> Option<ScheduleRows> {
        let schedule: &Schedule = state.spec(Kind::Schedule, name)?.get()?;
        let progress = state.schedule_progress(name)?;
        let run = progress.run.and_then(|run| state.run(run));
        Some(ScheduleRows {
            state: ScheduleState {
                name: name.clone(),
                enabled: schedule.enabled,
                times: Vec::new(),
                waiting: progress.waiting.len() as u32,
                last_run: run.map(|run| LastRun {
                    id: run.id.0,
                    state: run.state.into(),
                    created: run.created.into(),
                }),
            },
            times: schedule.times.clone(),
            after: progress.applied.max(state.clock().wall),
        })
    }

    fn show(self) -> ScheduleState {
        // There are no times if this peer does not know the time zone.
        let calendar = Calendar::new(&self.times).ok();
        let times = calendar.iter().flat_map(|calendar| calendar.after(self.after)).take(TIMES_SHOWN);
        ScheduleState { times: times.map(Into::into).collect(), ..self.state }
    }
}
