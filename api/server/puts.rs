//! Writes small files in batches. All writes that arrive while one batch is being committed go into the next one. The
//! more writes there are, the less each of them costs; a single write is not delayed.

use std::collections::VecDeque;
use std::sync::Arc;

use parking_lot::Mutex;
use rscaler_command::{Command, FilePut, Rejection, Reply, Stored};
use rscaler_handle::{EngineError, Handle, SubmitError};
use rscaler_model::Origin;
use tokio::sync::oneshot;

/// Larger contents are written on their own, so that small ones do not have to wait for them.
pub(crate) const SMALL_BYTES_MAX: usize = 32 << 10;
/// No more writes are added to a batch that has reached this size.
const BATCH_BYTES: usize = 512 << 10;

/// The writes that wait on this peer. There are at most as many as requests, whose number is limited.
#[derive(Default)]
pub(crate) struct Puts {
    queue: Mutex<Queue>,
}

#[derive(Default)]
struct Queue {
    waiting: VecDeque<QueuedPuts>,
    /// Whether a batch is being committed. The task that commits it then continues with the next one.
    under_way: bool,
}

/// One result per put, in the same order.
type Outcomes = Result<Vec<Result<Stored, Rejection>>, SubmitError>;

struct QueuedPuts {
    origin: Origin,
    puts: Vec<FilePut>,
    answer: oneshot::Sender<Outcomes>,
}

impl Puts {
    /// Writes several contents, at most [`FilePut::PUTS_MAX`], together with others that are waiting.
    pub(crate) async fn put_all(
        self: &Arc<Self>,
        handle: &Handle,
        origin: Origin,
        puts: Vec<FilePut>,
    ) -> Outcomes {
        let (answer, answered) = oneshot::channel();
        let begin = {
            let mut queue = self.queue.lock();
            queue.waiting.push_back(QueuedPuts { origin, puts, answer });
            !std::mem::replace(&mut queue.under_way, true)
        };
        if begin {
            // Commit in a separate task, because other requests also wait for the batch and this request may be dropped at any time.
            tokio::spawn(commit(Arc::clone(self), handle.clone()));
        }
        let lost = EngineError::Unknown("this peer is stopping".to_string());
        answered.await.unwrap_or(Err(lost.into()))
    }

    /// Writes one content, together with others that are waiting.
    pub(crate) async fn put(
        self: &Arc<Self>,
        handle: &Handle,
        origin: Origin,
        put: FilePut,
    ) -> Result<Stored, SubmitError> {
        match self.put_all(handle, origin, vec![put]).await?.pop() {
            Some(stored) => Ok(stored?),
            None => Err(EngineError::Unknown("the write had no outcome".to_string()).into()),
        }
    }

    /// Takes the next batch from the queue. All its writes have the same origin. Empty if no write is waiting.
    fn take(&self) -> Vec<QueuedPuts> {
        let mut queue = self.queue.lock();
        let mut batch: Vec<QueuedPuts> = Vec::new();
        let mut puts = 0;
        let mut bytes = 0;
        while let Some(next) = queue.waiting.front() {
            let fits = bytes < BATCH_BYTES && puts + next.puts.len() <= FilePut::PUTS_MAX;
            if batch.first().is_some_and(|first| first.origin != next.origin || !fits) {
                break;
            }
            puts += next.puts.len();
            bytes += next.puts.iter().map(|put| put.file.content.len()).sum::<usize>();
            batch.extend(queue.waiting.pop_front());
        }
        queue.under_way = !batch.is_empty();
        batch
    }
}

/// The holder of this guard commits. If it is dropped (panic, shutdown), the next write starts a new commit.
struct CommitGuard(Option<Arc<Puts>>);

impl Drop for CommitGuard {
    fn drop(&mut self) {
        let Some(puts) = self.0.take() else { return };
        let mut queue = puts.queue.lock();
        queue.under_way = false;
        // Dropping their channels tells these requests that the outcome is unknown.
        queue.waiting.clear();
    }
}

/// Commits batches until the queue is empty.
async fn commit(puts: Arc<Puts>, handle: Handle) {
    let mut guard = CommitGuard(Some(Arc::clone(&puts)));
    loop {
        let batch = puts.take();
        let Some(first) = batch.first() else {
            guard.0 = None;
            return;
        };
        let origin = first.origin.clone();
        let mut contents = Vec::new();
        let mut answers = Vec::new();
        for QueuedPuts { puts, answer, .. } in batch {
            answers.push((puts.len(), answer));
            contents.extend(puts);
        }
        match handle.submit(origin, Command::PutFiles(contents)).await {
            Ok(Reply::Files(stored)) => {
                let mut stored = stored.into_iter();
                for (count, answer) in answers {
                    let _ = answer.send(Ok(stored.by_ref().take(count).collect()));
                }
            }
            Ok(other) => tracing::error!(?other, "an unexpected reply to contents of files"),
            Err(error) => {
                for (_, answer) in answers {
                    let _ = answer.send(Err(error.clone()));
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rscaler_command::{Effect, Expect, RejectionKind};
    use rscaler_handle::in_memory::InMemoryEngine;
    use rscaler_model::{Actor, File, Name};

    use super::*;

    fn put(name: &str, content: &str, expect: Expect) -> FilePut {
        FilePut { name: Name::new(name).unwrap(), file: File { content: content.as_bytes().into() }, expect }
    }

    #[tokio::test]
    async fn writes_that_come_together_are_judged_alone() {
        let handle = InMemoryEngine::start().await;
        let puts = Arc::new(Puts::default());
        let writes = (0..50).map(|number| {
            let puts = Arc::clone(&puts);
            let handle = handle.clone();
            async move {
                // Two writes to each file, which must not exist yet: the second one is refused.
                let write = put(&format!("file-{}", number / 2), "x", Expect::Absent);
                puts.put(&handle, Actor::System.into(), write).await
            }
        });
        let stored = futures::future::join_all(writes).await;
        let created = stored.iter().filter(|s| matches!(s, Ok(s) if s.effect == Effect::Created)).count();
        let refused = stored
            .iter()
            .filter(|s| matches!(s, Err(SubmitError::Rejected(r)) if r.kind == RejectionKind::Conflict))
            .count();
        assert_eq!((created, refused), (25, 25));
        // There are fewer log entries than writes, because the writes that came during the first commit were batched.
        assert!(handle.applied() < 25, "{}", handle.applied());
    }

    #[tokio::test]
    async fn batches_are_of_one_actor_and_bounded() {
        let puts = Arc::new(Puts::default());
        let handle = InMemoryEngine::start().await;
        puts.queue.lock().under_way = true;
        let many = |actor: Actor, count: usize| {
            let puts = Arc::clone(&puts);
            let handle = handle.clone();
            let contents = (0..count).map(|n| put(&format!("f{n}"), "x", Expect::Any)).collect();
            tokio::spawn(async move { puts.put_all(&handle, actor.into(), contents).await })
        };
        let other = Actor::Token(Name::new("other").unwrap());
        let waits = [
            many(Actor::System, 1),
            many(Actor::System, FilePut::PUTS_MAX - 1),
            many(Actor::System, 1),
            many(other, 1),
        ];
        while puts.queue.lock().waiting.len() < waits.len() {
            tokio::task::yield_now().await;
        }
        let sizes: Vec<usize> = (0..4).map(|_| puts.take().iter().map(|w| w.puts.len()).sum()).collect();
        assert_eq!(sizes, [FilePut::PUTS_MAX, 1, 1, 0]);
        assert!(!puts.queue.lock().under_way);
        for wait in waits {
            // The batches were taken and dropped, so the outcome is unknown.
            assert!(matches!(wait.await.unwrap(), Err(SubmitError::Engine(EngineError::Unknown(_)))));
        }
    }
}
