//! Divides a host's time in a period into up, down, maintenance and unmeasured.

use std::collections::{BTreeSet, HashMap};
use std::ops::{Range, RangeInclusive};
use std::sync::atomic::Ordering;

use rscaler_model::{Counter, CounterSource, Kind, Timestamp};
use rscaler_promql::StorageError;
use rscaler_types::{SummaryCell, Time};

use super::cells::{self, Column};
use super::hosts::Host;
use super::maintenance::Maintenance;
use super::periods::Periods;
use super::series::{ByHost, Reader, Series, for_each_host};
use super::timeline::{self, Meaning, Stretch};
use super::{HOUR_MS, MINUTE_MS};
use crate::{LOOKBACK_MS, Querier};

const AVAILABILITY: Column = Column::of_numbers("availability", "Availability", "percent").ascending();
const DOWN: Column = Column::of_numbers("down", "Down", "seconds");
const MAINTENANCE: Column = Column::of_numbers("maintenance", "Maintenance", "seconds");
const UNMEASURED: Column = Column::of_numbers("unmeasured", "Unmeasured", "seconds");
pub(super) const COLUMNS: [Column; 4] = [AVAILABILITY, DOWN, MAINTENANCE, UNMEASURED];

const METHOD: &str = "Availability is the time in which a host answered, divided by the time in which it answered or failed to. \
    Time in which the whole host was muted counts as maintenance, and time without readings as unmeasured: both are neither up nor \
    down. Time before a host was added, or after it was removed, is left out.";

/// Selects a metric that node_exporter, Telegraf or Vector sends by default. Any sample of it shows that the host was running.
const SIGNS_OF_LIFE: &str = r#"{__name__=~"node_load1|system_load1|host_load1"}"#;
const WITHOUT_UP: &str = "by the samples of its agent, so an outage is unmeasured";
/// The interval that is assumed for an agent or a deleted counter, if no neighbouring reading shows the real one.
const USUAL_INTERVAL_MS: i64 = MINUTE_MS;
/// A note names at most this many counters.
const NAMED_MAX: usize = 3;

/// Fills the cells, and drops the removed hosts that did not exist in the period. Returns the notes for the table.
pub(super) fn fill(
    querier: &Querier,
    hosts: &mut Vec<Host>,
    period: &Range<i64>,
    now_ms: i64,
) -> Result<Vec<String>, StorageError> {
    let maintenance = Maintenance::read(querier, period)?;
    let readings = Readings::select(querier, period, now_ms)?;
    for_each_host(querier, hosts, &|reader, host| {
        let (stretches, source) = readings.of(reader, host)?;
        let times = Times::of(host, &stretches, &maintenance, period);
        if times.existed == 0 && host.last_stay().left.is_some() {
            return Ok(());
        }
        host.set(AVAILABILITY, times.availability(source, period));
        if times.existed > 0 {
            host.set(DOWN, cells::duration(times.down));
            host.set(MAINTENANCE, cells::duration(times.maintenance));
            host.set(UNMEASURED, cells::duration(times.existed - times.maintenance - times.up - times.down));
        }
        Ok(())
    })?;
    hosts.retain(|host| host.cells.contains_key(AVAILABILITY.name));
    querier.earliest_ms.fetch_min(period.start, Ordering::Relaxed);
    let gone = querier.missed_before().map(|(kept, setting)| {
        format!(
            "Samples before {} are gone, so that time is unmeasured: see `{setting}`.",
            Time(Timestamp(kept))
        )
    });
    Ok([METHOD.to_string()].into_iter().chain(gone).collect())
}

/// A host's time in the period, in ms. The part of `existed` that the other fields do not cover is unmeasured.
struct Times {
    existed: i64,
    maintenance: i64,
    up: i64,
    down: i64,
}

impl Times {
    fn of(host: &Host, stretches: &[Stretch], windows: &Maintenance, period: &Range<i64>) -> Times {
        let measured: Periods = stretches.iter().map(|stretch| stretch.time.clone()).collect();
        // If counters disagree, the host counts as up, because it has answered one of them.
        let up: Periods =
            stretches.iter().filter(|stretch| stretch.is_up).map(|stretch| stretch.time.clone()).collect();
        let mut existed = Vec::new();
        let mut maintenance = Vec::new();
        for stay in &host.stays {
            // An agent may send samples of the time before the host was added.
            let first_reading = if existed.is_empty() { measured.start() } else { None };
            let start = first_reading.map_or(stay.joined.0, |first| first.min(stay.joined.0));
            let time = start.max(period.start)..stay.left.map_or(period.end, |left| left.0.min(period.end));
            maintenance.extend(windows.of(&host.name, stay, time.clone()));
            existed.push(time);
        }
        let existed = Periods::from_iter(existed);
        let maintenance = Periods::from_iter(maintenance);
        let counted = existed.without(&maintenance);
        let up = counted.intersection(&up).length_ms();
        let down = counted.intersection(&measured).length_ms() - up;
        Times { existed: existed.length_ms(), maintenance: maintenance.length_ms(), up, down }
    }

    fn availability(&self, source: Option<String>, period: &Range<i64>) -> SummaryCell {
        if self.existed == 0 {
            cells::text("added later")
        } else if self.maintenance == self.existed {
            cells::text("in maintenance")
        } else if self.up + self.down == 0 {
            cells::unknown("no `linux` counter, exporter or agent has measured it")
        } else {
            let mut notes = Vec::from_iter(source);
            if self.existed < period.end - period.start {
                notes.push(format!("watched for only {}", cells::duration(self.existed).text));
            }
            let note = (!notes.is_empty()).then(|| notes.join("; "));
            SummaryCell { note, ..cells::share(self.up, self.up + self.down) }
        }
    }
}

/// The series that tell whether hosts were up.
struct Readings {
    up: ByHost,
    signs_of_life: ByHost,
    /// The interval of each counter, keyed by its name.
    intervals_ms: HashMap<String, i64>,
    linux_counters: BTreeSet<String>,
    /// The period, with the readings before and after it.
    time: RangeInclusive<i64>,
    now_ms: i64,
}

impl Readings {
    fn select(querier: &Querier, period: &Range<i64>, now_ms: i64) -> Result<Readings, StorageError> {
        let mut intervals_ms = HashMap::new();
        let mut linux_counters = BTreeSet::new();
        querier.step(|state| {
            for (name, object) in state.objects_of(Kind::Counter) {
                let Some(counter) = object.spec.get::<Counter>() else { continue };
                intervals_ms.insert(name.to_string(), counter.interval.as_millis() as i64);
                if matches!(counter.source, CounterSource::Linux(_)) {
                    linux_counters.insert(name.to_string());
                }
            }
        })?;
        let time = period.start - HOUR_MS..=period.end + HOUR_MS;
        let up = ByHost::select(querier, "up", time.clone())?;
        let signs_of_life = ByHost::select(querier, SIGNS_OF_LIFE, time.clone())?;
        Ok(Readings { up, signs_of_life, intervals_ms, linux_counters, time, now_ms })
    }

    /// Returns when a host was up or down, according to its `linux` counters, like the trigger `host-down`. Before their first reading,
    /// it uses any other `up` series, or else any sample of an agent. The returned text names such a fallback.
    fn of(
        &self,
        reader: &mut Reader<'_>,
        host: &Host,
    ) -> Result<(Vec<Stretch>, Option<String>), StorageError> {
        let (linux, others): (Vec<_>, Vec<_>) =
            self.up.of(host).into_iter().partition(|series| self.is_of_linux_counter(series));
        let jobs: BTreeSet<&str> = others.iter().map(|series| series.labels.get("job")).collect();
        let jobs = Vec::from_iter(jobs.into_iter().take(NAMED_MAX)).join(", ");
        let sources = [
            (linux, Meaning::Up, None),
            (
                others,
                Meaning::Up,
                (!jobs.is_empty()).then(|| format!("by the metric `up` of the job {jobs}")),
            ),
            (self.signs_of_life.of(host), Meaning::SignOfLife, Some(WITHOUT_UP.to_string())),
        ];
        let mut all = Vec::<Stretch>::new();
        let mut source = None;
        for (series, meaning, remark) in sources {
            let known = all.len();
            let until = all.iter().map(|stretch| stretch.time.start).min().unwrap_or(*self.time.end());
            // Stop if only the margin at the start of `time` is left, because that is not part of the period.
            if until <= self.time.start() + HOUR_MS {
                break;
            }
            for one in series {
                let pieces = read(reader, one, *self.time.start()..=until, meaning)?;
                // Skip a series that began only shortly before the known readings, because the counters of a new host start together, in
                // any order.
                if known > 0 && pieces.first().is_some_and(|first| until - first.first_ms < LOOKBACK_MS) {
                    continue;
                }
                let interval_ms = self.intervals_ms.get(one.labels.get("job")).copied();
                let own = timeline::stretches(&pieces, interval_ms.unwrap_or(USUAL_INTERVAL_MS), self.now_ms);
                all.extend(own.into_iter().map(|stretch| Stretch {
                    time: stretch.time.start..stretch.time.end.min(until),
                    ..stretch
                }));
            }
            if all.len() > known {
                source = remark.map(|remark| if known > 0 { format!("at first {remark}") } else { remark });
            }
        }
        Ok((all, source))
    }

    fn is_of_linux_counter(&self, series: &Series) -> bool {
        self.linux_counters.contains(series.labels.get("job"))
    }
}

/// Reads the coarsest rollups, and reads the finest data only for times with downtime or missing readings.
fn read(
    reader: &mut Reader<'_>,
    series: &Series,
    time: RangeInclusive<i64>,
    meaning: Meaning,
) -> Result<Vec<timeline::Piece>, StorageError> {
    let mut pieces = timeline::pieces(reader.read(series.part.id, time, HOUR_MS)?, meaning);
    for range in timeline::ambiguous_ranges(&pieces).into_iter().rev() {
        let from = pieces[*range.start()].first_ms;
        let to = pieces[*range.end()].last_ms;
        let mut finer = timeline::pieces(reader.read(series.part.id, from..=to, 0)?, meaning);
        finer.retain(|piece| piece.last_ms >= from && piece.first_ms <= to);
        if !finer.is_empty() {
            pieces.splice(range, finer);
        }
    }
    Ok(pieces)
}
