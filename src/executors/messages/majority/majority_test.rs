//! Two of five peers survive. Time is paused, except while they send to a real socket.
#![allow(clippy::unwrap_used)]
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};

use rscaler_command::Outcome;
use rscaler_command::payload::Payload;
use rscaler_handle::in_memory::InMemoryEngine;
use rscaler_handle::shared_state::SharedState;
use rscaler_handle::{Engine, EngineError, Leadership, Member};
use rscaler_model::secrets::{Keyring, SharedKeyring};
use rscaler_model::{ActionKind, Spec, Value};
use rscaler_state::State;
use rscaler_state::testing::{Driver, name, webhook};
use rscaler_test_support::receiver::Receiver;
use tokio::sync::watch;

use super::*;

#[derive(Default)]
struct Network {
    has_majority: AtomicBool,
    survivors: Mutex<BTreeMap<PeerId, MajorityWatch>>,
}

struct Link {
    local: PeerId,
    network: Arc<Network>,
}

fn unavailable() -> EngineError {
    EngineError::Unavailable("no answer".to_string())
}

#[async_trait::async_trait]
impl Engine for Link {
    async fn propose(&self, _: Payload, _: Instant) -> Result<Outcome, EngineError> {
        panic!("these messages need no log")
    }

    async fn read_index(&self, _: Instant) -> Result<u64, EngineError> {
        if self.network.has_majority.load(Ordering::Relaxed) { Ok(0) } else { Err(unavailable()) }
    }

    fn leadership(&self) -> watch::Receiver<Leadership> {
        watch::channel(Leadership { local: self.local, leader: None, term: 1 }).1
    }

    async fn members(&self) -> Vec<Member> {
        Vec::new()
    }

    async fn transfer_leader(&self, _: PeerId, _: Instant) -> Result<(), EngineError> {
        Err(unavailable())
    }

    async fn ask(&self, peer: PeerId, _: Vec<u8>, _: Instant) -> Result<Vec<u8>, EngineError> {
        let outage = self.network.survivors.lock().get(&peer).ok_or_else(unavailable)?.last_outage();
        Ok(serde_json::to_vec(&outage).unwrap())
    }
}

/// Starts peers 1 and 2, whose replicated clock has run for `clock_ms`.
async fn start(
    network: &Arc<Network>,
    receiver: &Receiver,
    data: &Path,
    clock_ms: i64,
) -> Vec<(MajorityWatch, Progress)> {
    let Spec::Action(mut action) = webhook() else { panic!("it is an action") };
    let ActionKind::Webhook(hook) = &mut Arc::make_mut(&mut action).kind else { panic!("it is a webhook") };
    hook.url = Some(Value::Inline(receiver.url.clone()));
    let mut driver = Driver::with_peers(5);
    driver.put("tell", Spec::Action(action));
    driver.change_settings(|settings| settings.notify = vec![name("tell")]).unwrap();
    driver.pass(clock_ms);
    let state = SharedState::new(std::mem::replace(&mut driver.state, State::new()), driver.index);
    let blocks = Arc::clone(InMemoryEngine::start().await.blocks());
    let mut peers = Vec::new();
    for local in [PeerId(1), PeerId(2)] {
        let link = Arc::new(Link { local, network: Arc::clone(network) });
        let keyring = SharedKeyring::new(Keyring::generate().unwrap());
        let directory = data.join(local.to_string());
        std::fs::create_dir_all(&directory).unwrap();
        let watch = MajorityWatch::new(
            Handle::new(Arc::clone(&state), link, Arc::clone(&blocks), keyring),
            Some(&directory),
        );
        network.survivors.lock().insert(local, watch.clone());
        let progress = Progress::new(watch.last_outage());
        peers.push((watch, progress));
    }
    peers
}

async fn pass(peers: &mut [(MajorityWatch, Progress)], seconds: u64) {
    let capabilities = Capabilities { work: Default::default(), tasks_max: 1, version: String::new() };
    for _ in 0..seconds / CHECK_INTERVAL.as_secs() {
        tokio::time::pause();
        join_all(peers.iter_mut().map(|(watch, progress)| watch.update_outage(progress))).await;
        tokio::time::resume();
        join_all(peers.iter_mut().map(|(watch, progress)| watch.send_due(progress, &capabilities))).await;
    }
}

#[tokio::test]
async fn survivors_report_a_lasting_loss_and_its_end_once_despite_a_failing_receiver_and_a_restart() {
    let network = Arc::new(Network::default());
    let receiver = Receiver::failing().await;
    let data = tempfile::tempdir().unwrap();
    let mut peers = start(&network, &receiver, data.path(), 1000).await;
    for (has_majority, seconds) in [(false, 90), (true, 5), (false, 90)] {
        network.has_majority.store(has_majority, Ordering::Relaxed);
        pass(&mut peers, seconds).await;
    }
    assert_eq!(receiver.refused(), 0, "short losses don't add up");
    pass(&mut peers, 30).await;
    assert_ne!(receiver.refused(), 0);

    receiver.recover();
    pass(&mut peers, 90).await;
    assert_eq!(receiver.accepted("status"), ["firing"]);
    let text = receiver.accepted("text")[0].to_string();
    assert!(text.contains("No answer from: peer3, peer4, peer5."), "{text}");

    let mut peers = start(&network, &receiver, data.path(), 2000).await;
    pass(&mut peers, 180).await;
    network.has_majority.store(true, Ordering::Relaxed);
    pass(&mut peers, 90).await;
    assert_eq!(receiver.accepted("status"), ["firing", "recovered"]);
    assert!(peers.iter().all(|(watch, _)| !watch.file.as_ref().unwrap().exists()));
}
