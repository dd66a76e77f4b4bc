use std::time::Duration;

use rscaler_command::{Change, Command, Expect};
use rscaler_handle::EngineError;
use rscaler_model::{File, Name, Spec};

use crate::fleet::{Fleet, propose, wait_for};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn large_commands_do_not_pile_up_in_the_log() {
    let mut fleet = Fleet::with(|config| {
        config.log_bytes_kept = 0;
        config.upkeep.snapshot_bytes = 4 << 20;
        config.upkeep.checkpoint_every = Duration::from_millis(200);
    });
    fleet.bootstrap().await;
    // These commands are refused only when they are applied, because there is no such file. So they are in the log.
    let refused = || {
        Command::Configure(vec![Change::Put {
            name: Name::new("large").unwrap(),
            spec: Spec::File(File { content: vec![7; 2 << 20].into() }),
            labels: Default::default(),
            description: String::new(),
            expect: Expect::Present,
        }])
    };
    for _ in 0..12 {
        propose(fleet.peer(1), refused()).await.unwrap_err();
    }
    wait_for("a purged log", || async {
        match fleet.peer(1).log_begins() {
            0 => Err("it begins at 0".to_string()),
            _ => Ok(()),
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nothing_is_written_once_most_disks_are_nearly_full() {
    let mut fleet = Fleet::start(3, |_| {}).await;
    let leader = fleet.leader().await;
    for full in (1..=3).filter(|number| *number != leader) {
        fleet.shutdown(full).await;
        fleet.change = |config| config.space_threshold_bytes = u64::MAX / 2;
        fleet.open(full).await;
    }
    // Peers with a full disk still store committed entries until they have to stop. If a majority stopped, so would the
    // control plane.
    wait_for("a refusal", || async {
        match fleet.put(leader, &format!("c{}", rand::random::<u32>())).await {
            Err(EngineError::Unavailable(why)) if why.contains("nearly full") => Ok(()),
            other => Err(format!("{other:?}")),
        }
    })
    .await;
}
