//! The released items of `rscaler-replication`.

pub use rscaler_replication::engine::{backup, identity, network, priority, store};

pub mod peer {
    use std::sync::Arc;
    use std::time::Duration;

    use futures::future::{BoxFuture, FutureExt, TryFutureExt};
    use rscaler_model::secrets::join_token::JoinToken;
    use rscaler_replication::peer as current;
    use rscaler_series::BlockSource;

    use crate::convert::wraps;
    use crate::handle::{CurrentEngine, Engine, Handle};
    use crate::shared_state::SharedState;

    pub use rscaler_replication::peer::{
        Backups, Error, PeerConfig, Stopped, Survivor, read_keyring, recover, restore, survey, wall_clock,
    };

    pub struct Peer(current::Peer, Arc<SharedState>);

    wraps!(Peer: current::Peer);

    impl Peer {
        fn of(peer: current::Peer) -> Peer {
            let replica = Arc::new(SharedState(Arc::clone(peer.replica())));
            Peer(peer, replica)
        }

        pub fn bootstrap(config: PeerConfig) -> BoxFuture<'static, Result<Peer, Error>> {
            current::Peer::bootstrap(config).map_ok(Peer::of).boxed()
        }

        pub fn join<'a>(
            config: PeerConfig,
            token: &'a JoinToken,
            seed: &'a str,
        ) -> BoxFuture<'a, Result<Peer, Error>> {
            current::Peer::join(config, token, seed).map_ok(Peer::of).boxed()
        }

        pub fn open(config: PeerConfig) -> BoxFuture<'static, Result<Peer, Error>> {
            current::Peer::open(config).map_ok(Peer::of).boxed()
        }

        pub fn engine(&self) -> Arc<dyn Engine> {
            Arc::new(CurrentEngine(self.0.engine()))
        }

        pub fn handle(&self, blocks: Arc<dyn BlockSource>) -> Handle {
            Handle(self.0.handle(blocks))
        }

        pub fn replica(&self) -> &Arc<SharedState> {
            &self.1
        }

        pub async fn shutdown(self, grace: Duration) {
            drop(self.1);
            self.0.shutdown(grace).await;
        }
    }
}

pub mod consensus {
    use std::collections::BTreeMap;
    use std::io;
    use std::sync::Arc;

    use futures::Stream;
    use openraft::storage::{EntryResponder, RaftStateMachine};
    use openraft::type_config::alias::{LogIdOf, SnapshotMetaOf, SnapshotOf, StoredMembershipOf};
    use rscaler_model::PeerId;
    use rscaler_replication::engine::consensus as current;
    use tokio::sync::watch;

    use super::network::links::Links;
    use super::store::{self, Fatal, SnapshotHandle, Space, Store};
    use crate::convert::wraps;
    use crate::shared_state::SharedState;

    pub use rscaler_replication::engine::consensus::*;

    pub struct Applier(current::Applier, Arc<SharedState>);

    wraps!(mut Applier: current::Applier);

    impl Applier {
        pub async fn open(store: Store, config: UpkeepConfig) -> Result<Applier, store::Error> {
            let applier = current::Applier::open(store, config).await?;
            let replica = Arc::new(SharedState(Arc::clone(applier.replica())));
            Ok(Applier(applier, replica))
        }

        pub fn replica(&self) -> &Arc<SharedState> {
            &self.1
        }
    }

    impl RaftStateMachine<TypeConfig> for Applier {
        type SnapshotData = SnapshotHandle;
        type SnapshotBuilder = SnapshotBuilder;

        async fn applied_state(
            &mut self,
        ) -> io::Result<(Option<LogIdOf<TypeConfig>>, StoredMembershipOf<TypeConfig>)> {
            self.0.applied_state().await
        }

        async fn apply<Entries>(&mut self, entries: Entries) -> io::Result<()>
        where
            Entries: Stream<Item = io::Result<EntryResponder<TypeConfig>>> + Unpin + Send,
        {
            self.0.apply(entries).await
        }

        async fn try_create_snapshot_builder(&mut self, force: bool) -> Option<SnapshotBuilder> {
            self.0.try_create_snapshot_builder(force).await
        }

        async fn get_snapshot_builder(&mut self) -> SnapshotBuilder {
            self.0.get_snapshot_builder().await
        }

        async fn install_snapshot(
            &mut self,
            meta: &SnapshotMetaOf<TypeConfig>,
            snapshot: SnapshotHandle,
        ) -> io::Result<()> {
            self.0.install_snapshot(meta, snapshot).await
        }

        async fn get_current_snapshot(
            &mut self,
        ) -> io::Result<Option<SnapshotOf<TypeConfig, SnapshotHandle>>> {
            self.0.get_current_snapshot().await
        }
    }

    pub struct RaftParts {
        pub local: PeerId,
        pub timers: Timers,
        pub log_entries_kept: u64,
        pub log: LogStore,
        pub machine: Applier,
        pub snapshots: Arc<Snapshots>,
        pub replica: Arc<SharedState>,
        pub links: Arc<Links>,
        pub space: watch::Receiver<Space>,
        pub fatal: Fatal,
        pub seeds: BTreeMap<PeerId, String>,
    }

    impl From<RaftParts> for current::RaftParts {
        fn from(parts: RaftParts) -> current::RaftParts {
            let RaftParts {
                local,
                timers,
                log_entries_kept,
                log,
                machine,
                snapshots,
                replica,
                links,
                seeds,
                fatal,
                space,
            } = parts;
            let machine = machine.0;
            let replica = Arc::clone(&replica.0);
            current::RaftParts {
                local,
                timers,
                log_entries_kept,
                log,
                machine,
                snapshots,
                replica,
                links,
                seeds,
                fatal,
                space,
            }
        }
    }
}
