//! Tests the API while the control plane has no majority, and at a peer that lags behind.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use reqwest::Method;
use rscaler_client::{Client, Trust};
use rscaler_command::payload::Payload;
use rscaler_command::{Command, Outcome, Proposal};
use rscaler_handle::shared_state::SharedState;
use rscaler_handle::{Engine, EngineError, Handle, Leadership, Member};
use rscaler_model::level::FEATURE_LEVEL;
use rscaler_model::secrets::{Keyring, SharedKeyring};
use rscaler_model::{Actor, PeerId};
use rscaler_series::{BlockId, BlockSource, Error};
use rscaler_server::context::Limits;
use rscaler_state::State;
use rscaler_types::Kind;
use serde_json::{Value, json};
use tokio::sync::watch;
use tokio::time::Instant;

use crate::support::{ADMIN, Fixture, serve};

/// With this error, the follower also knows that there is no leader.
const LEADER_GONE: &str = "the leader is gone";

struct NoBlocks;

impl BlockSource for NoBlocks {
    fn get(&self, _: &BlockId) -> Result<Option<Arc<[u8]>>, Error> {
        Ok(None)
    }
}

/// A simulated follower: it gets the result from the leader some time before it applies the entry itself.
struct Follower {
    leader: Arc<SharedState>,
    local: Arc<SharedState>,
    next: Mutex<u64>,
    lag: Duration,
    /// How often each entry is committed, as if the leader was lost before it could answer all but the last attempt.
    tries: u32,
    /// If set, every request to the leader fails with this error.
    failure: Arc<Mutex<Option<EngineError>>>,
    leadership: watch::Sender<Leadership>,
}

impl Follower {
    fn failure(&self) -> Result<(), EngineError> {
        self.failure.lock().clone().map_or(Ok(()), Err)
    }
}

#[async_trait::async_trait]
impl Engine for Follower {
    async fn propose(&self, payload: Payload, _: Instant) -> Result<Outcome, EngineError> {
        self.failure()?;
        let proposal: Proposal = payload.decode().map_err(|error| EngineError::Refused(error.to_string()))?;
        let mut outcome = Err(EngineError::Unavailable("nothing was committed".to_string()));
        for _ in 0..self.tries {
            let index = {
                let mut next = self.next.lock();
                *next += 1;
                *next
            };
            outcome = Ok(self.leader.apply(&[(index, proposal.clone())]).remove(0));
            let local = Arc::clone(&self.local);
            let lag = self.lag;
            let proposal = proposal.clone();
            tokio::spawn(async move {
                tokio::time::sleep(lag).await;
                local.apply(&[(index, proposal)]);
            });
        }
        outcome
    }

    async fn read_index(&self, _: Instant) -> Result<u64, EngineError> {
        self.failure()?;
        Ok(self.leader.applied())
    }

    fn leadership(&self) -> watch::Receiver<Leadership> {
        let is_gone = |failure: &EngineError| failure.to_string() == LEADER_GONE;
        if self.failure.lock().as_ref().is_some_and(is_gone) {
            self.leadership.send_modify(|known| known.leader = None);
        }
        self.leadership.subscribe()
    }

    async fn members(&self) -> Vec<Member> {
        Vec::new()
    }

    async fn transfer_leader(&self, _: PeerId, _: Instant) -> Result<(), EngineError> {
        self.failure()
    }
}

async fn follower(lag: Duration) -> (Fixture, Arc<Mutex<Option<EngineError>>>) {
    follower_that_tries(1, lag).await
}

async fn follower_that_tries(tries: u32, lag: Duration) -> (Fixture, Arc<Mutex<Option<EngineError>>>) {
    let (_, follower, failure) = leader_and_follower(tries, lag);
    let fixture = serve(follower, Limits::default()).await;
    fixture.handle.linearize().await.unwrap();
    (fixture, failure)
}

/// An empty state at today's feature level.
fn replica() -> Arc<SharedState> {
    let replica = SharedState::new(State::new(), 0);
    let command = Command::UseLevel(FEATURE_LEVEL);
    replica.apply(&[(1, Proposal { request: None, origin: Actor::System.into(), command })]);
    replica
}

fn leader_and_follower(tries: u32, lag: Duration) -> (Handle, Handle, Arc<Mutex<Option<EngineError>>>) {
    let leader = replica();
    let local = replica();
    let failure = Arc::new(Mutex::new(None));
    let engine = Follower {
        leader: Arc::clone(&leader),
        local: Arc::clone(&local),
        next: Mutex::new(leader.applied()),
        lag,
        tries,
        failure: Arc::clone(&failure),
        leadership: watch::Sender::new(Leadership { local: PeerId(2), leader: Some(PeerId(1)), term: 3 }),
    };
    let keyring = SharedKeyring::new(Keyring::generate().unwrap());
    let engine: Arc<dyn Engine> = Arc::new(engine);
    let [leader, follower] = [leader, local]
        .map(|replica| Handle::new(replica, Arc::clone(&engine), Arc::new(NoBlocks), Arc::clone(&keyring)));
    (leader, follower, failure)
}

#[tokio::test]
async fn a_write_is_seen_at_once_at_the_peer_that_took_it() {
    let (fixture, _) = follower(Duration::from_millis(50)).await;
    let created = fixture.post("/api/v1/clusters", json!({"name": "web"})).await;
    assert_eq!((created.status, &created.json()["version"]), (201, &json!(1)));
    assert_eq!(fixture.get("/api/v1/clusters/web").await.status, 200);
    fixture.seed().await;
    let run = fixture.post("/api/v1/clusters/web/run", json!({"action": "tidy"})).await;
    assert_eq!(fixture.get(run.header("location").unwrap()).await.status, 200);
}

#[tokio::test]
async fn a_token_ends_while_nobody_leads_too() {
    let (fixture, failure) = follower(Duration::ZERO).await;
    let made =
        fixture.post("/api/v1/tokens", json!({"name": "short", "role": "viewer", "expires": "2s"})).await;
    let text = made.json()["token"].as_str().unwrap().to_string();
    let client = fixture.client(&text);
    client.whoami().await.unwrap();
    *failure.lock() = Some(EngineError::Unavailable(LEADER_GONE.to_string()));
    tokio::time::sleep(Duration::from_secs(2)).await;
    assert_eq!(client.whoami().await.unwrap_err().status(), Some(401));
}

#[tokio::test]
async fn a_linearizable_read_waits_for_what_was_acknowledged() {
    let (fixture, _) = follower(Duration::from_millis(200)).await;
    let change = rscaler_command::Change::Put {
        name: crate::support::name("web"),
        spec: rscaler_model::Spec::Cluster(Default::default()),
        labels: Default::default(),
        description: String::new(),
        expect: rscaler_command::Expect::Absent,
    };
    let command = rscaler_command::Command::Configure(vec![change]);
    fixture.handle.submit(rscaler_model::Actor::System, command).await.unwrap();
    assert_eq!(fixture.get("/api/v1/clusters/web").await.status, 404, "a local read may be old");
    assert_eq!(fixture.get("/api/v1/clusters/web?consistency=linearizable").await.status, 200);
}

#[tokio::test]
async fn a_client_that_goes_on_at_another_peer_sees_what_it_has_seen_already() {
    let (leader, follower, _) = leader_and_follower(1, Duration::from_millis(200));
    let leader = serve(leader, Limits::default()).await;
    let follower = serve(follower, Limits::default()).await;
    follower.handle.linearize().await.unwrap();
    let builder = Client::builder().endpoint(leader.url()).endpoint(follower.url());
    let client = builder.token(ADMIN).trust(Trust::Insecure).build().unwrap();
    client.create(Kind::Cluster, &json!({"name": "web"})).await.unwrap();
    leader.stop().await;
    assert_eq!(client.get::<Value>(Kind::Cluster, "web").await.unwrap()["version"], 1);
}

#[tokio::test]
async fn a_write_that_is_proposed_again_because_its_answer_was_lost_happens_once() {
    let (fixture, _) = follower_that_tries(2, Duration::ZERO).await;
    let created = fixture.post("/api/v1/clusters", json!({"name": "web"})).await;
    assert_eq!(created.status, 201, "{}", created.text());
    fixture.seed().await;
    let run = fixture.post("/api/v1/clusters/web/run", json!({"action": "tidy"})).await;
    assert_eq!(run.status, 202, "{}", run.text());
    assert_eq!(fixture.get("/api/v1/runs").await.json()["items"].as_array().unwrap().len(), 1);
}

#[tokio::test]
async fn a_token_that_a_lagging_peer_has_not_heard_of_works_there() {
    let (fixture, failure) = follower(Duration::from_millis(200)).await;
    let make = |text: &'static str| {
        let change = rscaler_command::Change::Put {
            name: crate::support::name(text),
            spec: rscaler_model::Spec::Token(Box::new(rscaler_model::Token::new(
                rscaler_model::Role::Viewer,
                fixture.handle.keyring().token_hash(text),
                None,
            ))),
            labels: Default::default(),
            description: String::new(),
            expect: rscaler_command::Expect::Absent,
        };
        let command = rscaler_command::Command::Configure(vec![change]);
        fixture.handle.submit(rscaler_model::Actor::System, command)
    };
    make("new").await.unwrap();
    let get =
        async |token| fixture.request(Method::GET, "/api/v1/clusters", token).send().await.unwrap().status();
    assert_eq!(get("new").await, 200);
    assert_eq!(get("nobody").await, 401);

    make("newer").await.unwrap();
    *failure.lock() = Some(EngineError::Unavailable("no leader is known".to_string()));
    assert_eq!(get("newer").await, 503, "it can not be said that it does not work");
}

#[tokio::test]
async fn without_a_leader_reads_go_on_and_writes_say_that_nothing_happened() {
    let (fixture, failure) = follower(Duration::ZERO).await;
    *failure.lock() = Some(EngineError::Unavailable("no leader is known".to_string()));
    assert_eq!(fixture.get("/api/v1/clusters").await.status, 200);
    let refused = fixture.post("/api/v1/clusters", json!({"name": "web"})).await;
    assert_eq!((refused.status, refused.code().as_str()), (503, "unavailable"));
    assert_eq!(refused.header("retry-after"), Some("1"));
    assert!(refused.text().contains("nothing was changed"), "{}", refused.text());
    let read = fixture.get("/api/v1/clusters?consistency=linearizable").await;
    assert_eq!((read.status, read.code().as_str()), (503, "unavailable"));
    let ready = fixture.get("/readyz").await;
    assert_eq!((ready.status, ready.code().as_str()), (503, "not_ready"));
    assert_eq!(ready.json()["errors"][0]["pointer"], json!("/log"));
}

#[tokio::test]
async fn an_unknown_outcome_is_reported_as_unknown() {
    let (fixture, failure) = follower(Duration::ZERO).await;
    *failure.lock() = Some(EngineError::Unknown("the leader changed".to_string()));
    let unknown = fixture.post("/api/v1/clusters", json!({"name": "web"})).await;
    assert_eq!((unknown.status, unknown.code().as_str()), (503, "unknown"));
    assert!(unknown.text().contains("may have been applied"), "{}", unknown.text());
    *failure.lock() = Some(EngineError::Refused("the command takes 9 MiB".to_string()));
    let refused = fixture.post("/api/v1/clusters", json!({"name": "web"})).await;
    assert_eq!((refused.status, refused.code().as_str()), (409, "refused"));
}

#[tokio::test]
async fn the_client_waits_for_a_leader_and_repeats_the_request_once() {
    let (fixture, failure) = follower(Duration::ZERO).await;
    *failure.lock() = Some(EngineError::Unknown("the leader changed".to_string()));
    let client =
        Client::builder().endpoint(fixture.url()).token(ADMIN).trust(Trust::Insecure).build().unwrap();
    let healed = Arc::clone(&failure);
    tokio::spawn(async move {
        tokio::time::sleep(Duration::from_millis(150)).await;
        *healed.lock() = None;
    });
    assert_eq!(client.create(Kind::Cluster, &json!({"name": "web"})).await.unwrap()["version"], 1);
}
