//! Collects a task's output for the log. Memory is limited, the order is kept, gaps are marked, and the secrets that the task
//! received are masked.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use rscaler_model::{OutputChunk, Stream, Task};
use tokio::sync::Notify;
use tokio::time::{Instant, timeout_at};

use super::data_lines::DataLines;
use rscaler_ssh::mask::{Held, Secrets};

/// How many bytes of the beginning are kept while the log accepts nothing.
const HEAD_BYTES_MAX: usize = 512 << 10;
/// How many bytes of the end of the output are kept while the log accepts nothing.
const TAIL_BYTES_MAX: usize = 512 << 10;
/// Up to this many bytes, an attempt's output is read only as fast as the log accepts it, so that nothing is dropped that the log would
/// keep.
pub(super) const BACKPRESSURE_BYTES: u64 = Task::OUTPUT_BYTES_MAX;
/// What each piece of output costs in addition to its bytes. If a node prints single bytes, each is a piece of its own, which
/// takes about this much memory here, and more as a row of the state.
pub(super) const PIECE_COST: usize = 96;
/// As soon as this many bytes wait, they are sent.
const BATCH_BYTES: usize = 32 << 10;
/// The maximum number of bytes in one report.
const BATCH_BYTES_MAX: usize = 256 << 10;
/// Output waits at most this long after its first byte, so that more can be sent in the same batch.
pub(super) const LINGER: Duration = Duration::from_millis(200);
/// The first output of an attempt waits only this long, because a person may be waiting for it.
pub(super) const FIRST_LINGER: Duration = Duration::from_millis(20);
/// How many bytes an attempt may send at once, and then per second. The log keeps 4 MiB of a task's output. Output that is
/// faster than this for long would be cut there anyway, but only after every peer has written it to disk.
const BURST_BYTES: f64 = 6.0 * 1024.0 * 1024.0;
const RATE_BYTES: f64 = 512.0 * 1024.0;

/// Receives the output of a task. Cheap to clone. Writing never waits, so code that reads a program's output must first wait for
/// [`OutputSink::room`].
#[derive(Clone)]
pub struct OutputSink {
    shared: Arc<Shared>,
}

struct Shared {
    mask: Mutex<Mask>,
    buffer: Mutex<Buffer>,
    /// Signals that output was added or ended.
    changed: Notify,
    /// Signals that a batch was taken.
    taken: Notify,
}

/// Secrets to mask, and the output that is held back because it could be the beginning of one.
#[derive(Default)]
struct Mask {
    secrets: Secrets,
    stdout: Held,
    stderr: Held,
    /// Takes lines for this peer out of stdout.
    data: Option<DataLines>,
}

impl OutputSink {
    pub(super) fn new() -> OutputSink {
        let mask = Mutex::default();
        let buffer = Mutex::default();
        OutputSink { shared: Arc::new(Shared { mask, buffer, changed: Notify::new(), taken: Notify::new() }) }
    }

    /// Masks a secret that the task receives, from now on; see [`rscaler_ssh::mask`]. Call this before the task can print it.
    pub fn hide(&self, secret: &[u8]) {
        self.shared.mask.lock().secrets.add(secret);
    }

    /// Adds output. The last few bytes are held back while they could be the beginning of a secret.
    pub fn write(&self, stream: Stream, bytes: &[u8]) {
        let mut mask = self.shared.mask.lock();
        let Mask { secrets, stdout, stderr, data } = &mut *mask;
        let cleaned = match (stream, data) {
            (Stream::Stdout, Some(data)) => secrets.clean(stdout, &data.take(bytes)),
            (Stream::Stdout, None) => secrets.clean(stdout, bytes),
            (Stream::Stderr, _) => secrets.clean(stderr, bytes),
            (Stream::Note | Stream::Results, _) => secrets.clean_alone(bytes),
            // Terminal recordings are not masked. They show what the user saw, and that user knows the secrets of this host anyway.
            (Stream::Recording, _) => bytes.to_vec(),
        };
        self.put(|buffer| buffer.put(stream, &cleaned));
    }

    /// Waits until more output can be written without dropping any. Beyond [`BACKPRESSURE_BYTES`] it does not wait. Cancel safe.
    pub(super) async fn room(&self) {
        loop {
            let taken = self.shared.taken.notified();
            if !self.shared.buffer.lock().is_filling_up() {
                return;
            }
            taken.await;
        }
    }

    /// Marks a gap of this many lost bytes.
    pub fn gap(&self, bytes: u64) {
        self.end();
        self.put(|buffer| buffer.put_gap(bytes));
    }

    /// Adds a remark by rscaler itself.
    pub fn note(&self, text: &str) {
        self.write(Stream::Note, text.as_bytes());
    }

    /// From now on, lines of stdout that begin with `prefix` are removed from the output and kept as data for the executor.
    pub(super) fn expect_data(&self, prefix: &'static str) {
        self.shared.mask.lock().data = Some(DataLines::new(prefix));
    }

    /// The lines with data, without their prefix. Call this when the program has ended.
    pub(super) fn data(&self) -> Vec<u8> {
        let Some(mut lines) = self.shared.mask.lock().data.take() else { return Vec::new() };
        let rest = lines.end();
        self.write(Stream::Stdout, &rest);
        lines.found
    }

    /// Adds a result as data; `api::types::Stream` describes its fields.
    pub fn result(&self, mut result: serde_json::Value) {
        // Mask secrets before serializing, because JSON escaping would change a secret that contains quotes.
        self.clean(&mut result);
        self.write(Stream::Results, format!("{result}\n").as_bytes());
    }

    fn clean(&self, value: &mut serde_json::Value) {
        match value {
            serde_json::Value::String(text) => *text = self.cleaned(text),
            serde_json::Value::Array(values) => values.iter_mut().for_each(|value| self.clean(value)),
            serde_json::Value::Object(fields) => fields.values_mut().for_each(|value| self.clean(value)),
            _ => {}
        }
    }

    /// Releases the output that was held back, because no more follows or some is missing.
    pub(super) fn end(&self) {
        let mut mask = self.shared.mask.lock();
        let stdout = mask.stdout.end();
        let stderr = mask.stderr.end();
        self.put(|buffer| {
            buffer.put(Stream::Stdout, &stdout);
            buffer.put(Stream::Stderr, &stderr);
        });
    }

    /// A whole standard output as it would be stored: without secrets, and without lines of data.
    pub(super) fn cleaned_stdout(&self, printed: &[u8]) -> Vec<u8> {
        let mut mask = self.shared.mask.lock();
        let stripped = mask.data.as_ref().map(|data| data.strip(printed));
        mask.secrets.clean_alone(stripped.as_deref().unwrap_or(printed))
    }

    /// Masks the secrets in a text about the task.
    pub(super) fn cleaned(&self, text: &str) -> String {
        self.shared.mask.lock().secrets.clean_text(text)
    }

    fn put(&self, change: impl FnOnce(&mut Buffer)) {
        change(&mut self.shared.buffer.lock());
        self.shared.changed.notify_one();
    }

    /// Waits until a batch should be sent: enough bytes wait, or the first has waited for `linger`. Cancel safe.
    pub(super) async fn ready(&self, linger: Duration) {
        while self.shared.buffer.lock().is_empty() {
            self.shared.changed.notified().await;
        }
        let until = Instant::now() + linger;
        while self.shared.buffer.lock().bytes < BATCH_BYTES {
            if timeout_at(until, self.shared.changed.notified()).await.is_err() {
                return;
            }
        }
    }

    /// The next batch, oldest output first. `None` if nothing waits.
    pub(super) fn take(&self) -> Option<Batch> {
        let batch = self.shared.buffer.lock().take(BATCH_BYTES_MAX);
        self.shared.taken.notify_waiters();
        batch
    }
}

/// The output in one report.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Batch {
    pub(super) chunks: Vec<(Stream, Vec<u8>)>,
    /// How many bytes are missing before the chunks.
    pub(super) missed_bytes: u64,
}

impl Batch {
    /// The bytes of all chunks plus [`PIECE_COST`] for each.
    pub(super) fn cost(&self) -> usize {
        self.chunks.iter().map(|(_, bytes)| bytes.len() + PIECE_COST).sum()
    }
}

enum Piece {
    Data(Stream, Vec<u8>),
    Gap(u64),
}

impl Piece {
    fn cost(&self) -> usize {
        match self {
            Piece::Data(_, bytes) => bytes.len() + PIECE_COST,
            Piece::Gap(_) => PIECE_COST,
        }
    }
}

/// Output that waits to be sent: the beginning, a gap if too much came, then the end.
#[derive(Default)]
struct Buffer {
    head: VecDeque<Piece>,
    tail: VecDeque<Piece>,
    /// The size of the head. Like the next two fields, it includes [`PIECE_COST`] for each piece.
    head_bytes: usize,
    tail_bytes: usize,
    /// Bytes dropped between head and tail.
    dropped: u64,
    bytes: usize,
    /// All bytes that were ever put.
    total: u64,
}

impl Buffer {
    fn is_empty(&self) -> bool {
        self.head.is_empty() && self.tail.is_empty() && self.dropped == 0
    }

    fn is_filling_up(&self) -> bool {
        self.total < BACKPRESSURE_BYTES && self.bytes >= BATCH_BYTES_MAX
    }

    fn put(&mut self, stream: Stream, bytes: &[u8]) {
        self.total += bytes.len() as u64;
        for part in bytes.chunks(OutputChunk::BYTES_MAX) {
            if self.has_room(part.len()) {
                self.head_bytes += append(&mut self.head, stream, part);
            } else {
                self.tail_bytes += append(&mut self.tail, stream, part);
            }
        }
        self.bound();
    }

    fn put_gap(&mut self, bytes: u64) {
        let at_head = self.has_room(0);
        let end = if at_head { &mut self.head } else { &mut self.tail };
        match end.back_mut() {
            Some(Piece::Gap(before)) => *before += bytes,
            _ => {
                end.push_back(Piece::Gap(bytes));
                *if at_head { &mut self.head_bytes } else { &mut self.tail_bytes } += PIECE_COST;
            }
        }
        self.bound();
    }

    /// Whether the next piece still belongs to the head.
    fn has_room(&self, bytes: usize) -> bool {
        self.tail.is_empty() && self.dropped == 0 && self.head_bytes + bytes + PIECE_COST <= HEAD_BYTES_MAX
    }

    /// Drops the oldest pieces of the tail while it is too large.
    fn bound(&mut self) {
        while self.tail_bytes > TAIL_BYTES_MAX {
            let Some(piece) = self.tail.pop_front() else { break };
            self.tail_bytes -= piece.cost();
            self.dropped += match piece {
                Piece::Data(_, bytes) => bytes.len() as u64,
                Piece::Gap(bytes) => bytes,
            };
        }
        self.bytes = self.head_bytes + self.tail_bytes;
    }

    fn take(&mut self, bytes_max: usize) -> Option<Batch> {
        let mut batch = Batch { chunks: Vec::new(), missed_bytes: 0 };
        let mut bytes = 0;
        loop {
            if self.head.is_empty() {
                if self.tail.is_empty() && self.dropped == 0 {
                    break;
                }
                self.head = std::mem::take(&mut self.tail);
                self.head_bytes = std::mem::take(&mut self.tail_bytes);
                if self.dropped > 0 {
                    self.head.push_front(Piece::Gap(std::mem::take(&mut self.dropped)));
                    self.head_bytes += PIECE_COST;
                }
            }
            match self.head.pop_front() {
                // A gap can only begin a batch, because `missed_bytes` are missing before its chunks.
                Some(Piece::Gap(missed)) if batch.chunks.is_empty() => {
                    self.head_bytes -= PIECE_COST;
                    batch.missed_bytes += missed;
                }
                Some(Piece::Data(stream, data))
                    if bytes + data.len() + PIECE_COST <= bytes_max || bytes == 0 =>
                {
                    if batch.missed_bytes > 0 && batch.chunks.is_empty() {
                        let note = format!("[{} bytes of output are missing here]", batch.missed_bytes);
                        batch.chunks.push((Stream::Note, note.into_bytes()));
                    }
                    bytes += data.len() + PIECE_COST;
                    self.head_bytes -= data.len() + PIECE_COST;
                    batch.chunks.push((stream, data));
                }
                Some(other) => {
                    self.head.push_front(other);
                    break;
                }
                None => break,
            }
        }
        self.bytes = self.head_bytes + self.tail_bytes;
        (batch.missed_bytes > 0 || !batch.chunks.is_empty()).then_some(batch)
    }
}

/// Appends to the last piece if it belongs to the same stream and has room. Returns by how much the cost of the pieces grew.
fn append(pieces: &mut VecDeque<Piece>, stream: Stream, part: &[u8]) -> usize {
    match pieces.back_mut() {
        Some(Piece::Data(last, bytes))
            if *last == stream
                && stream != Stream::Note
                && bytes.len() + part.len() <= OutputChunk::BYTES_MAX =>
        {
            bytes.extend_from_slice(part);
            part.len()
        }
        _ => {
            pieces.push_back(Piece::Data(stream, part.to_vec()));
            part.len() + PIECE_COST
        }
    }
}

/// How many bytes an attempt may still send.
pub(super) struct Allowance {
    left: f64,
    at: Instant,
}

impl Allowance {
    pub(super) fn new(now: Instant) -> Allowance {
        Allowance { left: BURST_BYTES, at: now }
    }

    /// Subtracts `bytes` and returns when the next batch may be sent.
    pub(super) fn spend(&mut self, bytes: usize, now: Instant) -> Instant {
        let passed = now.saturating_duration_since(self.at).as_secs_f64();
        self.left = (self.left + passed * RATE_BYTES).min(BURST_BYTES) - bytes as f64;
        self.at = now;
        if self.left >= 0.0 { now } else { now + Duration::from_secs_f64(-self.left / RATE_BYTES) }
    }
}

/// For `rscaler::fuzz`: adds output and takes batches in any order. Each step has two bytes: what to do, and how much.
#[cfg(any(test, feature = "fuzz"))]
pub fn fuzz_output(data: &[u8]) {
    let output = OutputSink::new();
    let mut printed = 0;
    let mut sent = 0;
    let mut collect = |batch: Batch| {
        sent += batch.missed_bytes;
        for (stream, bytes) in batch.chunks {
            assert!(bytes.len() <= OutputChunk::BYTES_MAX);
            sent += if stream == Stream::Note { 0 } else { bytes.len() as u64 };
        }
    };
    let mut rest = data;
    while let Some((&[what, length], after)) = rest.split_first_chunk() {
        // Up to 64 KiB in each step.
        let bytes = vec![length; usize::from(length) * usize::from(length)];
        match what % 5 {
            0 => output.take().into_iter().for_each(&mut collect),
            1 => output.gap(bytes.len() as u64),
            2 => output.note("a remark"),
            3 => output.write(Stream::Stdout, &bytes),
            _ => output.write(Stream::Stderr, &bytes),
        }
        printed += if matches!(what % 5, 1 | 3 | 4) { bytes.len() as u64 } else { 0 };
        assert!(output.shared.buffer.lock().bytes <= HEAD_BYTES_MAX + TAIL_BYTES_MAX + PIECE_COST);
        rest = after;
    }
    while let Some(batch) = output.take() {
        collect(batch);
    }
    // A dropped remark counts as missing bytes, so `sent` can be larger.
    assert!(sent >= printed);
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn drain(buffer: &mut Buffer, bytes_max: usize) -> Vec<Batch> {
        std::iter::from_fn(|| buffer.take(bytes_max)).collect()
    }

    #[test]
    fn neighbours_of_one_stream_are_one_chunk() {
        let mut buffer = Buffer::default();
        buffer.put(Stream::Stdout, b"a");
        buffer.put(Stream::Stdout, b"b");
        buffer.put(Stream::Stderr, b"c");
        let batch = Batch {
            chunks: vec![(Stream::Stdout, b"ab".to_vec()), (Stream::Stderr, b"c".to_vec())],
            missed_bytes: 0,
        };
        assert_eq!(drain(&mut buffer, 1000), [batch]);
        assert!(buffer.is_empty());
    }

    #[test]
    fn when_the_log_takes_nothing_the_middle_is_dropped_and_marked() {
        let mut buffer = Buffer::default();
        for i in 0..64u8 {
            buffer.put(Stream::Stdout, &vec![i; OutputChunk::BYTES_MAX]);
        }
        let batches = drain(&mut buffer, BATCH_BYTES_MAX);
        let missed: Vec<u64> = batches.iter().map(|b| b.missed_bytes).filter(|m| *m > 0).collect();
        assert_eq!(missed, [34 * OutputChunk::BYTES_MAX as u64]);
        let after = batches.iter().find(|b| b.missed_bytes > 0).map(|b| b.chunks[0].clone());
        assert_eq!(after, Some((Stream::Note, b"[1114112 bytes of output are missing here]".to_vec())));
        let kept: Vec<u8> = batches
            .iter()
            .flat_map(|b| b.chunks.iter().filter(|(s, _)| *s == Stream::Stdout).map(|(_, c)| c[0]))
            .collect();
        assert_eq!(kept, (0..15).chain(49..64).collect::<Vec<u8>>());
    }

    #[test]
    fn a_byte_here_and_a_byte_there_take_no_more_than_a_flood() {
        let mut buffer = Buffer::default();
        for _ in 0..100_000 {
            buffer.put(Stream::Stdout, b"a");
            buffer.put(Stream::Stderr, b"b");
            buffer.put_gap(1);
        }
        let pieces = buffer.head.len() + buffer.tail.len();
        assert!(pieces <= (HEAD_BYTES_MAX + TAIL_BYTES_MAX) / PIECE_COST + 1, "{pieces}");
        let batch = buffer.take(BATCH_BYTES_MAX).unwrap();
        assert!(batch.chunks.len() <= BATCH_BYTES_MAX / PIECE_COST, "{}", batch.chunks.len());
        assert!(batch.cost() >= batch.chunks.len() * PIECE_COST, "and it counts against the rate");
    }

    #[test]
    fn a_flood_is_slowed_to_the_rate_and_a_trickle_is_not() {
        let start = Instant::now();
        let mut allowance = Allowance::new(start);
        let burst = BURST_BYTES as usize;
        assert_eq!(allowance.spend(burst, start), start);
        assert_eq!(allowance.spend(RATE_BYTES as usize, start), start + Duration::from_secs(1));
        let later = start + Duration::from_secs(60);
        assert_eq!(allowance.spend(1000, later), later);
    }

    proptest! {
        // A case has some megabytes.
        #![proptest_config(ProptestConfig::with_cases(32))]
        #[test]
        #[ignore = "slow"]
        fn what_is_not_dropped_comes_out_in_order_and_the_rest_is_counted(
            steps in prop::collection::vec((0u8..4, 1usize..200_000), 1..60),
        ) {
            let mut buffer = Buffer::default();
            let mut printed = 0u64;
            let mut sent = Vec::new();
            let mut missed = 0u64;
            let mut marks = Vec::new();
            let mut collect = |batch: Batch| {
                missed += batch.missed_bytes;
                if batch.missed_bytes > 0 { marks.push(sent.len()); }
                for (stream, bytes) in batch.chunks {
                    assert!(bytes.len() <= OutputChunk::BYTES_MAX);
                    if stream != Stream::Note { sent.extend(bytes); }
                }
            };
            for (step, size) in steps {
                match step {
                    0 => if let Some(batch) = buffer.take(BATCH_BYTES_MAX) { collect(batch); },
                    1 => { buffer.put_gap(size as u64); printed += size as u64; }
                    _ => {
                        let bytes: Vec<u8> = (0..size).map(|i| ((printed + i as u64) % 251) as u8).collect();
                        let stream = if step == 2 { Stream::Stdout } else { Stream::Stderr };
                        buffer.put(stream, &bytes);
                        printed += size as u64;
                    }
                }
                prop_assert!(buffer.bytes <= HEAD_BYTES_MAX + TAIL_BYTES_MAX);
            }
            for batch in drain(&mut buffer, BATCH_BYTES_MAX) { collect(batch); }
            prop_assert_eq!(sent.len() as u64 + missed, printed);
            // Bytes are consecutive, except at a mark.
            for window in sent.windows(2).enumerate() {
                let (at, pair) = window;
                let follows = pair[1] == ((u16::from(pair[0]) + 1) % 251) as u8;
                prop_assert!(follows || marks.contains(&(at + 1)), "at {}", at);
            }
        }
    }
}
