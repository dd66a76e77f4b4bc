//! Follows what people do at nodes, so that it can be recorded.

use async_trait::async_trait;
use parking_lot::Mutex;

/// The size of a terminal, in characters.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Size {
    /// The width, in characters.
    pub columns: u32,
    /// The height, in lines.
    pub rows: u32,
}

/// What a channel does at the node.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Program {
    /// The login shell.
    Shell,
    /// A command, which the login shell runs.
    Command(String),
    /// A subsystem, such as `sftp`. Its output is a binary protocol.
    Subsystem(String),
    /// A TCP connection to this host and port, as the node sees them. Its data is not reported.
    Tcp(String, u16),
}

/// A watcher is notified of each channel that somebody uses. It never gets the input, which may contain passwords.
#[async_trait]
pub trait Watcher: Send + Sync {
    /// A program is about to start. `terminal` is the size of its terminal, if it has one.
    ///
    /// # Errors
    /// The program may not start, for this reason.
    async fn begin(
        &self,
        program: &Program,
        terminal: Option<Size>,
    ) -> Result<Box<dyn ProgramWatcher>, String>;

    /// Waits until somebody else wants everything to end, and returns the reason.
    async fn ended(&self) -> String {
        std::future::pending().await
    }
}

/// Receives the events of one program. The calls come in the middle of passing on data, so they must not block.
pub trait ProgramWatcher: Send {
    /// The program has written this to stdout or stderr. Characters may be cut at the ends.
    fn output(&mut self, bytes: &[u8]);
    /// The terminal has another size.
    fn resize(&mut self, size: Size);
    /// The program has ended, or the channel was closed. The exit code is known only if the program ended by itself.
    fn end(self: Box<Self>, exit_code: Option<u32>);
}

pub(crate) struct Unwatched;

#[async_trait]
impl Watcher for Unwatched {
    async fn begin(&self, _: &Program, _: Option<Size>) -> Result<Box<dyn ProgramWatcher>, String> {
        Ok(Box::new(Unwatched))
    }
}

impl ProgramWatcher for Unwatched {
    fn output(&mut self, _: &[u8]) {}
    fn resize(&mut self, _: Size) {}
    fn end(self: Box<Self>, _: Option<u32>) {}
}

/// Notifies a watcher about one channel. When this is dropped, the program counts as ended.
pub(super) struct Follower<'a> {
    watcher: &'a dyn Watcher,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    terminal: Option<Size>,
    program: Option<Box<dyn ProgramWatcher>>,
    is_tcp: bool,
    exit_code: Option<u32>,
}

impl State {
    fn end(&mut self) {
        if let Some(program) = self.program.take() {
            program.end(self.exit_code.take());
        }
    }
}

impl<'a> Follower<'a> {
    pub(super) fn new(watcher: &'a dyn Watcher) -> Follower<'a> {
        Follower { watcher, state: Mutex::default() }
    }

    /// Records that the channel has got a terminal, or that its terminal has a new size.
    pub(super) fn resize(&self, size: Size) {
        let mut state = self.state.lock();
        state.terminal = Some(size);
        if let Some(program) = &mut state.program {
            program.resize(size);
        }
    }

    /// Call this before the program starts. The error says why it may not.
    pub(super) async fn begin(&self, program: &Program) -> Result<(), String> {
        let terminal = {
            let mut state = self.state.lock();
            // A client may try another program if the node has refused the first one.
            state.end();
            state.is_tcp = matches!(program, Program::Tcp(..));
            state.terminal
        };
        let watcher = self.watcher.begin(program, terminal).await?;
        self.state.lock().program = Some(watcher);
        Ok(())
    }

    pub(super) fn output(&self, bytes: &[u8]) {
        let mut state = self.state.lock();
        let has_output = !state.is_tcp;
        if has_output && let Some(program) = &mut state.program {
            program.output(bytes);
        }
    }

    pub(super) fn exited(&self, code: u32) {
        self.state.lock().exit_code = Some(code);
    }
}

impl Drop for Follower<'_> {
    fn drop(&mut self) {
        self.state.get_mut().end();
    }
}
