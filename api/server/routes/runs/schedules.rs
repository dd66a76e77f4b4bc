//! Additional routes of schedules: their next times, their last runs, and runs by hand.

use rscaler_command::Command;
use rscaler_model::{DAY, Kind, Name, Schedule, Times, Timestamp, ValidationErrors};
use rscaler_state::State;

use crate::request::{Request, missing};
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use crate::routes::resources::cursor;
use rscaler_access::Access;
use rscaler_types::ResourceRef;
use rscaler_types::cron::{Calendar, Cron};
use rscaler_types::{
    FieldError, LastRun, List, Problem, RunStarted, SchedulePreview, ScheduleState, ScheduleTimes, TimeZones,
};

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
        Endpoint::post(
            "/api/v1/schedules/{name}/run",
            Access::OPERATOR.of(Kind::Schedule),
            "Runs the steps of a schedule now",
            run,
        )
        .describe("Also if it is disabled. While its last run goes on, this needs `overlap: allow`.")
        .answers::<RunStarted>(202, "The run was started. `Location` is its path."),
        Endpoint::post(
            "/api/v1/schedules/preview",
            Access::VIEWER.somewhere(),
            "Shows when a schedule would run",
            preview,
        )
        .body::<ScheduleTimes>()
        .answers::<SchedulePreview>(200, "Its next five times."),
        Endpoint::get("/api/v1/time-zones", Access::VIEWER.somewhere(), "Lists the time zones", time_zones)
            .answers::<TimeZones>(200, "All that this peer knows."),
    ]
}

async fn run(mut request: Request) -> Answer {
    let name = request.name(0, Kind::Schedule)?;
    request.query()?.finish()?;
    super::no_body(&mut request).await?;
    let caller = request.caller()?;
    request.ctx.handle().read(|state| caller.may_run_schedule(state, &name))?;
    let reply = request.submit(0, Command::ExecuteSchedule(name)).await?;
    super::act::started(&request, &reply).await
}

async fn preview(mut request: Request) -> Answer {
    request.query()?.finish()?;
    let (times, calendar) = request.json::<ScheduleTimes>().await?.convert().map_err(Problem::invalid)?;
    let mut errors = ValidationErrors::default();
    times.check(&mut errors);
    if !errors.found.is_empty() {
        return Err(Problem::invalid(
            errors.found.into_iter().map(|(at, why)| FieldError::new(at, why)).collect(),
        ));
    }
    reply::ok(&SchedulePreview {
        most_a_day: times_a_day(&times),
        times: calendar.after(request.ctx.now()).take(TIMES_SHOWN).map(Into::into).collect(),
        cron: if let Times::Cron { cron, .. } = times { Some(cron) } else { None },
    })
}

fn times_a_day(times: &Times) -> u32 {
    match times {
        Times::Every(interval) => DAY.as_millis().div_ceil(interval.as_millis()) as u32,
        Times::Cron { cron, .. } => {
            let daily: Vec<_> = cron.split_whitespace().take(2).chain(["*"; 3]).collect();
            let Ok(daily) = Cron::new(&daily.join(" "), "UTC") else { return 0 };
            let all = std::iter::successors(daily.next(Timestamp(0)), |at| daily.next(*at));
            all.take_while(|at| at.since(Timestamp(0)) <= DAY).count() as u32
        }
    }
}

async fn time_zones(request: Request) -> Answer {
    request.query()?.finish()?;
    let all = jiff::tz::db().available().map(|name| name.to_string());
    // The folder of the zones also has copies of them, and files such as `localtime`.
    let mut items: Vec<_> =
        all.filter(|name| name.starts_with(char::is_uppercase) && name != "Factory").collect();
    items.sort();
    reply::ok(&TimeZones { items })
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
    let is_full = found.len() == limit;
    let next = if is_full { found.last().map(|last| last.state.name.to_string()) } else { None };
    reply::ok(&List { items: found.into_iter().map(ScheduleRows::show).collect::<Vec<_>>(), next })
}

/// The data of a schedule that is copied while the state is locked. The schedule's times are computed afterwards.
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
                step_titles: super::step_titles(
                    state,
                    state.steps_behind(&schedule.steps, schedule.job.as_ref()),
                ),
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
