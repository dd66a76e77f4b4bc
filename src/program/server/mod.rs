//! Runs one peer as a process: build -> run -> drain.
//!
//! Only this module starts futures that live as long as the process. Each has a name and ends at its stop signal
//! ([`shutdown`]). If one ends by itself, the whole peer stops, because without it the peer would only seem to work.

pub(crate) mod admin_token;
mod api;
mod backups;
mod first_admin;
mod first_backups;
mod gate;
pub(crate) mod leadership;
mod node_access;
pub(crate) mod open_files;
mod pause;
pub(crate) mod peer;
mod questions;
pub(crate) mod reload;
pub(crate) mod rivals;
mod room;
mod services;
pub(crate) mod session;
pub(crate) mod shutdown;
pub(crate) mod systemd;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use futures::FutureExt;
use futures::future::BoxFuture;
use rscaler_forward::Forwarder;
use rscaler_handle::Handle;
use rscaler_model::Capabilities;
use rscaler_server::Pushers;
use rscaler_server::node_access::NodeAccess;
use tokio_util::sync::CancellationToken;
use tracing::{error, info};

use self::services::Services;
use self::session::Session;
use self::shutdown::Stops;
use crate::config::Config;
use crate::diagnosis::{Machine, report_own_machine};
use crate::server::questions::{LocalServices, PeerAnswerer};
use crate::steadiness::Observer;
use rscaler_collectors::Collectors;
use rscaler_executors::messages::majority::MajorityWatch;
use rscaler_executors::{Dispatcher, Executors, Prompts, Terminals};
use rscaler_inventory::{JvmTargets, ReplicatedHostKeys, Targets};
use rscaler_jvm::Jvms;
use rscaler_metrics::Metrics;
use rscaler_providers::Providers;
use rscaler_providers::sweep::Sweeper;
use rscaler_sandbox::python;
use rscaler_ssh::Pool;

/// The replicated part of a peer: log, state, transport.
#[async_trait]
pub(crate) trait ControlPlane: Send + 'static {
    /// Waits until it can't continue, and returns the reason, such as a failed disk or the removal of this peer. Cancel safe.
    async fn failed(&mut self) -> String;
    /// Shuts it down in order, its stores last. Takes little longer than `grace`.
    async fn shutdown(self: Box<Self>, grace: Duration);
}

#[async_trait]
pub(crate) trait Api: Send + 'static {
    /// Serves until `stop`, and then completes the running requests, which takes some seconds at most. People reach nodes
    /// through `nodes`.
    async fn serve(
        self: Box<Self>,
        nodes: Arc<dyn NodeAccess>,
        forwarder: Forwarder,
        pushers: Pushers,
        stop: CancellationToken,
    );
}

pub(crate) struct Parts {
    /// Access to the replicated part.
    pub handle: Handle,
    pub control_plane: Box<dyn ControlPlane>,
    /// The id of the control plane, with which it marks machines at their providers.
    pub control_plane_id: String,
    /// The API. Its port is already open.
    pub api: Box<dyn Api>,
    /// The metrics of this package, which the API shows.
    pub metrics: Arc<Metrics>,
    pub observer: Arc<Observer>,
    /// Further loops with their names. They run until the peer has stopped.
    pub loops: Vec<(&'static str, BoxFuture<'static, ()>)>,
}

/// The settings of a running peer.
#[derive(Clone, Debug)]
pub(crate) struct Options {
    /// The URL of its API, for clients of other peers.
    pub api_url: String,
    /// How often the session is renewed.
    pub renew_every: Duration,
    /// About how long it takes until a dead leader is replaced.
    pub election_timeout: Duration,
    /// How many tasks run at once.
    pub tasks_max: u32,
    /// Labels that nodes can require.
    pub labels: Vec<String>,
    /// How long an orderly stop may take.
    pub grace: Duration,
    pub collectors: rscaler_collectors::Options,
    /// Limits for connections to nodes.
    pub ssh: rscaler_ssh::Options,
    /// The Java runtime for JMX.
    pub java: rscaler_jvm::Options,
    /// The Python interpreter for scripts, if there is one.
    pub python: Option<python::Python>,
    /// The socket of the demo that this peer belongs to. The demo starts simulated hosts for it.
    pub demo: Option<PathBuf>,
    /// The machine that the peer examines for `rscaler doctor`.
    pub machine: Option<Machine>,
}

impl Options {
    pub(crate) fn new(api_url: impl Into<String>) -> Options {
        Options {
            api_url: api_url.into(),
            renew_every: Duration::from_millis(400),
            election_timeout: rscaler_replication::engine::consensus::Timers::default().election_timeout(),
            tasks_max: 64,
            labels: Vec::new(),
            grace: Duration::from_secs(30),
            collectors: rscaler_collectors::Options::default(),
            ssh: rscaler_ssh::Options::default(),
            java: rscaler_jvm::Options::new(&rscaler_jvm::JavaChoice::Any),
            python: python::find(&python::PythonChoice::Any),
            demo: None,
            machine: None,
        }
    }
}

/// The URL at which clients will reach the API of a peer with these settings.
pub(crate) fn api_url(config: &Config) -> String {
    let secure = config.api_tls.is_some() || !config.api.ip().is_loopback();
    config.api_url.clone().unwrap_or_else(|| api::url_of(config, config.api, secure))
}

/// Why a peer stopped although nobody asked it to. The process then exits with code 1.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub(crate) struct Failure(pub String);

/// Runs a peer until a signal stops it, or until it can't continue.
///
/// # Errors
/// [`Failure`], after everything was shut down as far as possible.
async fn run(parts: Parts, options: Options, mut signals: shutdown::Signals) -> Result<(), Failure> {
    let first = signals.next();
    rscaler_executors::delete_abandoned();
    let peer = Running::start(parts, options);
    let reporting = systemd::report_role(peer.handle.clone());
    let (peer, ended) = tokio::select! {
        biased;
        never = reporting => never,
        ended = peer.until(first) => ended,
    };
    match &ended {
        Ok(()) => systemd::stopping(peer.grace),
        Err(failure) => systemd::status(&failure.0.replace('\n', " ")),
    }
    tokio::select! {
        biased;
        () = peer.end(ended.is_err()) => ended,
        signal = signals.next() => {
            error!(signal, "stopped at once, in the middle of an orderly stop");
            Err(Failure(format!("a second signal ({signal}) ended an orderly stop")))
        }
    }
}

pub(crate) struct Running {
    handle: Handle,
    control_plane: Box<dyn ControlPlane>,
    pool: Pool,
    services: Services,
    stops: Stops,
    grace: Duration,
}

impl Running {
    pub(crate) fn start(parts: Parts, options: Options) -> Running {
        let Parts { handle, control_plane, control_plane_id, api, metrics, observer, loops } = parts;
        let stops = Stops::default();
        let (keeper, lease) = rscaler_lease::lease();
        let pool = Pool::new(options.ssh, Arc::new(ReplicatedHostKeys::new(handle.clone())));
        let targets = Arc::new(Targets::new(handle.clone()));
        let mut services = Services::default();
        loops.into_iter().for_each(|(name, future)| services.start(name, future));

        let (java, java_loop) = rscaler_jvm::java(options.java);
        let has_java = java.has_java();
        services.start("java", java_loop.run());
        let jvms = Arc::new(Jvms::new(java, pool.clone()));
        let jvm_targets = Arc::new(JvmTargets::new(handle.clone(), Arc::clone(&targets)));
        let prompts = Prompts::default();
        let has_demo = options.demo.is_some();
        let demo = options.demo.map(|socket| Arc::new(rscaler_demo::provider::Demo::new(socket)) as _);
        let providers = Arc::new(Providers::new(
            handle.clone(),
            control_plane_id,
            (Arc::clone(&targets), pool.clone()),
            demo,
        ));
        let spools = options.machine.as_ref().map(|machine| room::for_spools(&machine.data_dir));
        let forwarder = Forwarder::new(handle.clone()).spooling(spools);
        let values = handle.clone();
        let read_value =
            move |value: &_| rscaler_inventory::text(&values, value, |_| ()).map_err(|why| why.to_string());
        let forwarding = forwarder.clone().run(Arc::new(read_value), stops.forwarding.clone());
        services.start("forwarder", pause::after(&handle, &stops.forwarding, forwarding));
        if let Some(machine) = options.machine.clone() {
            let reporting =
                report_own_machine(handle.clone(), machine, forwarder.clone(), Arc::clone(&observer));
            let stop = stops.forwarding.clone();
            services
                .start("own report", async move { _ = stop.run_until_cancelled(reporting).await }.boxed());
        }
        let collectors = Collectors::new(
            handle.clone(),
            lease.clone(),
            (Arc::clone(&targets), pool.clone()),
            (Arc::clone(&jvm_targets), Arc::clone(&jvms)),
            forwarder.clone(),
            options.collectors,
            Arc::clone(&metrics),
        );
        let pushers = Pushers::default();
        let majority = MajorityWatch::new(
            handle.clone(),
            options.machine.as_ref().map(|machine| machine.data_dir.as_path()),
        );
        handle.answer_with(PeerAnswerer::new(
            handle.clone(),
            prompts.clone(),
            options.python.clone(),
            (Arc::clone(&targets), pool.clone()),
            (Arc::clone(&jvm_targets), Arc::clone(&jvms)),
            Arc::clone(&providers),
            LocalServices {
                machine: options.machine,
                observer: Arc::clone(&observer),
                forwarder: forwarder.clone(),
                pushers: pushers.clone(),
                readings: collectors.read_requests(),
                majority: majority.clone(),
            },
        ));
        let kept = Arc::clone(&jvms);
        services.start("jvms", async move { kept.run().await }.boxed());

        let terminals = Arc::new(Terminals::new(handle.clone(), lease.clone()));
        let access = node_access::Access::new(
            handle.clone(),
            Arc::clone(&targets),
            pool.clone(),
            Arc::clone(&terminals),
        );
        services.start("api", api.serve(Arc::new(access), forwarder, pushers, stops.requests.clone()));

        let capabilities = Capabilities {
            work: [Capabilities::SSH]
                .into_iter()
                .chain(has_java.then_some(Capabilities::JMX))
                .chain(options.python.is_some().then_some(Capabilities::PYTHON))
                .chain(cfg!(feature = "aws").then_some(Capabilities::EC2))
                .chain(has_demo.then_some(Capabilities::DEMO))
                .map(str::to_string)
                .chain(options.labels)
                .collect(),
            tasks_max: options.tasks_max,
            version: env!("CARGO_PKG_VERSION").to_string(),
        };
        let watching = majority.run(capabilities.clone(), stops.collection.clone());
        services.start("majority", pause::after(&handle, &stops.collection, watching));
        let session = session::Options {
            renew_every: options.renew_every,
            election_timeout: options.election_timeout,
            capabilities,
            api_url: options.api_url,
        };
        let session = Session::new(handle.clone(), session, keeper, rscaler_handle::wall_clock);
        services
            .start_on_own_thread("session", session.run(stops.drain.clone(), stops.session.clone()).boxed());

        let leading = leadership::run(handle.clone(), rscaler_handle::wall_clock, stops.leadership.clone());
        services.start_on_own_thread("leadership", leading.boxed());
        services.start("planners", rscaler_scheduler::planning::run(handle.clone()).boxed());

        let (first_backups, stop) = (first_backups::after_upgrade(handle.clone()), stops.collection.clone());
        let until_stop = async move {
            stop.run_until_cancelled(first_backups).await;
            stop.cancelled().await;
        };
        services.start("first backups", until_stop.boxed());

        let logging = rscaler_scheduler::event_log::run(handle.clone(), stops.event_log.clone());
        services.start("event log", logging.boxed());

        let watcher = Arc::clone(&observer);
        let watched = lease.clone();
        let stopping = stops.drain.clone();
        services
            .start_on_own_thread("steadiness", async move { watcher.watch(watched, stopping).await }.boxed());
        services.start("verdicts", async move { observer.judge_regularly().await }.boxed());

        let collecting = collectors.run(stops.collection.clone());
        services.start("collectors", pause::after(&handle, &stops.collection, collecting));

        let asking =
            rscaler_providers::restore::run(handle.clone(), Arc::clone(&providers), stops.collection.clone());
        services.start("restore", asking);
        let sweeper = Sweeper::new(handle.clone(), Arc::clone(&providers));
        let sweeping = sweeper.run(stops.collection.clone());
        services.start("sweeper", pause::after(&handle, &stops.collection, sweeping));

        let resending = rscaler_executors::messages::resend::run(handle.clone(), stops.collection.clone());
        services.start("alerts", pause::after(&handle, &stops.collection, resending));

        let executors = Executors::new(rscaler_executors::Context {
            handle: handle.clone(),
            targets,
            pool: pool.clone(),
            jvm_targets,
            jvms,
            python: options.python,
            providers,
            terminals,
        });
        let bounds = rscaler_executors::Options { tasks_max: options.tasks_max, prompts };
        let dispatcher = Dispatcher::new(handle.clone(), lease, Arc::new(executors), &bounds, metrics);
        services.start("executors", dispatcher.run(stops.drain.clone(), stops.attempts.clone()));

        let kept = pool.clone();
        services.start("connections", async move { kept.maintain().await }.boxed());

        info!("peer {} runs", handle.local());
        Running { handle, control_plane, pool, services, stops, grace: options.grace }
    }

    /// Waits until `asked` returns who asked the peer to stop, or until the peer can't continue.
    pub(crate) async fn until(
        mut self,
        asked: impl Future<Output = &'static str>,
    ) -> (Running, Result<(), Failure>) {
        let ended = tokio::select! {
            biased;
            by = asked => {
                info!(by, "asked to stop");
                Ok(())
            }
            reason = self.control_plane.failed() => Err(Failure(reason)),
            reason = self.services.first_end() => Err(Failure(reason)),
        };
        if let Err(failure) = &ended {
            error!(reason = %failure, "this peer can't continue");
        }
        (self, ended)
    }
}

#[cfg(test)]
mod server_test;
