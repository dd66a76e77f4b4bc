//! Carries out backup plans.
//!
//! ```text
//!  due ---> begun in the log, with its expiry ---> written ---> read back ---> older ones deleted ---> ended in the log
//! ```
//!
//! - `due`: when a plan needs a backup. `names`: what its files are called. `retention`: which of them stay.
//! - `store`: the steps from writing to deleting, for any destination. `directory` and `bucket`: the destinations.

mod bucket;
mod directory;
mod due;
mod names;
mod retention;
mod store;

use std::collections::BTreeSet;
use std::io;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, anyhow};
use bytes::Bytes;
use futures::StreamExt;
use futures::future::BoxFuture;
use futures::stream::{BoxStream, FuturesUnordered};
use rscaler_command::{BackupChange, BackupRetention, Command, StoredBackup};
use rscaler_handle::{Handle, SubmitError};
use rscaler_model::{Actor, BackupDestination, BackupPlan, Executor, Name, Timestamp};
use tokio::io::AsyncReadExt;
use tokio::time::{MissedTickBehavior, interval, sleep, timeout};
use tokio_util::io::StreamReader;
use tracing::{debug, info, warn};

use self::bucket::Bucket;
use self::directory::{Directory, RoomMade};
use self::names::Names;
use self::store::{Destination, Keep};

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Limit (Backup plans): The time that one backup may take. After that, it fails.
const TIMEOUT: Duration = Duration::from_secs(12 * 3600);

/// The bytes of a backup.
pub type Pieces = BoxStream<'static, io::Result<Bytes>>;
/// A function that begins a backup of all acknowledged writes, or returns why that is impossible.
pub type Source = Box<dyn Fn() -> BoxFuture<'static, Result<Pieces, String>> + Send + Sync>;

/// Makes the backups that are due while this peer leads.
pub struct Maker {
    /// Reads the state and submits commands.
    pub handle: Handle,
    /// Produces the bytes of each backup.
    pub source: Source,
    /// The id of the control plane.
    pub control_plane: String,
    /// The peer's data directory. Plans that name no destination use its subdirectory `backups`.
    pub data_dir: PathBuf,
    /// The free space that the peer needs on its disk.
    pub needed_bytes: Box<dyn Fn() -> u64 + Send + Sync>,
}

impl Maker {
    /// Never ends; cancel safe. The future is boxed so that its code is generated in this crate.
    pub fn run(self) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            // A destination that hangs must not hold up the other plans.
            let mut running = FuturesUnordered::new();
            let mut busy = BTreeSet::new();
            let this = &self;
            let mut ticks = interval(POLL_INTERVAL);
            ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
            loop {
                tokio::select! {
                    biased;
                    Some(name) = running.next() => {
                        busy.remove(&name);
                    }
                    _ = ticks.tick() => {
                        for name in this.plans().into_iter().filter(|name| busy.insert(name.clone())) {
                            running.push(async move {
                                this.back_up_if_due(&name).await;
                                name
                            });
                        }
                    }
                }
            }
        })
    }

    fn plans(&self) -> Vec<Name> {
        self.handle.read(|state| state.backup_plans().map(|(name, _)| name.clone()).collect())
    }

    async fn back_up_if_due(&self, name: &Name) {
        let Some(maker) = self.begin(name).await else { return };
        let result = tokio::select! {
            result = timeout(TIMEOUT, self.make(name, maker)) => {
                result.unwrap_or_else(|_| Err(anyhow!("it took more than 12 hours")))
            }
            () = self.until_lost(name, maker) => return warn!(plan = %name, "a backup is given up: another peer has taken it over"),
        };
        let result = result.map_err(|error| format!("{error:#}"));
        match &result {
            Ok(StoredBackup { location, bytes, warning }) => {
                info!(plan = %name, location, bytes, warning, "backup made")
            }
            Err(why) => warn!(plan = %name, why, "a backup has failed"),
        }
        let end = BackupChange::End { plan: name.clone(), maker, result };
        if let Err(error) = self.submit_until_answered(maker, end).await {
            debug!(plan = %name, %error, "the end of a backup is refused");
        }
    }

    /// Takes on the backup of a plan if it is due, and returns this peer's session.
    async fn begin(&self, name: &Name) -> Option<Executor> {
        let peer = self.handle.local();
        let leads = self.handle.leadership().borrow().is_local();
        let (maker, after) = self.handle.read(|state| {
            let maker = Executor { peer, session: state.session(peer)?.epoch };
            let plan = plan_of(state, name)?;
            let progress = state.backup_progress(name);
            let is_ours = match progress.begun {
                // A backup that this session has begun is resumed, because its entry may have been applied although the answer was
                // lost.
                Some((begun_by, _)) => begun_by == maker,
                None => {
                    leads && !state.is_plane_isolated() && due::is_due(plan, &progress, state.clock().wall)
                }
            };
            is_ours.then(|| (maker, progress.last.map(|last| last.at)))
        })?;
        self.submit(maker, BackupChange::Begin { plan: name.clone(), maker, after }).await.ok()?;
        // Wait until this peer has applied the entry too. Otherwise the backup would seem lost.
        self.handle.linearize().await.ok()?;
        Some(maker)
    }

    async fn submit(&self, maker: Executor, change: BackupChange) -> Result<(), SubmitError> {
        self.handle.submit(Actor::Peer(maker.peer), Command::Backup(change)).await.map(drop)
    }

    /// Retries until the change is applied or rejected, so that a change of the leader does not lose it.
    async fn submit_until_answered(&self, maker: Executor, change: BackupChange) -> Result<(), SubmitError> {
        loop {
            match self.submit(maker, change.clone()).await {
                Err(SubmitError::Engine(error)) => {
                    debug!(%error, "the progress of a backup is not recorded yet")
                }
                answer => return answer,
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Returns the plan and the start time of its running backup, if that backup still belongs to `maker`.
    fn held(&self, name: &Name, maker: Executor) -> Option<(BackupPlan, Timestamp)> {
        self.handle.read(|state| {
            let (_, began) = state.backup_progress(name).begun.filter(|(begun_by, _)| *begun_by == maker)?;
            Some((plan_of(state, name)?.clone(), began))
        })
    }

    /// The plan's last good backup, if this peer has made it.
    fn own_last(&self, name: &Name) -> Option<StoredBackup> {
        self.handle.read(|state| {
            let last = state.backup_progress(name).last?;
            let own = state.peer(self.handle.local())?;
            (last.peer == own.name).then_some(last.stored)
        })
    }

    async fn until_lost(&self, name: &Name, maker: Executor) {
        while self.held(name, maker).is_some() {
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn make(&self, name: &Name, maker: Executor) -> anyhow::Result<StoredBackup> {
        let (plan, began) = self.held(name, maker).context("another peer has taken it over")?;
        let names = Names::new(name, &self.control_plane);
        let destination: Box<dyn Destination> = match &plan.destination {
            BackupDestination::Directory(path) => {
                let path = path.as_ref().map_or_else(|| self.data_dir.join("backups"), PathBuf::from);
                let own = (self.data_dir.clone(), (self.needed_bytes)());
                Box::new(Directory { path, names: names.clone(), own, last: self.own_last(name) })
            }
            BackupDestination::Bucket(bucket) => Box::new(Bucket::new(&self.handle, name, bucket)?),
        };
        let retention = self.retain(name, maker, &plan, began).await?;
        let keep = Keep { newest: plan.keep, retention: &retention };
        let mut room_made = None;
        loop {
            let pieces = (self.source)().await.map_err(anyhow::Error::msg)?;
            match store::store(&*destination, &names, began, keep, pieces).await {
                Err(error) if room_made.is_none() && error.is::<RoomMade>() => {
                    room_made = error.downcast::<RoomMade>().ok();
                }
                stored => {
                    // In the data directory, a plan keeps only as many backups as fit beside the samples.
                    let is_expected = plan.destination == BackupDestination::Directory(None);
                    let early = room_made
                        .filter(|room| room.deleted > 0 && !is_expected)
                        .map(|room| room.to_string());
                    return stored.map(|stored| StoredBackup { warning: early.or(stored.warning), ..stored });
                }
            }
        }
    }

    /// Gives the backup its expiry.
    async fn retain(
        &self,
        name: &Name,
        maker: Executor,
        plan: &BackupPlan,
        began: Timestamp,
    ) -> anyhow::Result<BackupRetention> {
        let progress = self.handle.read(|state| state.backup_progress(name));
        let retention = retention::with_backup(plan, &progress, began);
        let change = BackupChange::Retain { plan: name.clone(), maker, retention: retention.clone() };
        self.submit_until_answered(maker, change).await.context("its expiry can't be stored")?;
        Ok(retention)
    }
}

/// Reads the backup at `BUCKET/KEY`. The region and the endpoint come from AWS's environment variables. The reader blocks, so it
/// must not be used in async code.
///
/// # Errors
/// The address is malformed, or the service can't be reached or refuses the request.
pub fn download(address: &str) -> BoxFuture<'_, anyhow::Result<Box<dyn io::Read + Send>>> {
    Box::pin(async move {
        let (bucket, key) = address.split_once('/').context("write `s3://BUCKET/KEY`")?;
        let pieces = Bucket::of_environment(bucket)?.read(key).await?;
        Ok(Box::new(Download {
            reader: StreamReader::new(pieces),
            runtime: tokio::runtime::Handle::current(),
        }) as _)
    })
}

struct Download {
    reader: StreamReader<Pieces, Bytes>,
    runtime: tokio::runtime::Handle,
}

impl io::Read for Download {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.runtime.block_on(self.reader.read(buffer))
    }
}

fn plan_of<'a>(state: &'a rscaler_state::State, name: &Name) -> Option<&'a BackupPlan> {
    state.spec(rscaler_model::Kind::BackupPlan, name)?.get()
}
