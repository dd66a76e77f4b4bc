//! A terminal over a WebSocket.

use std::time::Duration;

use bytes::Bytes;
use futures::stream::{SplitSink, SplitStream};
use futures::{SinkExt, StreamExt};
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::handshake::derive_accept_key;
use tokio_tungstenite::tungstenite::protocol::{Role, WebSocketConfig};
use tokio_tungstenite::tungstenite::{Error, Message};

use crate::node_access::{NodeSession, NotConnected, TerminalInput};
use crate::upgrade::UpgradedStream;
use rscaler_types::Problem;
use rscaler_types::{TerminalEnd, TerminalMessage, TerminalSize};

/// The largest frame that a client may send. A browser sends pasted text as one frame.
const FRAME_BYTES_MAX: usize = 1 << 20;
/// How often the client gets a ping, so that proxies don't close a quiet connection.
const PING_EVERY: Duration = Duration::from_secs(25);
/// How long the client may take to receive the last message.
const END_TIMEOUT: Duration = Duration::from_secs(3);

type Socket = WebSocketStream<UpgradedStream>;

/// The value of `Sec-WebSocket-Accept` for a client's key.
pub(super) fn accept(key: &[u8]) -> String {
    derive_accept_key(key)
}

/// Runs a terminal until it ends, the client leaves, or `stop` returns a reason to end.
pub(super) async fn serve(
    stream: UpgradedStream,
    connecting: impl Future<Output = Result<Box<dyn NodeSession>, NotConnected>>,
    size: TerminalSize,
    stop: impl Future<Output = Problem>,
) {
    let config = WebSocketConfig::default()
        .max_message_size(Some(FRAME_BYTES_MAX))
        .max_frame_size(Some(FRAME_BYTES_MAX));
    let socket = WebSocketStream::from_raw_socket(stream, Role::Server, Some(config)).await;
    let (mut to_client, mut from_client) = socket.split();
    let (type_in, input) = mpsc::channel(1);
    let (output, mut shown) = mpsc::channel(1);
    let running = async {
        match connecting.await {
            Ok(session) => session.run_terminal(size, input, output).await,
            Err(why) => {
                drop(output);
                TerminalEnd::Reason(why.to_string())
            }
        }
    };
    let end = tokio::select! {
        biased;
        why = stop => Some(TerminalEnd::Reason(why.detail)),
        end = read(&mut from_client, type_in) => end.map(TerminalEnd::Reason),
        // The terminal may have ended before all of its output was sent.
        (end, sent) = async { tokio::join!(running, show(&mut to_client, &mut shown)) } => sent.ok().map(|()| end),
    };
    let Some(end) = end else { return };
    let message = serde_json::to_string(&TerminalMessage::End(end)).unwrap_or_default();
    let closing = async {
        to_client.send(Message::text(message)).await?;
        to_client.close().await?;
        // The client closes its side as well.
        while let Some(message) = from_client.next().await {
            if message.is_err() {
                // The client is still sending a frame that was refused. Read the rest, because the client would otherwise never see the
                // last message.
                if let Ok(mut socket) = from_client.reunite(to_client) {
                    tokio::io::copy(socket.get_mut(), &mut tokio::io::sink()).await?;
                }
                break;
            }
        }
        Ok::<_, Error>(())
    };
    let _ = timeout(END_TIMEOUT, closing).await;
}

/// Passes on what the client sends. Returns `None` when it has left, or why the terminal must end.
async fn read(client: &mut SplitStream<Socket>, input: mpsc::Sender<TerminalInput>) -> Option<String> {
    loop {
        let message = match client.next().await? {
            Ok(Message::Binary(bytes)) => TerminalInput::Bytes(bytes),
            Ok(Message::Text(text)) => match serde_json::from_str(&text) {
                Ok(TerminalMessage::Resize(size)) if size.is_valid() => TerminalInput::Resize(size),
                _ => return Some("the page has sent a message that is not known here".to_string()),
            },
            Ok(Message::Close(_)) => return None,
            Ok(_) => continue,
            Err(Error::Capacity(_)) => {
                return Some(format!("at most {} MiB can be pasted at once", FRAME_BYTES_MAX >> 20));
            }
            Err(_) => return None,
        };
        // Sending fails if the terminal has ended. The terminal then reports that itself.
        if input.send(message).await.is_err() {
            std::future::pending::<()>().await;
        }
    }
}

/// Sends the output until it ends.
async fn show(
    client: &mut SplitSink<Socket, Message>,
    output: &mut mpsc::Receiver<Bytes>,
) -> Result<(), Error> {
    loop {
        tokio::select! {
            biased;
            bytes = output.recv() => match bytes {
                Some(bytes) => client.send(Message::Binary(bytes)).await?,
                None => return Ok(()),
            },
            () = sleep(PING_EVERY) => client.send(Message::Ping(Bytes::new())).await?,
        }
    }
}
