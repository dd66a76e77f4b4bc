//! Writes the samples that clients send to the replicated log. All routes use this module. It looks up the series, and explains why
//! samples were not stored.

use std::collections::HashMap;

use foldhash::fast::RandomState;
use rscaler_command::{Command, Reply, RowSeries, SampleBatch, SampleRow, SampleSource};
use rscaler_series::labelled::TargetSeries;
use rscaler_series::{FUTURE_MS, KeyRef, SEAL_SPAN_MS, SeriesId, SeriesStore};
use rscaler_state::State;

use crate::request::Request;
use rscaler_types::{Problem, SamplesPushed};

/// How far a sample without labels may be ahead of the control plane's clock. Triggers use the newest sample of a series, so one
/// from the future would hide all others until that time.
const AHEAD_MAX_MS: i64 = 10_000;
/// An agent whose samples are older than this has held them back.
const BACKLOG_MS: i64 = 45_000;
/// For this many samples that are older than the newest one of their series, the reason why they cannot be stored is
/// looked up. Each lookup takes a few µs.
const LOOKED_UP_MAX: u32 = 100;
/// The message if the store refused samples for which no reason was found.
const NOT_KEPT: &str = "samples have the time of another one of their series, are too late, or are too large";

pub(super) const NOTHING: SamplesPushed =
    SamplesPushed { accepted: 0, dropped: 0, too_far_ahead: None, not_kept: None, no_new_series: None };

/// A sample. `series` is an index into the keys that come with it.
#[derive(Clone, Copy)]
pub(super) struct Row {
    pub(super) series: usize,
    pub(super) at: i64,
    pub(super) value: f64,
}

/// The kind of client that sent the samples. Error messages describe a sample in the way that this client knows it.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Sender {
    /// A client that pushes JSON. Each of its samples has its own key.
    Json,
    /// An agent that sends the samples of each series in order, as Prometheus does.
    OrderedAgent,
    Agent,
}

/// The result of writing a group of samples.
pub(super) struct Written {
    pub(super) total: SamplesPushed,
    /// How many of an agent's dropped samples were already stored, for example by an earlier attempt of the same request.
    pub(super) repeated: u32,
    /// How many commands the write needed. Each command has its own number within the request.
    pub(super) commands: u32,
}

/// Stores samples. The caller has checked the rights.
pub(super) async fn write(
    request: &Request,
    keys: &[KeyRef<'_>],
    mut rows: Vec<Row>,
    sender: Sender,
) -> Result<Written, Problem> {
    let now = request.ctx.now_exactly().0;
    let latest = request.ctx.now_at_latest().0;
    let handle = request.ctx.handle();
    let oldest = rows.iter().map(|row| row.at).min().unwrap_or(now);
    let is_backlog = sender == Sender::Agent && oldest < now - BACKLOG_MS;
    if is_backlog {
        // Group the rows by series, because late samples are cheap to store only if those of a series arrive together.
        let mut seen = HashMap::with_capacity_and_hasher(keys.len(), RandomState::default());
        let first: Vec<_> = keys.iter().enumerate().map(|(at, key)| *seen.entry(key).or_insert(at)).collect();
        rows.sort_by_key(|row| (first[row.series], row.at));
    } else if sender != Sender::Json {
        // Sort by time. Otherwise a later command, or a later sample of a series, could be refused as too late.
        rows.sort_by_key(|row| row.at);
    }
    let mut rows = rows.as_slice();
    let writer = Writer { keys, sender, is_backlog, now, latest };
    let mut written = Written { total: NOTHING, repeated: 0, commands: 0 };
    while !rows.is_empty() {
        let Prepared { batch, sent, left_out, late } = handle.read(|state| writer.prepare(state, &mut rows));
        add(&mut written.total, left_out);
        if sent.is_empty() {
            continue;
        }
        let reply = request.submit(written.commands, Command::Samples(batch)).await?;
        let Reply::Samples { accepted, dropped, full } = reply else {
            return Err(Problem::internal(&format!("an unexpected reply: {reply:?}")));
        };
        written.commands += 1;
        let mut not_kept = None;
        if dropped > 0 && full.is_none() {
            let lost = if sender != Sender::Json {
                handle.read(|state| writer.first_lost(state.series(), &sent))
            } else {
                None
            };
            written.repeated += if sender != Sender::Json && lost.is_none() { dropped } else { 0 };
            let usual = if sender == Sender::Json { NOT_KEPT } else { "samples were stored before" };
            not_kept = Some(lost.or(late).unwrap_or_else(|| usual.to_string()));
        }
        let no_new_series = full.map(|full| full.to_string());
        add(&mut written.total, SamplesPushed { accepted, dropped, not_kept, no_new_series, ..NOTHING });
    }
    Ok(written)
}

/// Adds up two results, and keeps the first of each reason.
pub(super) fn add(total: &mut SamplesPushed, more: SamplesPushed) {
    total.accepted += more.accepted;
    total.dropped += more.dropped;
    total.too_far_ahead = total.too_far_ahead.take().or(more.too_far_ahead);
    total.not_kept = total.not_kept.take().or(more.not_kept);
    total.no_new_series = total.no_new_series.take().or(more.no_new_series);
}

struct Writer<'a> {
    keys: &'a [KeyRef<'a>],
    sender: Sender,
    is_backlog: bool,
    /// `now` is the time of the control plane's clock. `latest` is the latest that the real time can be.
    now: i64,
    latest: i64,
}

/// The samples for one command, and what was found while preparing them.
struct Prepared {
    batch: SampleBatch,
    /// The rows that the command contains.
    sent: Vec<Row>,
    /// The rows that were left out because their time is too old or too far in the future.
    left_out: SamplesPushed,
    /// The first row that the store will refuse, and why.
    late: Option<String>,
}

impl Writer<'_> {
    /// Takes as many rows as fit into one command.
    fn prepare(&self, state: &State, rows: &mut &[Row]) -> Prepared {
        let store = state.series();
        let capacity = rows.len().min(SampleBatch::ROWS_MAX);
        let source = if self.is_backlog { SampleSource::Backlog } else { SampleSource::Push };
        let keep_ms = i64::try_from(state.settings().keep_raw.as_millis()).unwrap_or(i64::MAX);
        let oldest = self.now.saturating_sub(keep_ms);
        let raw_since = store.raw_since();
        let batch = SampleBatch { source, keys: Vec::new(), rows: Vec::with_capacity(capacity) };
        let mut out = Prepared { batch, sent: Vec::with_capacity(capacity), left_out: NOTHING, late: None };
        let mut finder = SeriesFinder { store, target: None };
        let mut looked_up = 0;
        let mut new = HashMap::<KeyRef<'_>, u32, RandomState>::default();
        let mut key_bytes = 0;
        for _ in 0..capacity {
            let Some(row) = rows.split_off_first() else { break };
            let key = self.keys[row.series];
            let id = finder.id(key);
            if self.leave_out(row, (oldest, raw_since), &mut out.left_out) {
                continue;
            }
            // Look for late samples before the write. Afterwards, a sample that was sent again can't be distinguished from one that was
            // just stored.
            if let Some(id) = id
                && self.sender == Sender::Json
                && out.late.is_none()
            {
                out.late = why_late(store, id, row.at, &mut looked_up)
                    .map(|why| format!("{} {why}", self.name(row)));
            }
            let series = id.map(RowSeries::Known).unwrap_or_else(|| {
                RowSeries::New(*new.entry(key).or_insert_with(|| {
                    key_bytes += [key.target_labels, key.own_labels]
                        .into_iter()
                        .flatten()
                        .map(str::len)
                        .sum::<usize>();
                    out.batch.keys.push(key.to_key());
                    out.batch.keys.len() as u32 - 1
                }))
            });
            out.batch.rows.push(SampleRow { series, at: row.at, value: row.value });
            out.sent.push(*row);
            if key_bytes >= SampleBatch::KEY_BYTES_MAX {
                break;
            }
        }
        out
    }

    /// Returns whether a row must be left out because of its time, and counts it in `left_out` if so.
    fn leave_out(&self, row: &Row, (oldest, raw_since): (i64, i64), left_out: &mut SamplesPushed) -> bool {
        let ahead_max = if self.keys[row.series].target().is_some() { FUTURE_MS } else { AHEAD_MAX_MS };
        let hint = |hint| if self.sender == Sender::Json { hint } else { "" };
        if row.at > self.latest.saturating_add(ahead_max) {
            left_out.too_far_ahead.get_or_insert_with(|| {
                let name = self.name(row);
                let seconds = row.at.saturating_sub(self.latest) / 1000;
                let most = ahead_max / 1000;
                let remedy =
                    format!("set the clock of the machine that measures{}", hint(", or leave `t` out"));
                format!(
                    "{name} is {seconds} s ahead of the control plane's clock, and may be {most}: {remedy}"
                )
            });
        } else if row.at < oldest {
            let is_in_seconds = (oldest..=self.latest + ahead_max).contains(&row.at.saturating_mul(1000));
            let why =
                if is_in_seconds { "has its time in seconds" } else { "is older than samples are kept" };
            let hint = hint(": `t` is in ms since the Unix epoch");
            left_out.not_kept.get_or_insert_with(|| format!("{} {why}{hint}", self.name(row)));
        } else if row.at < raw_since {
            let why =
                "is of a time whose samples were deleted, because of `keep_bytes` or an earlier retention";
            left_out.not_kept.get_or_insert_with(|| format!("{} {why}", self.name(row)));
        } else {
            return false;
        }
        left_out.dropped += 1;
        true
    }

    /// Names the first of these rows that the store does not have. Checking a row may decode the head block of its series while the state
    /// is locked.
    fn first_lost(&self, store: &SeriesStore, rows: &[Row]) -> Option<String> {
        rows.iter().find_map(|row| {
            let key = self.keys[row.series];
            let Some(id) = store.id(key) else { return Some(NOT_KEPT.to_string()) };
            let is_stored = store.latest(id).is_some_and(|sample| is_same_sample(row, sample))
                || store
                    .window(id, row.at, row.at.saturating_add(1))
                    .into_iter()
                    .any(|sample| is_same_sample(row, sample));
            if is_stored {
                return None;
            }
            let why = why_late(store, id, row.at, &mut 0)
                .unwrap_or("is too late, too large, or has the time of a stale marker");
            Some(format!("{} {why}", self.name(row)))
        })
    }

    fn name(&self, row: &Row) -> String {
        let key = self.keys[row.series];
        match (self.sender, key.owner().node()) {
            (Sender::Json, _) => format!("samples/{}", row.series),
            (_, Some(node)) => format!("a sample of `{:.80}` of `{node}`", key.metric()),
            (_, None) => format!("a sample of `{:.80}`", key.metric()),
        }
    }
}

fn is_same_sample(row: &Row, (at, value): (i64, f64)) -> bool {
    at == row.at && (value == row.value || value.is_nan() && row.value.is_nan())
}

/// Looks series up. Those of one target follow each other and share its texts, so the target is found once.
struct SeriesFinder<'a> {
    store: &'a SeriesStore,
    target: Option<([*const u8; 3], TargetSeries<'a>)>,
}

impl SeriesFinder<'_> {
    fn id(&mut self, key: KeyRef<'_>) -> Option<SeriesId> {
        let Some((target, set)) = key.target().zip(key.own_labels) else { return self.store.id(key) };
        let addresses = [key.counter, key.node, target].map(str::as_ptr);
        self.target.take_if(|(known, _)| *known != addresses);
        self.target.get_or_insert_with(|| (addresses, self.store.target_series(key))).1.id(set)
    }
}

/// Why the store refuses a sample with this time, if that can be determined here.
fn why_late(store: &SeriesStore, series: SeriesId, t: i64, looked_up: &mut u32) -> Option<&'static str> {
    let (newest, _) = store.latest(series)?;
    if t > newest || *looked_up == LOOKED_UP_MAX {
        return None;
    }
    *looked_up += 1;
    if t == newest || !store.window(series, t, t + 1).is_empty() {
        Some("has the time of a sample that its series has already")
    } else if newest - t >= SEAL_SPAN_MS {
        Some("is 6 hours or more older than the newest sample of its series")
    } else if t < store.takes_from(series) {
        Some(
            "is too late: its series is already compressed beyond that time, as it is after every 361 to 720 samples",
        )
    } else {
        None
    }
}
