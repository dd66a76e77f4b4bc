//! Reads what a job prints.

use std::fs::Permissions;
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use rscaler_model::Stream;
use rustix::fs::{CWD, Mode, mkfifoat};
use tokio::io::AsyncReadExt;
use tokio::net::unix::pipe::{OpenOptions, Receiver};
use tokio_util::sync::CancellationToken;

use crate::OutputSink;

/// How many bytes of a pipe are read at once.
const READ_BYTES: usize = 16 << 10;
/// How many times in a row the pipes are read before their output is passed on.
const READS_MAX: usize = 8;

/// The named pipes for the stdout and the stderr of a job.
pub(super) struct Pipes {
    stdout: Pipe,
    stderr: Pipe,
}

struct Pipe {
    path: PathBuf,
    stream: Stream,
    receiver: Receiver,
    /// What was read, and is not yet passed on.
    text: Vec<u8>,
    /// Whether the output that was passed on ends within a line.
    is_mid_line: bool,
}

impl Pipes {
    pub(super) fn new(directory: &Path, job: &str) -> io::Result<Pipes> {
        Ok(Pipes {
            stdout: job_pipe(directory, job, Stream::Stdout)?,
            stderr: job_pipe(directory, job, Stream::Stderr)?,
        })
    }

    pub(super) fn paths(&self) -> [&Path; 2] {
        [&self.stdout.path, &self.stderr.path]
    }

    /// Passes on the output until the job is `over`.
    pub(super) async fn forward(mut self, output: OutputSink, over: CancellationToken) {
        loop {
            let is_open = tokio::select! {
                biased;
                is_open = self.stdout.read() => is_open,
                is_open = self.stderr.read() => is_open,
                () = over.cancelled() => false,
            };
            let has_read_more = self.read_rest();
            self.pass_on(&output);
            if !is_open && !has_read_more {
                return;
            }
            // The wait ends when the job is over, because the output that is then left in the pipes always fits.
            over.run_until_cancelled(output.room()).await;
            // Yield to the runtime, because another job of the script could write to the pipes forever.
            tokio::task::coop::consume_budget().await;
        }
    }

    /// Reads until both pipes are empty. Returns whether they had anything.
    fn read_rest(&mut self) -> bool {
        let mut reads = 0;
        while reads < READS_MAX && self.stdout.try_read() + self.stderr.try_read() > 0 {
            reads += 1;
        }
        reads > 0
    }

    /// Passes the buffered output on, in an order in which neither stream interrupts a line of the other. Fabric prints a line in
    /// pieces, and two pipes don't show which piece came first.
    fn pass_on(&mut self, output: &OutputSink) {
        let Pipes { stdout, stderr } = self;
        let (first, second) = if stderr.is_mid_line { (stderr, stdout) } else { (stdout, stderr) };
        let whole_lines = first.text.iter().rposition(|byte| *byte == b'\n').map_or(0, |end| end + 1);
        first.pass_on(whole_lines, output);
        second.pass_on(second.text.len(), output);
        first.pass_on(first.text.len(), output);
    }
}

fn job_pipe(directory: &Path, job: &str, stream: Stream) -> io::Result<Pipe> {
    Pipe::new(directory.join(format!("{job}.{stream:?}")), stream)
}

impl Pipe {
    fn new(path: PathBuf, stream: Stream) -> io::Result<Pipe> {
        mkfifoat(CWD, &path, Mode::from_raw_mode(0o622))?;
        std::fs::set_permissions(&path, Permissions::from_mode(0o622))?;
        // Open the pipe for writing too, because a pipe without a writer reports end of file.
        let receiver = OpenOptions::new().read_write(true).open_receiver(&path)?;
        Ok(Pipe { path, stream, receiver, text: Vec::with_capacity(READ_BYTES), is_mid_line: false })
    }

    /// Waits for output. Returns whether more can follow. Cancel safe.
    async fn read(&mut self) -> bool {
        matches!(self.receiver.read_buf(&mut self.text).await, Ok(1..))
    }

    /// Returns how many bytes the pipe had. The runtime may not have noticed them yet, so this asks the pipe itself.
    fn try_read(&mut self) -> usize {
        let mut buffer = [0; READ_BYTES];
        let count = rustix::io::read(&self.receiver, &mut buffer[..]).unwrap_or(0);
        self.text.extend_from_slice(&buffer[..count]);
        count
    }

    fn pass_on(&mut self, count: usize, output: &OutputSink) {
        let Some(last) = self.text[..count].last() else { return };
        self.is_mid_line = *last != b'\n';
        output.write(self.stream, self.text.drain(..count).as_slice());
    }
}

impl Drop for Pipe {
    fn drop(&mut self) {
        let _ = std::fs::remove_file(&self.path);
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::time::Duration;

    use super::*;

    /// The output of a job that prints `earlier`, and all of `later` before its pipes are read again. 1 is stdout.
    async fn output_of(earlier: (usize, &str), later: &[(usize, &str)]) -> String {
        let directory = tempfile::tempdir().unwrap();
        let pipes = Pipes::new(directory.path(), "job").unwrap();
        let paths = pipes.paths().map(Path::to_path_buf);
        let print = |(number, text): &(usize, &str)| std::fs::write(&paths[number - 1], text).unwrap();
        let output = OutputSink::new();
        let over = CancellationToken::new();
        let reader = tokio::spawn(pipes.forward(output.clone(), over.clone()));
        print(&earlier);
        output.ready(Duration::ZERO).await;
        later.iter().for_each(print);
        over.cancel();
        reader.await.unwrap();
        let chunks = std::iter::from_fn(|| output.take()).flat_map(|batch| batch.chunks);
        String::from_utf8(chunks.flat_map(|(_, bytes)| bytes).collect()).unwrap()
    }

    #[tokio::test]
    async fn no_stream_interrupts_a_line_of_the_other() {
        assert_eq!(output_of((1, "out: "), &[(1, "a\n"), (2, "Fatal\n")]).await, "out: a\nFatal\n");
        assert_eq!(output_of((2, "Warning"), &[(2, "\n"), (1, "a\n")]).await, "Warning\na\n");
        assert_eq!(output_of((1, "a\n"), &[(2, "Warning\n"), (1, "out: ")]).await, "a\nWarning\nout: ");
    }
}
