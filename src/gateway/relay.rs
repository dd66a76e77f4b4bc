//! Relays one channel between a client of the gateway and the node.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use russh::client::Msg;
use russh::{ChannelMsg, ChannelWriteHalf};
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};

use super::channels::Channels;
use super::life::Life;
use super::node::NodeChannel;
use super::server::{Channel, Gone, Requests};
use super::watcher::{Follower, Program, Size};
use rscaler_ssh::{ChannelReader, ChannelTarget, signal_text};

const STDERR: Option<u32> = Some(1);
/// How long a program may still run after its client has stopped to read the output. This is enough for one that was about to end,
/// and then its exit status is passed on.
const UNREAD_TIMEOUT: Duration = Duration::from_millis(100);
/// How long a program may still run after its output has ended and the client has closed the channel. OpenSSH's client does that
/// at once, and then waits for the exit status.
const EXIT_TIMEOUT: Duration = Duration::from_secs(10);
/// How long the client may take to receive the last messages.
const END_TIMEOUT: Duration = Duration::from_secs(1);

/// Why a relay ended.
enum End {
    /// The node closed the channel.
    Node,
    /// The connection to the node was lost.
    Lost,
    /// The client closed the channel, or its connection.
    Client,
    /// The client does not read the output any more.
    Unread,
    /// The gateway is being closed.
    Gateway,
    /// The program may not start, for this reason.
    Refused(String),
}

/// Why the input can't be passed on.
enum Broken {
    Lost,
    Refused(String),
}

impl From<russh::Error> for Broken {
    fn from(_: russh::Error) -> Broken {
        Broken::Lost
    }
}

/// One channel of a client.
struct Relay<'a> {
    client: &'a Channel,
    follower: Follower<'a>,
    life: &'a Life,
    output_has_ended: AtomicBool,
}

/// Passes on everything between `client` and `node`, which leads to `target`, until one of them closes the channel or the life of
/// all channels ends.
pub(super) async fn relay(
    client: Channel,
    requests: Requests,
    mut node: NodeChannel,
    target: &ChannelTarget,
    all: &Channels,
) {
    let relay = Relay {
        client: &client,
        follower: Follower::new(&*all.watcher),
        life: &all.life,
        output_has_ended: AtomicBool::new(false),
    };
    let begun = async {
        match target {
            ChannelTarget::Tcp(host, port) => relay.follower.begin(&Program::Tcp(host.clone(), *port)).await,
            ChannelTarget::Session => Ok(()),
        }
    };
    let refused = begun.await.err();
    let end = match refused {
        Some(why) => End::Refused(why),
        None => tokio::select! {
        biased;
        () = all.life.ended() => End::Gateway,
        () = relay.client_has_left() => End::Client,
        () = stays_unread(&client) => End::Unread,
        end = relay.pass_output(&mut node.output) => end.unwrap_or(End::Client),
        end = relay.pass_input(requests, &node.input) => end,
        },
    };
    drop(relay);
    match end {
        End::Node | End::Lost => {}
        // The channel is closed without ending the program, as it would be without a gateway. Scripts may start a program and disconnect
        // without waiting for it.
        End::Client | End::Unread | End::Refused(_) => node.close().await,
        End::Gateway => node.terminate(all.life.released()).await,
    }
    let _ = timeout(END_TIMEOUT, say_goodbye(client, &end, all.life.why())).await;
}

async fn say_goodbye(client: Channel, end: &End, why_closed: &str) -> Result<(), Gone> {
    let last = match end {
        End::Lost => "the connection to the host was lost",
        End::Gateway => why_closed,
        End::Refused(why) => why,
        End::Node | End::Client | End::Unread => "",
    };
    if !last.is_empty() {
        client.write(STDERR, Bytes::from(format!("rscaler: {last}\r\n"))).await?;
    }
    if let End::Unread = end {
        // The node closes the program's stdout, and it gets this signal when it writes.
        client.exit_signal("PIPE", false).await?;
    }
    client.close().await
}

async fn stays_unread(client: &Channel) {
    client.ignores_output().await;
    sleep(UNREAD_TIMEOUT).await;
}

impl Relay<'_> {
    /// Waits until the client has closed the channel, and needs no exit status any more.
    async fn client_has_left(&self) {
        self.client.closed().await;
        if self.output_has_ended.load(Ordering::Relaxed) {
            sleep(EXIT_TIMEOUT).await;
        }
    }

    async fn pass_output(&self, node: &mut ChannelReader) -> Result<End, Gone> {
        let client = self.client;
        loop {
            match node.wait().await {
                Some(ChannelMsg::Data { data }) => self.write(None, data).await?,
                Some(ChannelMsg::ExtendedData { data, ext }) => self.write(Some(ext), data).await?,
                Some(ChannelMsg::Success) => client.answer(true).await?,
                Some(ChannelMsg::Failure) => client.answer(false).await?,
                Some(ChannelMsg::ExitStatus { exit_status }) => {
                    self.follower.exited(exit_status);
                    client.exit_status(exit_status).await?;
                }
                Some(ChannelMsg::ExitSignal { signal_name, core_dumped, .. }) => {
                    client.exit_signal(&signal_text(&signal_name), core_dumped).await?;
                }
                Some(ChannelMsg::Eof) => {
                    self.output_has_ended.store(true, Ordering::Relaxed);
                    client.end_output().await?;
                }
                Some(ChannelMsg::Close) => return Ok(End::Node),
                None => return Ok(End::Lost),
                Some(_) => {}
            }
        }
    }

    async fn write(&self, stream: Option<u32>, data: Bytes) -> Result<(), Gone> {
        self.life.note_use();
        self.follower.output(&data);
        self.client.write(stream, data).await
    }

    async fn pass_input(&self, requests: Requests, node: &ChannelWriteHalf<Msg>) -> End {
        let has_started = Notify::new();
        // Requests and data are forwarded concurrently, because a signal must arrive even if the program takes no more data.
        let passed = tokio::try_join!(self.pass_requests(requests, node, &has_started), async {
            // Data waits until the program has started, because the node drops data that arrives earlier.
            has_started.notified().await;
            self.pass_data(node).await
        });
        match passed {
            Ok(_) => std::future::pending().await,
            Err(Broken::Lost) => End::Lost,
            Err(Broken::Refused(why)) => End::Refused(why),
        }
    }

    async fn pass_requests(
        &self,
        mut requests: Requests,
        node: &ChannelWriteHalf<Msg>,
        has_started: &Notify,
    ) -> Result<(), Broken> {
        while let Some(request) = requests.recv().await {
            let program = program(&request.message);
            if let Some(program) = &program {
                self.follower.begin(program).await.map_err(Broken::Refused)?;
            }
            if let Some(size) = size(&request.message) {
                self.follower.resize(size);
            }
            pass_request(request.message, node).await?;
            if program.is_some() {
                has_started.notify_one();
            }
        }
        // A TCP connection has no requests, so its data may flow at once.
        has_started.notify_one();
        Ok(())
    }

    async fn pass_data(&self, node: &ChannelWriteHalf<Msg>) -> Result<(), Broken> {
        // If the client is gone, the relay ends for that reason.
        while let Ok(Some(data)) = self.client.read().await {
            self.life.note_use();
            node.data_bytes(data).await?;
        }
        Ok(node.eof().await?)
    }
}

/// The program that a request starts.
fn program(request: &ChannelMsg) -> Option<Program> {
    match request {
        ChannelMsg::RequestShell { .. } => Some(Program::Shell),
        ChannelMsg::Exec { command, .. } => {
            Some(Program::Command(String::from_utf8_lossy(command).into_owned()))
        }
        ChannelMsg::RequestSubsystem { name, .. } => Some(Program::Subsystem(name.clone())),
        _ => None,
    }
}

/// The size that a request gives the terminal.
fn size(request: &ChannelMsg) -> Option<Size> {
    match *request {
        ChannelMsg::RequestPty { col_width, row_height, .. }
        | ChannelMsg::WindowChange { col_width, row_height, .. } => {
            Some(Size { columns: col_width, rows: row_height })
        }
        _ => None,
    }
}

/// Passes on a request. If the client wants an answer, the node's answer comes back with the output.
async fn pass_request(request: ChannelMsg, node: &ChannelWriteHalf<Msg>) -> Result<(), russh::Error> {
    match request {
        ChannelMsg::RequestPty {
            want_reply,
            term,
            col_width,
            row_height,
            pix_width,
            pix_height,
            terminal_modes,
        } => {
            let modes = &terminal_modes;
            node.request_pty(want_reply, &term, col_width, row_height, pix_width, pix_height, modes).await
        }
        ChannelMsg::SetEnv { want_reply, variable_name, variable_value } => {
            node.set_env(want_reply, variable_name, variable_value).await
        }
        ChannelMsg::Exec { want_reply, command } => node.exec(want_reply, command).await,
        ChannelMsg::RequestShell { want_reply } => node.request_shell(want_reply).await,
        ChannelMsg::RequestSubsystem { want_reply, name } => node.request_subsystem(want_reply, name).await,
        ChannelMsg::WindowChange { col_width, row_height, pix_width, pix_height } => {
            node.window_change(col_width, row_height, pix_width, pix_height).await
        }
        ChannelMsg::Signal { signal } => node.signal(signal).await,
        _ => Ok(()),
    }
}
