//! One channel of a client, with flow control in both directions. The client may send more only as its data is consumed, and it receives
//! only as much as it has asked for.

use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use russh::{ChannelMsg, Pty, Sig};
use tokio::sync::{Mutex, OwnedSemaphorePermit, Semaphore, mpsc, watch};

use super::packet::Writer;
use super::wire::{Fields, Message, kind};
use super::{DATA_MAX, Error};

/// How many bytes a client may send ahead, before any of them is consumed.
pub(super) const WINDOW: u32 = 512 * 1024;
/// How many requests may wait. A client sends one for each environment variable.
const REQUESTS_MAX: usize = 64;
/// How many bytes all waiting requests may have together.
const REQUESTS_BYTES_MAX: usize = 512 * 1024;

/// The client has closed the channel, or the connection.
#[derive(Debug)]
pub(crate) struct Gone;

/// Requests such as "run this command".
pub(crate) type Requests = mpsc::Receiver<Request>;

/// A request of the client. The SSH library has the types for them.
pub(crate) struct Request {
    pub(crate) message: ChannelMsg,
    /// The part of [`REQUESTS_BYTES_MAX`] that this request occupies until it is dropped.
    _room: OwnedSemaphorePermit,
}

/// The half of a channel that sends messages to the client.
pub(crate) struct Channel {
    /// The number that the client gave the channel.
    pub(super) theirs: u32,
    data_max: u32,
    writer: Arc<Mutex<Writer>>,
    state: Arc<watch::Sender<State>>,
}

/// The half of a channel that receives the client's messages. When it is dropped, the channel is closed.
pub(super) struct Incoming {
    theirs: u32,
    state: Arc<watch::Sender<State>>,
    requests: mpsc::Sender<Request>,
    /// One permit for each byte that waiting requests may still have.
    room: Arc<Semaphore>,
}

struct State {
    /// What the client sent and nobody has used yet.
    input: BytesMut,
    has_ended: bool,
    /// How much the client may send.
    may_receive: u32,
    /// How much the client wants to get.
    may_send: u32,
    is_closed: bool,
    /// Whether the client drops all further output, for example because the program that read it has ended.
    ignores_output: bool,
    /// The permits that count this channel against the limits on the number of channels. They are released when it is closed.
    place: Vec<OwnedSemaphorePermit>,
}

impl State {
    fn close(&mut self) {
        self.is_closed = true;
        self.place.clear();
    }
}

pub(super) fn open(
    theirs: u32,
    window: u32,
    data_max: u32,
    writer: Arc<Mutex<Writer>>,
    place: Vec<OwnedSemaphorePermit>,
) -> (Channel, Requests, Incoming) {
    let state = Arc::new(watch::Sender::new(State {
        input: BytesMut::new(),
        has_ended: false,
        may_receive: WINDOW,
        may_send: window,
        is_closed: false,
        ignores_output: false,
        place,
    }));
    let (send, requests) = mpsc::channel(REQUESTS_MAX);
    // The packet size is limited, because the client may name any size and each packet is held in memory as a whole.
    let data_max = data_max.clamp(1, DATA_MAX);
    let channel = Channel { theirs, data_max, writer, state: Arc::clone(&state) };
    let room = Arc::new(Semaphore::new(REQUESTS_BYTES_MAX));
    (channel, requests, Incoming { theirs, state, requests: send, room })
}

impl Incoming {
    pub(super) fn is_closed(&self) -> bool {
        self.state.borrow().is_closed
    }

    /// Handles a message of the client. Returns the answer to a request that can't be passed on.
    pub(super) fn receive(&self, kind: u8, mut fields: Fields<'_>) -> Result<Option<Message>, Error> {
        match kind {
            kind::CHANNEL_DATA => {
                let data = fields.bytes()?;
                let fits = self.state.send_if_modified(|state| {
                    let left = state.may_receive.checked_sub(data.len() as u32);
                    if let Some(left) = left {
                        state.may_receive = left;
                        state.input.extend_from_slice(data);
                    }
                    left.is_some()
                });
                if !fits {
                    return Err(Error::Malformed);
                }
            }
            kind::CHANNEL_WINDOW_ADJUST => {
                let more = fields.number()?;
                self.state.send_modify(|state| state.may_send = state.may_send.saturating_add(more));
            }
            kind::CHANNEL_EOF => self.state.send_modify(|state| state.has_ended = true),
            kind::CHANNEL_REQUEST => {
                let name = fields.text()?;
                let wants_answer = fields.flag()?;
                if name == "eow@openssh.com" {
                    self.state.send_modify(|state| state.ignores_output = true);
                    return Ok(None);
                }
                // The cast is safe, because the size of the message is below `packet::PACKET_MAX`.
                let room = Arc::clone(&self.room).try_acquire_many_owned(fields.0.len() as u32);
                let is_taken = match (request(name, wants_answer, fields)?, room) {
                    (Some(message), Ok(room)) => {
                        self.requests.try_send(Request { message, _room: room }).is_ok()
                    }
                    _ => false,
                };
                if !is_taken && wants_answer {
                    return Ok(Some(Message::of_channel(kind::CHANNEL_FAILURE, self.theirs)));
                }
            }
            _ => {}
        }
        Ok(None)
    }
}

impl Drop for Incoming {
    fn drop(&mut self) {
        self.state.send_modify(State::close);
    }
}

/// Parses a request. `None` if it is not one that a gateway passes on, such as those for the forwarding of agents and X11.
fn request(name: &str, want_reply: bool, mut fields: Fields<'_>) -> Result<Option<ChannelMsg>, Error> {
    Ok(Some(match name {
        "pty-req" => ChannelMsg::RequestPty {
            want_reply,
            term: fields.text()?.into(),
            col_width: fields.number()?,
            row_height: fields.number()?,
            pix_width: fields.number()?,
            pix_height: fields.number()?,
            terminal_modes: terminal_modes(fields.bytes()?)?,
        },
        "env" => ChannelMsg::SetEnv {
            want_reply,
            variable_name: fields.text()?.into(),
            variable_value: fields.text()?.into(),
        },
        "exec" => ChannelMsg::Exec { want_reply, command: fields.bytes()?.into() },
        "shell" => ChannelMsg::RequestShell { want_reply },
        "subsystem" => ChannelMsg::RequestSubsystem { want_reply, name: fields.text()?.into() },
        "window-change" => ChannelMsg::WindowChange {
            col_width: fields.number()?,
            row_height: fields.number()?,
            pix_width: fields.number()?,
            pix_height: fields.number()?,
        },
        "signal" => ChannelMsg::Signal { signal: Sig::Custom(fields.text()?.into()) },
        _ => return Ok(None),
    }))
}

/// Parses the terminal modes. Each is one byte for the mode and four for its value, and a zero byte ends the list.
fn terminal_modes(list: &[u8]) -> Result<Vec<(Pty, u32)>, Error> {
    let mut fields = Fields(list);
    let mut modes = Vec::new();
    while !fields.0.is_empty() {
        match fields.byte()? {
            0 => break,
            mode => {
                let value = fields.number()?;
                modes.extend(Pty::from_u8(mode).map(|mode| (mode, value)));
            }
        }
    }
    Ok(modes)
}

impl Channel {
    pub(super) async fn send(&self, message: Message) -> Result<(), Gone> {
        self.writer.lock().await.send(&message).await.map_err(|_| Gone)
    }

    /// Ends a channel that never opened. The client sends no message that would close it.
    pub(super) fn discard(&self) {
        self.state.send_modify(State::close);
    }

    async fn wait_for(&self, condition: impl FnMut(&State) -> bool) {
        // This can't fail, because the sender exists as long as `self`.
        let _ = self.state.subscribe().wait_for(condition).await;
    }

    /// Waits until the client has closed the channel or its connection.
    pub(crate) async fn closed(&self) {
        self.wait_for(|state| state.is_closed).await;
    }

    /// Waits until the client drops all further output.
    pub(crate) async fn ignores_output(&self) {
        self.wait_for(|state| state.ignores_output).await;
    }

    /// The next piece of input, or `None` at its end. The previous piece counts as used, so the client may send as much again.
    pub(crate) async fn read(&self) -> Result<Option<Bytes>, Gone> {
        let mut more = 0;
        self.state.send_if_modified(|state| {
            let unused = WINDOW - state.may_receive - state.input.len() as u32;
            // The window is enlarged only in big steps, so that not every key press causes a message.
            if unused >= WINDOW / 4 {
                more = unused;
                state.may_receive += unused;
            }
            false
        });
        if more > 0 {
            self.send(Message::of_channel(kind::CHANNEL_WINDOW_ADJUST, self.theirs).number(more)).await?;
        }
        self.wait_for(|state| !state.input.is_empty() || state.has_ended).await;
        let mut input = Bytes::new();
        self.state.send_if_modified(|state| {
            input = state.input.split().freeze();
            false
        });
        Ok(Some(input).filter(|input| !input.is_empty()))
    }

    /// Sends output: `None` for stdout, 1 for stderr. Waits until the client has room for it.
    pub(crate) async fn write(&self, stream: Option<u32>, mut data: Bytes) -> Result<(), Gone> {
        while !data.is_empty() {
            self.wait_for(|state| state.may_send > 0 || state.is_closed || state.ignores_output).await;
            let mut room = 0;
            self.state.send_if_modified(|state| {
                if !state.is_closed && !state.ignores_output {
                    room = state.may_send.min(self.data_max).min(data.len() as u32);
                    state.may_send -= room;
                }
                false
            });
            if room == 0 {
                return Ok(());
            }
            let piece = data.split_to(room as usize);
            let message = match stream {
                None => Message::of_channel(kind::CHANNEL_DATA, self.theirs),
                Some(code) => Message::of_channel(kind::CHANNEL_EXTENDED_DATA, self.theirs).number(code),
            };
            self.send(message.bytes(piece)).await?;
        }
        Ok(())
    }

    pub(crate) async fn answer(&self, has_succeeded: bool) -> Result<(), Gone> {
        let kind = if has_succeeded { kind::CHANNEL_SUCCESS } else { kind::CHANNEL_FAILURE };
        self.send(Message::of_channel(kind, self.theirs)).await
    }

    pub(crate) async fn exit_status(&self, status: u32) -> Result<(), Gone> {
        self.send(self.notice("exit-status").number(status)).await
    }

    /// Says that a signal ended the program. `signal` has no `SIG` in front.
    pub(crate) async fn exit_signal(&self, signal: &str, dumped_core: bool) -> Result<(), Gone> {
        self.send(self.notice("exit-signal").bytes(signal).byte(dumped_core.into()).bytes("").bytes("")).await
    }

    fn notice(&self, name: &str) -> Message {
        Message::of_channel(kind::CHANNEL_REQUEST, self.theirs).bytes(name).byte(0)
    }

    pub(crate) async fn end_output(&self) -> Result<(), Gone> {
        self.send(Message::of_channel(kind::CHANNEL_EOF, self.theirs)).await
    }

    /// Closes the channel. Nothing may be sent after this.
    pub(crate) async fn close(self) -> Result<(), Gone> {
        self.send(Message::of_channel(kind::CHANNEL_CLOSE, self.theirs)).await
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[tokio::test]
    async fn waiting_requests_have_a_limit_in_number_and_in_bytes() {
        let (_, output) = tokio::net::UnixStream::pair().unwrap().0.into_split();
        let writer = Arc::new(Mutex::new(Writer::new(output)));
        let accepted = |bytes: usize| {
            let (_channel, mut requests, incoming) = open(1, 0, 0, Arc::clone(&writer), Vec::new());
            let ask = || {
                let request = Message(Vec::new()).bytes("exec").byte(1).bytes(vec![b'x'; bytes]);
                incoming.receive(kind::CHANNEL_REQUEST, Fields(&request.0)).unwrap().is_none()
            };
            let mut count = 0;
            while count < 1000 && ask() {
                count += 1;
            }
            // There is room again as soon as one was handled.
            drop(requests.try_recv().unwrap());
            assert!(ask() && !ask());
            count
        };
        assert_eq!((accepted(10), accepted(100_000)), (64, 5));
    }
}
