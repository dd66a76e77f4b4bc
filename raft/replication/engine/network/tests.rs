#![allow(clippy::unwrap_used)]

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures::FutureExt;
use futures::future::BoxFuture;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout};
use tokio_rustls::{TlsAcceptor, TlsConnector};
use tokio_util::sync::CancellationToken;

use super::acknowledged::Logs;
use super::certificate;
use super::client::{CallError, Dialer, Lane, Link};
use super::frame::{self, Bounds, FRAME_BYTES_MAX, Frame, GROUP, Kind};
use super::join;
use super::join::Applicant;
use super::known_peers::{Keys, KnownPeers};
use super::message::{self, AskPeers, Failure, FailureCode, Hello, Join, Joined, Ping, Pong, Welcome};
use super::server::{Incoming, Limits, Server, Service};
use super::tls::{self, Tls};
use crate::engine::identity::ControlPlaneId;
use rscaler_model::level::FEATURE_LEVEL;
use rscaler_model::secrets::SecretBytes;
use rscaler_model::secrets::join_token::JoinToken;
use rscaler_model::{Fingerprint, LogPosition, Neighbour, PeerId};

const TIMEOUT: Duration = Duration::from_secs(10);

fn soon() -> Instant {
    Instant::now() + TIMEOUT
}

/// Peers 1 to 9 of a control plane, all known to each other.
struct Fleet {
    id: ControlPlaneId,
    keys: Vec<SecretBytes>,
}

impl Fleet {
    fn new() -> Fleet {
        let key = || certificate::generate_key().unwrap();
        let id = ControlPlaneId::generate().unwrap();
        Fleet { id, keys: (1..=9).map(|_| key()).collect() }
    }

    fn key(&self, peer: u64) -> &SecretBytes {
        &self.keys[usize::try_from(peer).unwrap() - 1]
    }

    /// The keys for a state that has all peers except `gone`.
    fn without(&self, gone: &[u64]) -> Keys {
        let here = (1..=9).filter(|peer| !gone.contains(peer));
        let keys = here.map(|peer| (PeerId(peer), certificate::fingerprint(self.key(peer)).unwrap()));
        Keys::default().follow(keys.collect(), PeerId(9), &Default::default())
    }

    fn tls(&self, peer: u64) -> Arc<Tls> {
        self.tls_with(peer, self.key(peer))
    }

    /// The TLS configuration of a client that claims to be `peer`, with any key.
    fn tls_with(&self, peer: u64, key: &SecretBytes) -> Arc<Tls> {
        let known = Arc::new(KnownPeers::new(self.without(&[])));
        Arc::new(Tls::new(self.id, PeerId(peer), key, known).unwrap())
    }

    fn dialer(&self, peer: u64) -> Arc<Dialer> {
        Dialer::new(self.tls(peer), 1, Handle::current(), CancellationToken::new())
    }

    /// Starts the server of a peer. It stops when dropped.
    async fn listen(&self, peer: u64, limits: Limits) -> Listening {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let addr = listener.local_addr().unwrap();
        let tls = self.tls(peer);
        let service = Arc::new(Echo::default());
        let stop = CancellationToken::new();
        let server = Server::new(listener, Arc::clone(&tls), 1, limits, service.clone(), stop.clone());
        tokio::spawn(server.run());
        Listening { addr, tls, service, stop }
    }
}

struct Listening {
    addr: SocketAddr,
    tls: Arc<Tls>,
    service: Arc<Echo>,
    stop: CancellationToken,
}

impl Drop for Listening {
    fn drop(&mut self) {
        self.stop.cancel();
    }
}

impl Listening {
    fn link(&self, dialer: &Arc<Dialer>, target: u64) -> Link {
        Link::new(Arc::clone(dialer), PeerId(target), &self.addr.to_string(), Lane::Control)
    }
}

const TOKEN: [u8; 32] = [1; 32];

/// Answers a ping with the number of earlier ones, and an append with its place in the order.
#[derive(Default)]
struct Echo {
    pings: AtomicU64,
    joins: AtomicU64,
}

impl Service for Echo {
    fn serve(self: Arc<Self>, request: Incoming) -> BoxFuture<'static, ()> {
        async move {
            match request.kind {
                Kind::Ping => {
                    let pong = Pong { applied: self.pings.fetch_add(1, Ordering::SeqCst), ..Pong::default() };
                    request.answer::<Ping>(Ok(pong)).await;
                }
                // Never answered while the connection is open.
                Kind::Vote => std::future::pending::<()>().await,
                _ => request.answer::<Ping>(Err(Failure::new(FailureCode::Refused, "no"))).await,
            }
        }
        .boxed()
    }

    fn serve_appends(self: Arc<Self>, mut requests: mpsc::Receiver<Incoming>) -> BoxFuture<'static, ()> {
        async move {
            let mut place = 0;
            while let Some(request) = requests.recv().await {
                request.answer::<Entry>(Ok(place)).await;
                place += 1;
            }
        }
        .boxed()
    }

    /// Knows only [`TOKEN`], and uses it to prove any other token, too.
    fn prove(
        self: Arc<Self>,
        _: [u8; 32],
        binding: [u8; 32],
    ) -> BoxFuture<'static, Result<[u8; 32], Failure>> {
        async move { Ok(JoinToken::of(TOKEN).prove(&binding)) }.boxed()
    }

    fn join(self: Arc<Self>, join: Join) -> BoxFuture<'static, Result<Joined, Failure>> {
        async move {
            self.joins.fetch_add(1, Ordering::SeqCst);
            Err(Failure::new(FailureCode::Refused, format!("no place for {}", join.name)))
        }
        .boxed()
    }
}

#[derive(serde::Serialize, serde::Deserialize)]
struct Entry(Vec<u8>);

impl message::Request for Entry {
    const KIND: Kind = Kind::Append;
    type Answer = u64;
}

#[derive(serde::Serialize, serde::Deserialize)]
struct Unanswered;

impl message::Request for Unanswered {
    const KIND: Kind = Kind::Vote;
    type Answer = u64;
}

fn bounds() -> Bounds {
    Bounds { bytes_max: FRAME_BYTES_MAX, idle_max: TIMEOUT, stall_max: TIMEOUT }
}

#[tokio::test]
async fn requests_share_a_connection_and_get_their_own_answers() {
    let fleet = Fleet::new();
    let one = fleet.listen(1, Limits::default()).await;
    let dialer = fleet.dialer(2);
    let link = one.link(&dialer, 1);
    let calls = (0..200).map(|_| link.call(GROUP, &Ping {}, soon()));
    let mut pongs: Vec<u64> =
        futures::future::join_all(calls).await.into_iter().map(|pong| pong.unwrap().applied).collect();
    pongs.sort_unstable();
    assert_eq!(pongs, (0..200).collect::<Vec<_>>());
}

#[tokio::test]
async fn appends_keep_their_order() {
    let fleet = Fleet::new();
    let one = fleet.listen(1, Limits::default()).await;
    let dialer = fleet.dialer(2);
    let link = one.link(&dialer, 1);
    let mut pending = Vec::new();
    for _ in 0..100 {
        pending.push(link.start(GROUP, &Entry(vec![7; 10_000]), soon()).await.unwrap());
    }
    for (place, mut pending) in pending.into_iter().enumerate() {
        assert_eq!(pending.answer(soon()).await.unwrap(), place as u64);
    }
}

#[tokio::test]
async fn who_is_no_peer_can_only_ask_to_join() {
    let fleet = Fleet::new();
    let one = fleet.listen(1, Limits::default()).await;

    // As a client that wants to join: the handshake succeeds, but any request other than a join is refused and ends the
    // connection.
    let connect = |config| {
        let addr = one.addr;
        async move {
            let tcp = TcpStream::connect(addr).await.unwrap();
            TlsConnector::from(config).connect(ServerName::try_from("x.rscaler").unwrap(), tcp).await
        }
    };
    let mut stream = connect(tls::join_config().unwrap()).await.unwrap();
    let body = message::encode(1, &Ping {}).unwrap();
    frame::write(&mut stream, &Frame::request(1, Kind::Ping, GROUP, body)).await.unwrap();
    stream.flush().await.unwrap();
    let answer = frame::read(&mut stream, bounds()).await.unwrap().unwrap();
    assert_eq!(answer.kind, Ok(Kind::Failure));
    let failure: Failure = message::decode(1, &answer.body).unwrap();
    assert_eq!(failure.code, FailureCode::Refused);
    assert!(!matches!(frame::read(&mut stream, bounds()).await, Ok(Some(_))));

    // As a peer: the handshake fails at the latest when the first bytes are read.
    let mut config = (*tls::join_config().unwrap()).clone();
    config.alpn_protocols = vec![tls::PEER_PROTOCOL.to_vec()];
    if let Ok(mut stream) = connect(Arc::new(config)).await {
        assert!(stream.read_u8().await.is_err());
    }
    assert_eq!(one.service.pings.load(Ordering::SeqCst), 0);
}

#[tokio::test]
async fn a_peer_of_another_control_plane_gets_nothing() {
    let fleet = Fleet::new();
    let other = Fleet::new();
    let one = fleet.listen(1, Limits::default()).await;
    let link = one.link(&other.dialer(2), 1);
    let error = link.call(GROUP, &Ping {}, soon()).await.unwrap_err();
    assert!(matches!(error, CallError::Unreachable(_)) && error.is_unsent(), "{error}");
}

#[tokio::test]
async fn who_answers_must_be_whom_was_dialled() {
    let fleet = Fleet::new();
    let one = fleet.listen(1, Limits::default()).await;
    let dialer = fleet.dialer(2);
    let error = one.link(&dialer, 3).call(GROUP, &Ping {}, soon()).await.unwrap_err();
    assert!(matches!(&error, CallError::Unreachable(reason) if reason.contains("secure")), "{error}");
}

#[tokio::test]
async fn a_refused_peer_is_cut_off_and_notified() {
    let fleet = Fleet::new();
    let one = fleet.listen(1, Limits::default()).await;
    let dialer = fleet.dialer(2);
    let link = one.link(&dialer, 1);
    link.call(GROUP, &Ping {}, soon()).await.unwrap();
    let removed = dialer.removed();
    assert!(removed.borrow().is_empty());

    // The existing connection is closed, and the request that waits on it fails.
    let mut unanswered = link.start(GROUP, &Unanswered, soon()).await.unwrap();
    one.tls.known().update(|_| fleet.without(&[2]));
    let error = unanswered.answer(soon()).await.unwrap_err();
    assert!(matches!(error, CallError::Lost(_)) && !error.is_unsent(), "{error}");

    // New connections are refused.
    let error = link.call(GROUP, &Ping {}, soon()).await.unwrap_err();
    assert!(matches!(error, CallError::Unreachable(_)), "{error}");
    let mut removed = removed;
    timeout(TIMEOUT, removed.wait_for(|by| !by.is_empty())).await.unwrap().unwrap();

    // Other peers are still served.
    one.link(&fleet.dialer(3), 1).call(GROUP, &Ping {}, soon()).await.unwrap();
}

/// A log that ends at `last`. Knows what peer 2 has acknowledged.
struct Remembered {
    last: u64,
    acknowledged: u64,
}

impl Logs for Remembered {
    fn last(&self) -> LogPosition {
        LogPosition { term: 1, index: self.last }
    }

    fn acknowledged(&self) -> BTreeMap<PeerId, LogPosition> {
        [(PeerId(2), LogPosition { term: 1, index: self.acknowledged })].into()
    }
}

fn remember(tls: &Tls, last: u64, acknowledged: u64) -> Arc<Remembered> {
    let logs = Arc::new(Remembered { last, acknowledged });
    let weak: Weak<Remembered> = Arc::downgrade(&logs);
    tls.known().acknowledged().begin(weak);
    logs
}

#[tokio::test]
async fn a_peer_that_lacks_what_it_acknowledged_is_refused_and_notified() {
    let fleet = Fleet::new();
    let one = fleet.listen(1, Limits::default()).await;
    let _knows = remember(&one.tls, 20, 10);
    for (last, refused) in [(10, false), (9, true)] {
        let tls = fleet.tls(2);
        let _has = remember(&tls, last, 0);
        let dialer = Dialer::new(tls, 1, Handle::current(), CancellationToken::new());
        let answer = one.link(&dialer, 1).call(GROUP, &Ping {}, soon()).await;
        assert_eq!(answer.is_err(), refused, "its log ends at {last}: {answer:?}");
        let reason = dialer.forgot().borrow().clone();
        assert_eq!(reason.is_some(), refused);
        assert!(reason.is_none_or(|why| why.contains("has acknowledged entry 10 of term 1")));
    }
}

/// The log of two peers. It grows each time that a peer reads where it ends, and both acknowledge the new entry at
/// once.
#[derive(Default)]
struct Growing(AtomicU64);

impl Logs for Growing {
    fn last(&self) -> LogPosition {
        LogPosition { term: 1, index: self.0.fetch_add(1, Ordering::SeqCst) }
    }

    fn acknowledged(&self) -> BTreeMap<PeerId, LogPosition> {
        let last = LogPosition { term: 1, index: self.0.load(Ordering::SeqCst) };
        [(PeerId(1), last), (PeerId(2), last)].into()
    }
}

#[tokio::test]
async fn what_a_peer_acknowledges_while_it_greets_is_not_held_against_it() {
    let fleet = Fleet::new();
    let one = fleet.listen(1, Limits::default()).await;
    let tls = fleet.tls(2);
    let logs = Arc::new(Growing::default());
    for tls in [&one.tls, &tls] {
        let weak: Weak<Growing> = Arc::downgrade(&logs);
        tls.known().acknowledged().begin(weak);
    }
    let dialer = Dialer::new(tls, 1, Handle::current(), CancellationToken::new());
    one.link(&dialer, 1).call(GROUP, &Ping {}, soon()).await.unwrap();
    assert!(dialer.forgot().borrow().is_none());
}

#[tokio::test]
async fn nobody_speaks_to_a_peer_that_lacks_what_it_acknowledged() {
    let fleet = Fleet::new();
    let two = fleet.listen(2, Limits::default()).await;
    let _has = remember(&two.tls, 9, 0);
    let tls = fleet.tls(1);
    let _knows = remember(&tls, 20, 10);
    let dialer = Dialer::new(tls, 1, Handle::current(), CancellationToken::new());
    let error = two.link(&dialer, 2).call(GROUP, &Ping {}, soon()).await.unwrap_err();
    assert!(error.to_string().contains("has acknowledged"), "{error}");
    assert_eq!(two.service.pings.load(Ordering::SeqCst), 0);
}

#[tokio::test]
async fn who_was_let_in_before_its_log_could_be_judged_has_to_greet_again() {
    let fleet = Fleet::new();
    let one = fleet.listen(1, Limits::default()).await;
    let tls = fleet.tls(2);
    let _has = remember(&tls, 9, 0);
    let link = one.link(&Dialer::new(tls, 1, Handle::current(), CancellationToken::new()), 1);
    link.call(GROUP, &Ping {}, soon()).await.unwrap();
    let mut unanswered = link.start(GROUP, &Unanswered, soon()).await.unwrap();
    let _knows = remember(&one.tls, 20, 10);
    assert!(matches!(unanswered.answer(soon()).await, Err(CallError::Lost(_))));
    let error = link.call(GROUP, &Ping {}, soon()).await.unwrap_err();
    assert!(error.to_string().contains("has acknowledged"), "{error}");
}

/// A removed peer still has its key. It can make certificates for any number, but only with keys that don't belong to a
/// live peer.
#[tokio::test]
async fn a_forged_certificate_opens_nothing() {
    let fleet = Fleet::new();
    let one = fleet.listen(1, Limits::default()).await;
    one.tls.known().update(|_| fleet.without(&[2]));
    let stolen = fleet.key(2);
    for (claimed, says) in
        [(2, "was removed"), (3, "is not the one that is recorded"), (10, "is not known here")]
    {
        for key in [stolen, &certificate::generate_key().unwrap()] {
            let tls = fleet.tls_with(claimed, key);
            let forged = Dialer::new(tls, 1, Handle::current(), CancellationToken::new());
            let error = one.link(&forged, 1).call(GROUP, &Ping {}, soon()).await.unwrap_err();
            assert!(
                matches!(&error, CallError::Unreachable(why) if why.contains(says)),
                "{claimed}: {error}"
            );
        }
    }
    assert_eq!(one.service.pings.load(Ordering::SeqCst), 0);
    one.link(&fleet.dialer(3), 1).call(GROUP, &Ping {}, soon()).await.unwrap();
}

#[tokio::test]
async fn a_peer_that_is_newer_than_the_state_takes_part_in_raft_and_is_given_nothing() {
    let fleet = Fleet::new();
    let one = fleet.listen(1, Limits::default()).await;
    let key = certificate::generate_key().unwrap();
    let newer = Dialer::new(fleet.tls_with(10, &key), 1, Handle::current(), CancellationToken::new());
    let link = one.link(&newer, 1);
    assert!(link.call(GROUP, &Ping {}, soon()).await.is_err());
    timeout(TIMEOUT, one.tls.known().stranger()).await.unwrap();

    let key: Fingerprint = certificate::fingerprint(&key).unwrap();
    one.tls.known().introduce(&[Neighbour { peer: PeerId(10), addr: String::new(), key }]);
    let met = async { while link.call(GROUP, &Ping {}, soon()).await.is_err() {} };
    timeout(TIMEOUT, met).await.unwrap();
    let error = link.call(GROUP, &AskPeers {}, soon()).await.unwrap_err();
    assert!(error.to_string().contains("is not in the state of this peer"), "{error}");
}

#[tokio::test]
async fn garbage_and_oversized_frames_end_only_their_own_connection() {
    let fleet = Fleet::new();
    let one = fleet.listen(1, Limits::default()).await;
    let dialer = fleet.dialer(2);
    let link = one.link(&dialer, 1);
    link.call(GROUP, &Ping {}, soon()).await.unwrap();

    let mut plain = TcpStream::connect(one.addr).await.unwrap();
    plain.write_all(&[b'x'; 4096]).await.unwrap();
    let mut rest = Vec::new();
    // The connection is reset or closed soon.
    let _ = timeout(TIMEOUT, plain.read_to_end(&mut rest)).await.unwrap();

    for garbage in [[0xff; 64], [0; 64]] {
        let mut stream = greeted(&fleet, &one, message::PROTOCOLS).await.unwrap();
        stream.write_all(&garbage).await.unwrap();
        let _ = timeout(TIMEOUT, stream.read_to_end(&mut rest)).await.unwrap();
    }
    link.call(GROUP, &Ping {}, soon()).await.unwrap();
}

/// A connection of peer 9, made by hand.
async fn greeted(
    fleet: &Fleet,
    to: &Listening,
    protocols: (u16, u16),
) -> Result<tokio_rustls::client::TlsStream<TcpStream>, Failure> {
    let tls = fleet.tls(9);
    let tcp = TcpStream::connect(to.addr).await.unwrap();
    let mut stream = TlsConnector::from(tls.client()).connect(tls.name_of(to.tls.peer()), tcp).await.unwrap();
    let hello = Hello { protocols, control_plane: fleet.id, peer: PeerId(9), boot: 1, last: None };
    let body = message::encode(1, &hello).unwrap();
    frame::write(&mut stream, &Frame::request(0, Kind::Hello, GROUP, body)).await.unwrap();
    stream.flush().await.unwrap();
    let answer = frame::read(&mut stream, bounds()).await.unwrap().unwrap();
    match answer.kind {
        Ok(Kind::Hello) => Ok(stream),
        _ => Err(message::decode(1, &answer.body).unwrap()),
    }
}

#[tokio::test]
async fn requests_and_versions_of_the_future_are_refused_in_words() {
    let fleet = Fleet::new();
    let one = fleet.listen(1, Limits::default()).await;
    let failure = greeted(&fleet, &one, (8, 9)).await.unwrap_err();
    assert_eq!(failure.code, FailureCode::Version);
    assert!(failure.message.contains("8 to 9"), "{failure}");

    let mut stream = greeted(&fleet, &one, message::PROTOCOLS).await.unwrap();
    let unknown = Frame { req: 5, kind: Err(999), is_answer: false, group: GROUP, body: vec![] };
    let other_group = Frame::request(6, Kind::Ping, 1, vec![]);
    let other_schema = Frame::request(7, Kind::Ping, GROUP, message::encode(2, &Ping {}).unwrap());
    for frame in [unknown, other_group] {
        frame::write(&mut stream, &frame).await.unwrap();
        stream.flush().await.unwrap();
        let answer = frame::read(&mut stream, bounds()).await.unwrap().unwrap();
        assert_eq!((answer.req, answer.kind), (frame.req, Ok(Kind::Failure)));
    }
    // An unknown schema is refused by the code that decodes the request.
    let bytes = other_schema.body;
    assert!(message::decode::<Ping>(1, &bytes).unwrap_err().to_string().contains("upgrade"));
}

#[tokio::test]
async fn a_peer_that_gives_no_sign_of_life_is_given_up() {
    let fleet = Fleet::new();
    // A peer that greets, then reads without ever answering.
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let addr = listener.local_addr().unwrap().to_string();
    let tls = fleet.tls(1);
    tokio::spawn(async move {
        let (tcp, _) = listener.accept().await.unwrap();
        let mut stream = TlsAcceptor::from(tls.peers()).accept(tcp).await.unwrap();
        let hello = frame::read(&mut stream, bounds()).await.unwrap().unwrap();
        let welcome = Welcome { protocol: 1, peer: PeerId(1), boot: 1, last: None };
        let body = message::encode(1, &welcome).unwrap();
        frame::write(&mut stream, &Frame::answer(hello.req, Kind::Hello, GROUP, body)).await.unwrap();
        stream.flush().await.unwrap();
        while let Ok(Some(_)) = frame::read(&mut stream, bounds()).await {}
    });
    let link = Link::new(fleet.dialer(2), PeerId(1), &addr, Lane::Control);
    let error = link.call(GROUP, &Ping {}, soon()).await.unwrap_err();
    assert!(matches!(&error, CallError::Lost(reason) if reason.contains("sign of life")), "{error}");
}

#[tokio::test]
async fn a_slow_answer_does_not_end_a_connection_that_lives() {
    let fleet = Fleet::new();
    let one = fleet.listen(1, Limits::default()).await;
    let dialer = fleet.dialer(2);
    let link = one.link(&dialer, 1);
    // Longer than a silent connection would be kept.
    let deadline = Instant::now() + Duration::from_millis(2500);
    assert_eq!(link.call(GROUP, &Unanswered, deadline).await.unwrap_err(), CallError::TimedOut);
    link.call(GROUP, &Ping {}, soon()).await.unwrap();
}

#[tokio::test]
async fn connections_that_say_nothing_do_not_keep_peers_out() {
    let fleet = Fleet::new();
    let limits = Limits { strangers_max: 4, ..Limits::default() };
    let one = fleet.listen(1, limits).await;
    let mut silent = Vec::new();
    for _ in 0..20 {
        silent.push(TcpStream::connect(one.addr).await.unwrap());
    }
    one.link(&fleet.dialer(2), 1).call(GROUP, &Ping {}, soon()).await.unwrap();
    // The oldest was closed to make room, long before its time to shake hands was over.
    let read = timeout(Duration::from_secs(2), silent[0].read_u8()).await.unwrap();
    assert!(read.is_err());
}

#[tokio::test]
async fn a_peer_that_comes_back_is_reached_again() {
    let fleet = Fleet::new();
    let dialer = fleet.dialer(2);
    let one = fleet.listen(1, Limits::default()).await;
    let link = one.link(&dialer, 1);
    link.call(GROUP, &Ping {}, soon()).await.unwrap();
    drop(one);
    let gone = async { while link.call(GROUP, &Ping {}, soon()).await.is_ok() {} };
    timeout(TIMEOUT, gone).await.unwrap();
    let again = fleet.listen(1, Limits::default()).await;
    link.set_addr(&again.addr.to_string());
    let back = async { while link.call(GROUP, &Ping {}, soon()).await.is_err() {} };
    timeout(TIMEOUT, back).await.unwrap();
}

fn applicant() -> Applicant {
    Applicant {
        name: "p2".to_string(),
        peer_addr: "127.0.0.1:1".to_string(),
        api_url: "http://127.0.0.1:2".to_string(),
        key: certificate::generate_key().unwrap(),
        feature_level: FEATURE_LEVEL,
    }
}

#[tokio::test]
async fn a_joiner_sends_its_token_only_to_a_peer_that_proves_to_know_it() {
    let one = Fleet::new().listen(1, Limits::default()).await;
    let applicant = applicant();
    let addr = one.addr.to_string();
    let error = join::join(&addr, &JoinToken::of([2; 32]), &applicant).await.unwrap_err();
    assert!(matches!(error, join::Error::Impostor { .. }) && !error.is_passing(), "{error}");
    assert_eq!(one.service.joins.load(Ordering::SeqCst), 0, "the secret was sent to a stranger");

    let right = JoinToken::of(TOKEN);
    let error = join::join(&addr, &right, &applicant).await.unwrap_err();
    assert!(error.to_string().contains("no place for p2") && !error.is_passing(), "{error}");

    drop(one);
    let error = join::join("127.0.0.1:1", &right, &applicant).await.unwrap_err();
    assert!(matches!(error, join::Error::Connect { .. }) && error.is_passing(), "{error}");
}

#[tokio::test]
async fn the_ports_of_peers_and_of_the_api_are_told_apart() {
    // A client that speaks HTTP over TLS to the peer port is refused with an alert that the API's client recognises.
    let one = Fleet::new().listen(1, Limits::default()).await;
    let mut http = (*tls::join_config().unwrap()).clone();
    http.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
    let tcp = TcpStream::connect(one.addr).await.unwrap();
    let name = ServerName::try_from("x.rscaler").unwrap();
    let refused = TlsConnector::from(Arc::new(http)).connect(name, tcp).await.unwrap_err();
    assert!(refused.to_string().contains("NoApplicationProtocol"), "{refused}");

    // A peer that tries to join at an HTTP port is told at once which port is right.
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let addr = listener.local_addr().unwrap().to_string();
    tokio::spawn(async move {
        let (mut tcp, _) = listener.accept().await.unwrap();
        let _ = tcp.read(&mut [0; 4096]).await;
        let _ = tcp.write_all(b"HTTP/1.1 400 Bad Request\r\n\r\n").await;
    });
    let error = join::join(&addr, &JoinToken::of(TOKEN), &applicant()).await.unwrap_err();
    assert!(matches!(error, join::Error::OtherPort { .. }) && !error.is_passing(), "{error}");
}
