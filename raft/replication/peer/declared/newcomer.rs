//! What a declared peer does while it has no data. It asks all others, again and again:
//!
//! ```text
//!  one of them has data                                   -> join through that one
//!  all say twice that they have none, and it sorts first  -> create the control plane
//!  otherwise                                              -> wait
//! ```
//!
//! A majority of empty peers is not enough: two peers may have lost their disks while the third is away.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::future::{BoxFuture, join_all};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use tracing::info;

use super::Declaration;
use crate::engine::network::join;
use crate::engine::network::message::{Failure, FailureCode, Joined};
use rscaler_model::secrets::join_token::JoinToken;
use rscaler_util::errors::chain;

const ASK_PAUSE: Duration = Duration::from_millis(300);
const ASK_TIMEOUT: Duration = Duration::from_secs(5);
/// How long to wait after a refusal whose cause only a person can fix. The pause is long, because each refused join may add entries to the
/// log.
const REFUSED_PAUSE: Duration = Duration::from_secs(10);
/// All peers must report that they have no data in this many rounds in a row. One round is not enough, because its answers are not from
/// the same moment. Peer A may answer, and then join through peer B, which loses its disk just before it answers. The next round finds
/// that A has data.
const EMPTY_ROUNDS: u32 = 2;

/// How a newcomer reaches the peer ports of the others.
pub trait Network: Send + Sync {
    /// Succeeds if the process at `addr` proves that it knows the token.
    fn challenge<'a>(&'a self, addr: &'a str, token: &'a JoinToken)
    -> BoxFuture<'a, Result<(), join::Error>>;

    /// Makes one attempt to join, always with the same key.
    fn join<'a>(&'a self, addr: &'a str, token: &'a JoinToken) -> BoxFuture<'a, Result<Joined, join::Error>>;
}

/// Says how a peer becomes a member of its control plane.
#[derive(Debug)]
pub enum Place {
    /// There is no control plane yet, and this peer must create it.
    First,
    /// It was admitted.
    Joined(Joined),
}

/// A declared peer without data.
#[derive(Debug)]
pub struct Newcomer {
    declaration: Arc<Declaration>,
    /// This is true while the peer creates or joins the control plane. During that time it must not answer that it has no data.
    is_taking_place: AtomicBool,
}

/// What is known about the data of another peer.
enum Answer {
    Member,
    Empty,
    /// It is not known. The text gives the reason, for people.
    Unknown(String),
}

impl Newcomer {
    /// Creates a newcomer. It asks other peers only in [`Newcomer::find_place`].
    pub fn new(declaration: Arc<Declaration>) -> Newcomer {
        Newcomer { declaration, is_taking_place: AtomicBool::new(false) }
    }

    /// Answers the challenge of another peer, on the connection that `binding` identifies.
    ///
    /// # Errors
    /// The [`Failure`] to send, unless `token` is the hash of this peer's empty token.
    pub fn prove_empty(&self, token: &[u8; 32], binding: &[u8; 32]) -> Result<[u8; 32], Failure> {
        let empty = self.declaration.empty_token(&self.declaration.own);
        if self.is_taking_place.load(Ordering::SeqCst) {
            return Err(Failure::new(
                FailureCode::Unavailable,
                "it is just creating or joining the control plane",
            ));
        }
        if *token != empty.hash() {
            return Err(Failure::new(FailureCode::Refused, "this peer belongs to no control plane yet"));
        }
        Ok(empty.prove(binding))
    }

    /// Waits without a time limit until this peer has joined the control plane, or knows that it must create it. `status` reports what it
    /// waits for.
    pub async fn find_place(&self, network: &dyn Network, status: &watch::Sender<String>) -> Place {
        let others: Vec<&str> = self.declaration.others().collect();
        let founder = self.declaration.founder();
        let mut empty_rounds = 0;
        loop {
            let answers = join_all(others.iter().map(|addr| self.ask(network, addr))).await;
            let is_all_empty = answers.iter().all(|answer| matches!(answer, Answer::Empty));
            empty_rounds = if is_all_empty { EMPTY_ROUNDS.min(empty_rounds + 1) } else { 0 };
            if empty_rounds == EMPTY_ROUNDS && founder == self.declaration.own {
                self.is_taking_place.store(true, Ordering::SeqCst);
                return Place::First;
            }
            let mut pause = ASK_PAUSE;
            let mut reasons = Vec::new();
            for (addr, answer) in others.iter().zip(answers) {
                match answer {
                    Answer::Empty => {}
                    Answer::Unknown(why) => reasons.push(why),
                    Answer::Member => match self.join_through(network, addr).await {
                        Ok(joined) => return Place::Joined(joined),
                        Err(error) => {
                            pause = if error.is_passing() { pause } else { REFUSED_PAUSE };
                            reasons.push(explain(&error));
                        }
                    },
                }
            }
            if is_all_empty {
                reasons.push(format!("no peer has data, so {founder} creates the control plane"));
            }
            report(
                status,
                format!("this peer has no data, and waits for the others: {}", reasons.join("; ")),
            );
            sleep(pause).await;
        }
    }

    async fn ask(&self, network: &dyn Network, addr: &str) -> Answer {
        let member = self.declaration.member_token();
        let empty = self.declaration.empty_token(addr);
        let asked = async {
            match network.challenge(addr, &member).await {
                Err(error) if is_refusal(&error) => {
                    network.challenge(addr, &empty).await.map(|()| Answer::Empty)
                }
                proved => proved.map(|()| Answer::Member),
            }
        };
        match timeout(ASK_TIMEOUT, asked).await {
            Ok(Ok(answer)) => answer,
            Ok(Err(error)) if is_refusal(&error) => {
                Answer::Unknown(format!("{addr} has another secret, another list of peers, or none"))
            }
            Ok(Err(error)) => Answer::Unknown(explain(&error)),
            Err(_) => Answer::Unknown(format!("{addr} does not answer")),
        }
    }

    async fn join_through(&self, network: &dyn Network, addr: &str) -> Result<Joined, join::Error> {
        self.is_taking_place.store(true, Ordering::SeqCst);
        let joined = network.join(addr, &self.declaration.member_token()).await;
        self.is_taking_place.store(joined.is_ok(), Ordering::SeqCst);
        joined
    }
}

/// Describes an error for the status. A temporary failure is worded so that it does not sound like a refusal.
fn explain(error: &join::Error) -> String {
    match error {
        join::Error::Failed { addr, failure } if error.is_passing() => {
            format!("{addr} is not ready: {failure}")
        }
        other => chain(other),
    }
}

pub(super) fn is_refusal(error: &join::Error) -> bool {
    matches!(error, join::Error::Failed { failure, .. } if failure.code == FailureCode::Refused)
}

/// Sets the status, and logs it if it is new.
fn report(status: &watch::Sender<String>, text: String) {
    if *status.borrow() != text {
        info!("{text}");
        status.send_replace(text);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use futures::FutureExt;
    use futures::future::ready;

    use super::*;

    const SECRET: &str = "the secret";

    fn newcomer(list: &str, own: &str, secret: &str) -> Newcomer {
        let addrs: Vec<String> = list.split(',').map(String::from).collect();
        Newcomer::new(Arc::new(Declaration::new(&addrs, own, secret)))
    }

    /// Peers without data, keyed by the address at which they answer.
    struct Others(BTreeMap<&'static str, Newcomer>);

    impl Network for Others {
        fn challenge<'a>(
            &'a self,
            addr: &'a str,
            token: &'a JoinToken,
        ) -> BoxFuture<'a, Result<(), join::Error>> {
            let proved = self.0.get(addr).map(|other| other.prove_empty(&token.hash(), &[1; 32]));
            let addr = addr.to_string();
            let answer = match proved {
                None => {
                    Err(join::Error::Connect { addr, source: std::io::ErrorKind::ConnectionRefused.into() })
                }
                Some(Err(failure)) => Err(join::Error::Failed { addr, failure }),
                Some(Ok(proof)) if token.is_proved(&[1; 32], &proof) => Ok(()),
                Some(Ok(_)) => Err(join::Error::Impostor { addr }),
            };
            ready(answer).boxed()
        }

        fn join<'a>(&'a self, _: &'a str, _: &'a JoinToken) -> BoxFuture<'a, Result<Joined, join::Error>> {
            panic!("none of these peers has data")
        }
    }

    /// What `own` waits for after ten minutes. `None` if it creates the control plane.
    async fn waits_for(own: &str, others: Vec<(&'static str, Newcomer)>) -> Option<String> {
        let status = watch::Sender::new(String::new());
        let others = Others(others.into_iter().collect());
        let own = newcomer("a,b,c", own, SECRET);
        let found = timeout(Duration::from_secs(600), own.find_place(&others, &status)).await;
        found.is_err().then(|| status.borrow().clone())
    }

    fn empty(own: &'static str) -> (&'static str, Newcomer) {
        (own, newcomer("c,b,a", own, SECRET))
    }

    #[tokio::test(start_paused = true)]
    async fn only_the_peer_that_sorts_first_creates_the_control_plane() {
        assert_eq!(waits_for("a", vec![empty("b"), empty("c")]).await, None);
        let status = waits_for("b", vec![empty("a"), empty("c")]).await.unwrap();
        assert!(status.ends_with("so a creates the control plane"), "{status}");
    }

    #[tokio::test(start_paused = true)]
    async fn it_waits_unless_every_other_peer_proves_that_it_has_no_data() {
        let differs = "c has another secret, another list of peers, or none";
        let joining = newcomer("a,b,c", "c", SECRET);
        joining.is_taking_place.store(true, Ordering::SeqCst);
        let table = [
            ("away", None, "could not connect to c"),
            ("another secret", Some(newcomer("a,b,c", "c", "other")), differs),
            ("another list", Some(newcomer("b,c", "c", SECRET)), differs),
            ("b answers for c", Some(empty("b").1), differs),
            (
                "about to have data",
                Some(joining),
                "c is not ready: it is just creating or joining the control plane",
            ),
        ];
        for (case, third, expected) in table {
            let others = [empty("b")].into_iter().chain(third.map(|third| ("c", third))).collect();
            let status = waits_for("a", others).await;
            assert!(status.as_ref().is_some_and(|status| status.contains(expected)), "{case}: {status:?}");
        }
    }
}
