//! Tries to reach the hosts and sites whose readings fail, and reports this peer's opinions. The rules are in
//! [`rscaler_planners::opinions`]. An attempt stores no samples, and runs no script of a counter.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use rscaler_command::Command;
use rscaler_command::opinions::{AT_ONCE_MAX, Opinion, Route};
use rscaler_handle::aside::aside;
use rscaler_handle::{Handle, wall_clock};
use rscaler_lease::Lease;
use rscaler_model::{Actor, FailureKind, Name};
use rscaler_observe::opinions::RoutesToCheck;
use rscaler_planners::opinions::{Answer, Duty, View, conclude, duty, is_missed};
use rscaler_ssh::{CheckEnd, CheckLimits, Error, Urgency};
use rscaler_state::opinions::is_site;
use rscaler_util::backoff;
use tokio::sync::Semaphore;
use tokio::task::{Id, JoinSet};
use tokio::time::{Instant, sleep, timeout};
use tracing::{debug, error};

use super::clusters::{SUBMIT_TIMEOUT, reader_of};
use super::exporters;
use super::plan::{Job, Work};
use super::read_requests::ReadRequests;
use super::round::Earlier;
use super::ssh::{Reader, Visit, unreachable};

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// A round lasts at least this many times as long as observing took, so that a large outage takes only a part of a core.
const REST_FACTOR: u32 = 20;
/// How many routes are observed under one lock of the state.
const OBSERVED_AT_ONCE: usize = 200;
/// At most this many attempts run at once. This is half of the pool's concurrent dials, so the other half stays free for readings and
/// commands.
const ATTEMPTS_MAX: usize = 32;
/// At most this many cross-checks run at once, so that those without an answer leave room for the attempts on which an alert depends.
const CROSS_CHECKS_MAX: usize = 8;
const PAUSE_MIN: Duration = Duration::from_secs(10);
const PAUSE_AFTER_FAILURE_MAX: Duration = Duration::from_secs(60);
/// The longest pause after an attempt that can't change an alert. It is longer because such attempts put load on the host.
const PAUSE_AFTER_ANSWER_MAX: Duration = Duration::from_secs(600);
/// While attempts are [urgent](View::is_urgent), one of the failing routes is tried this often.
const URGENT_PAUSE: Duration = Duration::from_secs(3);
const COMMAND_TIMEOUT: Duration = Duration::from_secs(10);
/// The time limit of a login attempt. It is longer than connecting and running the command may take together.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(45);

pub(super) struct Witness {
    reader: Arc<Reader>,
    lease: Lease,
    requests: ReadRequests,
    routes: BTreeMap<Route, Progress>,
    attempts: JoinSet<(Route, Answer)>,
    unsent: Vec<(Route, Option<Opinion>)>,
    started_early_at: Instant,
}

/// The attempts at a route since its situation last changed.
struct Progress {
    view: View,
    attempts: u32,
    due: Instant,
    running: Option<Id>,
    has_failed: bool,
}

impl Progress {
    /// An attempt that began before another peer's success proves nothing, so each new situation needs a new attempt.
    fn is_current(&self, view: &View) -> bool {
        duty(&self.view).is_cross_check() == duty(view).is_cross_check()
            && self.view
                == View {
                    own: self.view.own,
                    is_cut_off_elsewhere: self.view.is_cut_off_elsewhere,
                    is_urgent: self.view.is_urgent,
                    ..*view
                }
    }

    fn is_urgent(&self) -> bool {
        self.view.is_urgent && self.has_failed && self.view.own != Some(Opinion::CutOff)
    }
}

impl Witness {
    pub(super) fn new(reader: Arc<Reader>, lease: Lease, requests: ReadRequests) -> Witness {
        Witness {
            reader,
            lease,
            requests,
            routes: BTreeMap::new(),
            attempts: JoinSet::new(),
            unsent: Vec::new(),
            started_early_at: Instant::now(),
        }
    }

    /// Runs until it is dropped.
    pub(super) async fn run(mut self) {
        loop {
            let began = Instant::now();
            self.replan();
            self.start_one_early();
            let mut rest = std::pin::pin!(sleep((began.elapsed() * REST_FACTOR).max(POLL_INTERVAL)));
            let mut due = self.due_routes();
            loop {
                while due.last().is_some_and(|route| self.has_room_for(route))
                    && self.lease.session().is_some()
                    && let Some(route) = due.pop()
                {
                    self.begin(route);
                }
                tokio::select! {
                    biased;
                    () = &mut rest => break,
                    Some(joined) = self.attempts.join_next_with_id() => match joined {
                        Ok((id, (route, answer))) => self.take_answer(id, route, answer),
                        Err(error) => error!(%error, "a second attempt at a reading panicked"),
                    },
                }
                // Report as soon as all attempts have ended, because these opinions may prevent a message that is about to be sent.
                if self.attempts.is_empty() && due.is_empty() {
                    report(&self.reader.handle, &std::mem::take(&mut self.unsent)).await;
                }
            }
            let opinions = std::mem::take(&mut self.unsent);
            report(&self.reader.handle, &opinions).await;
        }
    }

    fn replan(&mut self) {
        // Do nothing without a session. This peer may not try anything then, and would withdraw opinions that still hold.
        let handle = &self.reader.handle;
        let local = handle.local();
        if handle.read(|state| state.session(local).is_none()) {
            return;
        }
        let mut before = std::mem::take(&mut self.routes);
        for (route, view) in observe(handle) {
            let pause = match duty(&view) {
                Duty::Rest => continue,
                Duty::Report(opinion) => {
                    self.unsent.push((route, opinion));
                    continue;
                }
                Duty::Try => Duration::ZERO,
                Duty::Retry => PAUSE_MIN,
                Duty::CrossCheck(pause) => pause,
            };
            let progress = match before.remove(&route) {
                Some(progress) if progress.is_current(&view) => Progress { view, ..progress },
                _ => Progress {
                    view,
                    attempts: 0,
                    due: Instant::now() + pause,
                    running: None,
                    has_failed: false,
                },
            };
            self.routes.insert(route, progress);
        }
    }

    fn start_one_early(&mut self) {
        if self.started_early_at.elapsed() < URGENT_PAUSE {
            return;
        }
        self.started_early_at = Instant::now();
        let waiting =
            self.routes.values_mut().filter(|progress| progress.is_urgent() && progress.running.is_none());
        if let Some(next) = waiting.min_by_key(|progress| progress.due) {
            next.due = self.started_early_at;
        }
    }

    /// Returns the routes that are due, with the most urgent last. An alert may depend on a first opinion, but not on a repeated one.
    fn due_routes(&self) -> Vec<Route> {
        let now = Instant::now();
        let mut due: Vec<_> = self
            .routes
            .iter()
            .filter(|(_, progress)| progress.running.is_none() && progress.due <= now)
            .collect();
        due.sort_by_key(|(_, progress)| {
            (
                duty(&progress.view).is_cross_check(),
                !progress.view.is_contradicted,
                progress.attempts > 0 || progress.view.own.is_some(),
                progress.due,
            )
        });
        due.into_iter().rev().map(|(route, _)| route.clone()).collect()
    }

    fn has_room_for(&self, route: &Route) -> bool {
        let is_cross_check =
            self.routes.get(route).is_some_and(|progress| duty(&progress.view).is_cross_check());
        self.attempts.len() < if is_cross_check { CROSS_CHECKS_MAX } else { ATTEMPTS_MAX }
    }

    fn begin(&mut self, route: Route) {
        let Some(progress) = self.routes.get_mut(&route) else { return };
        let reader = Arc::clone(&self.reader);
        let attempt = self.attempts.spawn(async move {
            let answer = match &route.counter {
                Some(counter) => try_counter(&reader, &route.place, counter).await,
                None => try_login(&reader, &route.place).await,
            };
            (route, answer.unwrap_or(Answer::Unclear))
        });
        progress.running = Some(attempt.id());
    }

    fn take_answer(&mut self, id: Id, route: Route, answer: Answer) {
        let Some(progress) = self.routes.get_mut(&route).filter(|progress| progress.running == Some(id))
        else {
            return;
        };
        debug!(?route, ?answer, "a route was tried");
        let may_change_alert = answer == Answer::Failure || progress.view.is_voted_on;
        let pause_max = if may_change_alert { PAUSE_AFTER_FAILURE_MAX } else { PAUSE_AFTER_ANSWER_MAX };
        let may_be_network = answer == Answer::Success && progress.is_urgent();
        progress.running = None;
        progress.has_failed = matches!(answer, Answer::Failure | Answer::Error(_));
        progress.attempts = progress.attempts.saturating_add(1);
        let pause = match duty(&progress.view) {
            Duty::CrossCheck(pause) => pause,
            _ => backoff::pause(progress.attempts, PAUSE_MIN, pause_max),
        };
        progress.due = Instant::now() + pause;
        let has_returned = answer == Answer::Success && progress.view.is_reader;
        if has_returned && !self.reader.handle.read(|state| is_site(state, &route)) {
            self.requests.read_missed(route.place.clone());
        }
        let opinion = conclude(&progress.view, answer);
        if opinion != progress.view.own {
            self.unsent.push((route, opinion));
        }
        if may_be_network {
            for other in self.routes.values_mut().filter(|progress| progress.is_urgent()) {
                other.due = Instant::now();
                other.has_failed = false;
            }
        }
    }
}

fn observe(handle: &Handle) -> Vec<(Route, View)> {
    let local = handle.local();
    let agenda = handle.read(|state| RoutesToCheck::of(state, local));
    let mut views = Vec::new();
    for routes in agenda.routes.chunks(OBSERVED_AT_ONCE) {
        aside(|| {
            handle.read(|state| {
                let reads_site =
                    |counter: &Name, cluster: &Name| reader_of(state, counter, cluster) == Some(local);
                views.extend(
                    routes.iter().map(|route| (route.clone(), agenda.view(state, route, &reads_site))),
                );
            });
        });
    }
    views
}

/// Submits this peer's opinions. A failure is ignored, because the next attempts find the same differences and report them.
async fn report(handle: &Handle, opinions: &[(Route, Option<Opinion>)]) {
    let peer = handle.local();
    for some in opinions.chunks(AT_ONCE_MAX) {
        let command = Command::NoteOpinions { peer, opinions: some.to_vec() };
        if let Err(error) = handle.submit_within(SUBMIT_TIMEOUT, None, Actor::Peer(peer), command).await {
            return debug!(%error, "second opinions could not be committed");
        }
    }
}

/// Tries to log in to a host and run a command. Here and below, `None` means that the result is inconclusive.
async fn try_login(reader: &Reader, host: &Name) -> Option<Answer> {
    let endpoint = reader.targets.endpoint(host).ok()?;
    let runs_scripts = reader.handle.read(|state| state.node(host).is_some_and(|node| node.runs_scripts()));
    let login = async {
        let connection = reader.pool.connection(host.as_str(), &endpoint, Urgency::Now).await?;
        if !runs_scripts {
            return Ok::<_, Error>(true);
        }
        // Run a command too, because a pooled connection may be dead, and a broken host may accept logins but no sessions.
        match connection.run_check("true", COMMAND_TIMEOUT, CheckLimits::default()).await {
            Ok(output) => Ok(matches!(output.end, CheckEnd::Exited(_))),
            Err(Error::Timeout { .. }) => Ok(false),
            Err(error) => Err(error),
        }
    };
    let result = timeout(LOGIN_TIMEOUT, login).await;
    let local = reader.handle.local();
    if reader.handle.read(|state| state.assignment(host).is_none_or(|assignment| assignment.peer != local)) {
        reader.pool.release(host.as_str());
    }
    match result.ok()? {
        Ok(has_answered) => has_answered.then_some(Answer::Success),
        Err(error) => (unreachable(&error)?.kind == FailureKind::Unreachable).then_some(Answer::Failure),
    }
}

async fn try_counter(reader: &Reader, place: &Name, counter: &Name) -> Option<Answer> {
    let job = reader.handle.read(|state| Job::new(state, counter, state.counter(counter)?))?;
    let permits = Semaphore::new(1);
    let visit = Visit::new(reader, place, &permits);
    let read = match &job.work {
        Work::Scrape(scrape) if job.definition.is_read_on_clusters() => {
            exporters::scrape::of_cluster(&reader.handle, &job, scrape, place).await
        }
        Work::Scrape(_) | Work::Jmx(_) | Work::Jvm(_) => {
            visit.read(&job, wall_clock(), &Earlier::default()).await?
        }
        _ => return None,
    };
    let failure = match &read.result {
        Err(failure) => failure.kind,
        Ok(_) if read.warning.is_some() => FailureKind::Incomplete,
        Ok(_) => return Some(Answer::Success),
    };
    if let Some(status) = read.http_status {
        return Some(Answer::Error(status));
    }
    is_missed(&job.definition, failure).then_some(Answer::Failure)
}
