//! What keeps the log small and its writes few: unhurried proposals, packed samples, and purges.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use rscaler_command::{
    Change, Collected, Command, Expect, Reply, RowSeries, SampleBatch, SampleRow, SampleSource,
};
use rscaler_handle::{Handle, SubmitError};
use rscaler_model::{Actor, Cluster, File, Kind, Name, PeerId, SeriesId, Spec};
use rscaler_replication::engine::consensus::Timers;
use tokio::time::Instant;

use crate::fleet::{Fleet, TIMEOUT, propose, put, wait_for};

fn handle(fleet: &Fleet, number: u64) -> Handle {
    let peer = fleet.peer(number);
    peer.handle(Arc::new(peer.blocks().clone()))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unhurried_proposals_and_those_that_take_them_along_each_get_their_own_outcome() {
    let fleet = Fleet::start(3, |_| {}).await;
    let refused = async |number: u64, is_unhurried: bool| {
        let name = Name::new(&format!("missing-{number}-{is_unhurried}")).unwrap();
        let command = Command::Configure(vec![Change::Delete {
            kind: Kind::Cluster,
            name: name.clone(),
            expect: Expect::Present,
        }]);
        let handle = handle(&fleet, number);
        let outcome = if is_unhurried {
            handle.submit_unhurried(TIMEOUT, Actor::System, command).await
        } else {
            tokio::time::sleep(Duration::from_millis(50)).await;
            handle.submit(Actor::System, command).await
        };
        let Err(SubmitError::Rejected(rejection)) = outcome else { panic!("{outcome:?}") };
        assert!(rejection.message.contains(name.as_str()), "{name}: {}", rejection.message);
    };
    futures::future::join_all((1..=3).flat_map(|number| [refused(number, true), refused(number, false)]))
        .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_next_write_takes_an_unhurried_proposal_along_even_if_its_caller_stops_waiting() {
    let fleet = Fleet::start(3, |config| {
        config.timers = Timers::of(Duration::from_millis(100), Duration::from_secs(2))
    })
    .await;
    let handle = handle(&fleet, fleet.leader().await);
    let name = Name::new("first").unwrap();
    let spec = Spec::Cluster(Cluster::default());
    let labels = Default::default();
    let description = String::new();
    let create = Command::Configure(vec![Change::Put {
        name: name.clone(),
        spec,
        labels,
        description,
        expect: Expect::Absent,
    }]);
    let delete =
        Command::Configure(vec![Change::Delete { kind: Kind::Cluster, name, expect: Expect::Present }]);

    let mut waiting = Box::pin(handle.submit_unhurried(TIMEOUT, Actor::System, create.clone()));
    assert!(futures::poll!(&mut waiting).is_pending());
    handle.submit(Actor::System, delete).await.expect("the cluster was created in the same write");
    waiting.await.unwrap();

    let mut waiting = Box::pin(handle.submit_unhurried(TIMEOUT, Actor::System, create));
    assert!(futures::poll!(&mut waiting).is_pending());
    drop(handle.submit(Actor::System, put("second")).now_or_never());
    waiting.await.expect("it was not proposed twice");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unhurried_proposals_wait_for_others_but_not_for_ever() {
    let fleet = Fleet::start(3, |_| {}).await;
    for number in 1..=3 {
        let began = Instant::now();
        for nth in 0..4 {
            let command = put(&format!("c{number}-{nth}"));
            handle(&fleet, number).submit_unhurried(TIMEOUT, Actor::System, command).await.unwrap();
        }
        // A slow machine can only make this longer.
        assert!(began.elapsed() > Duration::from_millis(400), "they did not wait at peer {number}");
        assert!(fleet.has(1, &format!("c{number}-3")).await);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_samples_of_many_nodes_share_an_entry() {
    let fleet = Fleet::start(1, |_| {}).await;
    let row = |at| SampleRow { series: RowSeries::Known(SeriesId(7)), at, value: 1.0 };
    let batch =
        SampleBatch { source: SampleSource::Push, keys: Vec::new(), rows: (0..100).map(row).collect() };
    let reply = handle(&fleet, 1).submit(Actor::System, Command::Samples(batch.clone())).await;
    assert_eq!(reply, Ok(Reply::Samples { accepted: 0, dropped: 100, full: None }));
    let command = Command::Collected(Collected { samples: vec![batch; 20], checks: Vec::new() });
    let before = handle(&fleet, 1).linearize().await.unwrap();
    let reply = handle(&fleet, 1).submit_unhurried(TIMEOUT, Actor::System, command).await;
    assert_eq!(reply, Ok(Reply::Samples { accepted: 0, dropped: 2000, full: None }));
    assert!(handle(&fleet, 1).linearize().await.unwrap() - before < 20);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_log_before_a_snapshot_is_kept_only_while_a_peer_lacks_it() {
    let mut fleet = Fleet::start(3, |config| config.upkeep.snapshot_bytes = 1 << 20).await;
    fleet.shutdown(3).await;
    fleet.leader().await;
    for _ in 0..12 {
        // There is no such file, so the state stays small.
        let spec = Spec::File(File { content: vec![7; 1 << 20].into() });
        let name = Name::new("large").unwrap();
        let labels = Default::default();
        let description = String::new();
        let change = Change::Put { name, spec, labels, description, expect: Expect::Present };
        propose(fleet.peer(1), Command::Configure(vec![change])).await.unwrap_err();
    }
    let applied = fleet.peer(1).replica().applied();
    drop(fleet.peer(1).backups().snapshot().await.unwrap());
    wait_for("a record of what peer 2 has", || async {
        let index = fleet.peer(1).replica().read(|state| state.acknowledged(PeerId(2)).index);
        if index >= applied { Ok(()) } else { Err(format!("it has {index}")) }
    })
    .await;
    // Long enough for a purge that must not happen.
    tokio::time::sleep(Duration::from_secs(2)).await;
    assert_eq!(fleet.peer(1).log_begins(), 0);
    fleet.open(3).await;
    wait_for("a purged log", || async {
        if fleet.peer(1).log_begins() > 0 { Ok(()) } else { Err("it begins at 0".to_string()) }
    })
    .await;
}
