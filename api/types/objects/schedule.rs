use rscaler_model::{Kind, Name, Spec, Times};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::job::{convert_call, show_call};
use crate::cron::{Calendar, Cron, normalize};
use crate::documents::read::null_as_empty;
use crate::documents::variants::same_variants;
use crate::{Argument, Arguments, Document, FieldError, Fields, RunState, Span, Step, Time};

/// Runs actions at certain times. Give `cron` or `every`.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Schedule {
    /// The five fields of a crontab: minute, hour, day of the month, month, day of the week. Or a nickname, such as `@daily`. A time
    /// that daylight saving skips runs right after the change; a repeated time runs once.
    #[schema(example = "0 3 * * *")]
    pub cron: Option<String>,
    /// The time zone of `cron`. Default: `UTC`.
    #[schema(example = "Europe/Madrid")]
    pub time_zone: Option<String>,
    /// An interval, counted from midnight UTC of 1 January 1970: `1h` runs on each full hour.
    pub every: Option<Span>,
    /// The cluster that the targets `cluster` and `last-node` refer to.
    #[schema(value_type = Option<String>)]
    pub cluster: Option<Name>,
    /// The actions that run, one after the other: 1 to 64. Not with `job`.
    #[serde(default)]
    pub steps: Vec<Step>,
    /// The job to run, in place of `steps`.
    #[schema(value_type = Option<String>)]
    pub job: Option<Name>,
    /// Values for the parameters of the job.
    #[serde(default, skip_serializing_if = "Arguments::is_empty", deserialize_with = "null_as_empty")]
    #[schema(value_type = std::collections::BTreeMap<String, Argument>, default = json!({}))]
    pub with: Arguments,
    /// What happens to scheduled times that passed while the control plane was down for more than a minute.
    #[serde(default)]
    pub missed: Missed,
    /// What happens if a run is due before the previous run has ended.
    #[serde(default)]
    pub overlap: Overlap,
    /// The receivers (email or webhook actions) to notify when a run fails. Absent: the default receivers from the settings. An empty
    /// list: nobody is notified.
    #[schema(value_type = Option<Vec<String>>)]
    pub notify: Option<Vec<Name>>,
    /// Turn this off to stop the schedule without deleting it.
    #[serde(default = "yes")]
    #[schema(default = true)]
    pub enabled: bool,
}

fn yes() -> bool {
    true
}

/// After missed times, the schedule runs once if that is at most an hour late (`recent`), runs once in any case (`once`), does not run (`skip`), or runs once for each of the last 100 missed times (`all`).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Missed {
    /// There is one run for all of them, unless it would be over an hour late.
    #[default]
    Recent,
    /// There is one run for all of them, however late.
    Once,
    /// They get no run.
    Skip,
    /// Each of the last 100 gets a run.
    All,
}

/// If the previous run has not ended, the new run is skipped (`skip`), waits (`queue`), or begins at once (`allow`).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Overlap {
    /// It gets no run.
    #[default]
    Skip,
    /// Its run begins when the earlier ones have ended.
    Queue,
    /// Its run begins at once.
    Allow,
}

same_variants! {
    Missed { Recent, Once, Skip, All }
    Overlap { Skip, Queue, Allow }
}

impl Document for Schedule {
    const KIND: Kind = Kind::Schedule;
    type Content = rscaler_model::Schedule;

    fn convert(self) -> Result<Fields, Vec<FieldError>> {
        let times = ScheduleTimes { cron: self.cron, time_zone: self.time_zone, every: self.every }.convert();
        let (times, mut steps) = match (times, Step::convert_all(self.steps)) {
            (Ok((times, _)), Ok(steps)) => (times, steps),
            (times, steps) => return Err(times.err().into_iter().chain(steps.err()).flatten().collect()),
        };
        // Without a cluster, a selector means what it has always meant.
        steps.iter_mut().for_each(|step| step.options.is_confined &= self.cluster.is_some());
        Ok(Fields::Ready(Spec::Schedule(Box::new(rscaler_model::Schedule {
            times,
            cluster: self.cluster,
            job: convert_call(self.job, self.with, &steps)?,
            steps,
            missed: self.missed.into(),
            overlap: self.overlap.into(),
            enabled: self.enabled,
            notify: self.notify,
        }))))
    }

    fn show(schedule: &rscaler_model::Schedule) -> Self {
        let ScheduleTimes { cron, time_zone, every } = ScheduleTimes::of(&schedule.times);
        let (job, with) = show_call(schedule.job.as_ref());
        Schedule {
            job,
            with,
            cron,
            time_zone,
            every,
            cluster: schedule.cluster.clone(),
            steps: Step::show_all(&schedule.steps),
            missed: schedule.missed.into(),
            overlap: schedule.overlap.into(),
            enabled: schedule.enabled,
            notify: schedule.notify.clone(),
        }
    }
}

/// The fields of a schedule that say when it runs.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct ScheduleTimes {
    /// The five fields of a crontab, or a nickname.
    pub cron: Option<String>,
    /// The time zone of `cron`. Default: `UTC`.
    pub time_zone: Option<String>,
    /// An interval, in place of `cron`.
    pub every: Option<Span>,
}

impl ScheduleTimes {
    pub(crate) fn of(times: &Times) -> ScheduleTimes {
        match times.clone() {
            Times::Cron { cron, time_zone } => {
                ScheduleTimes { cron: Some(cron), time_zone: Some(time_zone), every: None }
            }
            Times::Every(interval) => {
                ScheduleTimes { every: Some(interval.into()), ..ScheduleTimes::default() }
            }
        }
    }

    /// # Errors
    /// What is wrong, with a JSON pointer to each field.
    pub fn convert(self) -> Result<(Times, Calendar), Vec<FieldError>> {
        let times = match (self.cron, self.time_zone, self.every) {
            (Some(cron), zone, None) => {
                let time_zone = zone.unwrap_or_else(|| "UTC".to_string());
                // Check the crontab and the time zone separately, so that mistakes in both are reported at once.
                let cron = normalize(&cron).map_err(|error| ("cron", error.to_string()));
                let cron = cron.and_then(|cron| Cron::new(&cron, "UTC").map(|_| cron));
                match (cron, Cron::new("0 0 * * *", &time_zone).err()) {
                    (Ok(cron), None) => Times::Cron { cron, time_zone },
                    (cron, zone) => {
                        return Err(cron.err().into_iter().chain(zone).map(field_error).collect());
                    }
                }
            }
            (None, None, Some(every)) => Times::Every(every.into()),
            (None, Some(_), Some(_)) => {
                return refusal("time_zone", "this goes with `cron`: an interval has no time zone");
            }
            (Some(_), _, Some(_)) => return refusal("every", "give `cron` or `every`, not both"),
            (None, _, None) => {
                return refusal("cron", "give `cron`, such as `0 3 * * *`, or `every`, such as `1h`");
            }
        };
        match Calendar::new(&times) {
            Err(why) => Err(vec![field_error(why)]),
            Ok(calendar) if calendar.never_comes() => refusal("cron", "this cron expression matches no date"),
            Ok(calendar) => Ok((times, calendar)),
        }
    }
}

fn field_error((field, detail): (&str, String)) -> FieldError {
    FieldError::new(format!("/{field}"), detail)
}

fn refusal<T>(field: &str, detail: &str) -> Result<T, Vec<FieldError>> {
    Err(vec![field_error((field, detail.to_string()))])
}

/// When a schedule would run.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct SchedulePreview {
    /// `cron` as it would be stored.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cron: Option<String>,
    /// Its next five times.
    pub times: Vec<Time>,
    /// How often it runs on a day on which it runs at all.
    pub most_a_day: u32,
}

/// The time zones that a peer knows.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct TimeZones {
    /// Names such as `Europe/Madrid`, sorted.
    pub items: Vec<String>,
}

/// What a schedule will do, and what it did last.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct ScheduleState {
    /// The name of the schedule.
    #[schema(value_type = String)]
    pub name: Name,
    /// A schedule that is not enabled starts no runs at its `times`.
    pub enabled: bool,
    /// Its next five times.
    pub times: Vec<Time>,
    /// How many times wait for their runs, because an earlier run has not ended or there are too many runs.
    pub waiting: u32,
    /// Its newest run, if that is still kept.
    pub last_run: Option<LastRun>,
    /// The title of each of its steps, or of its job's.
    pub step_titles: Vec<String>,
}

/// The newest run of a schedule.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct LastRun {
    /// The number of the run.
    pub id: u64,
    /// `running` until the run has ended; then its result.
    pub state: RunState,
    /// When it began.
    pub created: Time,
}
