//! Property tests of the server: flow control holds, and no input harms it.
#![allow(clippy::unwrap_used)]

use std::sync::Arc;

use bytes::BytesMut;
use futures::FutureExt;
use futures::future::LocalBoxFuture;
use proptest::prelude::*;
use proptest::sample::{Index, select};
use tokio::sync::Semaphore;

use super::DATA_MAX;
use super::channel::WINDOW;
use super::fuzz::{Caller, PLACES, REFUSED, STUCK, connect, fuzz_server, serve, until_idle};
use super::wire::{Fields, Message, kind};

const SEEDS: [&[u8]; 3] = [
    include_bytes!("../../../tests/fuzz/seeds/ssh_server/handshake"),
    include_bytes!("../../../tests/fuzz/seeds/ssh_server/session"),
    include_bytes!("../../../tests/fuzz/seeds/ssh_server/new-keys"),
];
/// The client's number for a channel that sends its input back.
const ECHO: u32 = 7;

type Server = LocalBoxFuture<'static, ()>;

/// A client that has logged in, and its server.
struct Connection {
    caller: Caller,
    server: Server,
}

/// Runs a step of the client while the server runs. `None` if both wait.
fn beside<T>(server: &mut Server, step: impl Future<Output = T>) -> Option<T> {
    until_idle(async {
        tokio::select! {
            biased;
            value = step => Some(value),
            () = server => None,
        }
    })
    .map(|value| value.expect("the server keeps the connection"))
}

impl Connection {
    fn new(room: usize, places: &Arc<Semaphore>) -> Connection {
        let (client, caller) = connect(room, places);
        let mut connection = Connection { caller, server: serve(client).boxed_local() };
        connection.send(log_in());
        assert_eq!(connection.receive().unwrap()[0], kind::USERAUTH_SUCCESS);
        connection
    }

    fn send(&mut self, message: Message) {
        beside(&mut self.server, self.caller.writer.send(&message)).unwrap().unwrap();
    }

    /// `None` if the server has nothing more to say.
    fn receive(&mut self) -> Option<BytesMut> {
        beside(&mut self.server, self.caller.reader.next()).map(Result::unwrap)
    }
}

fn log_in() -> Message {
    Message::new(kind::USERAUTH_REQUEST).bytes("root")
}

fn open(channel: u32, window: u32, data_max: u32) -> Message {
    Message::new(kind::CHANNEL_OPEN).bytes("session").number(channel).number(window).number(data_max)
}

/// Messages that are mostly valid, and mostly about channels that exist.
fn message() -> impl Strategy<Value = Vec<u8>> {
    let size = || prop_oneof![0u32..4, 0u32..100_000, Just(u32::MAX)];
    let bytes = || prop::collection::vec(any::<u8>(), 0..40);
    let of_channel = |kind: u8| (0u32..5).prop_map(move |channel| Message::of_channel(kind, channel).0);
    let requests = vec!["exec", "shell", "signal", "subsystem", "eow@openssh.com", "x11-req"];
    prop_oneof![
        6 => (0u32..4, size(), size()).prop_map(|(channel, window, max)| open(channel, window, max).0),
        6 => (of_channel(kind::CHANNEL_DATA), 0usize..3000)
            .prop_map(|(head, length)| Message(head).bytes(vec![b'x'; length]).0),
        4 => (of_channel(kind::CHANNEL_WINDOW_ADJUST), size())
            .prop_map(|(head, more)| Message(head).number(more).0),
        4 => (of_channel(kind::CHANNEL_REQUEST), select(requests), 0u8..2)
            .prop_map(|(head, name, answer)| Message(head).bytes(name).byte(answer).bytes("x").0),
        2 => of_channel(kind::CHANNEL_EOF),
        2 => of_channel(kind::CHANNEL_CLOSE),
        1 => ((0u8..110).prop_flat_map(of_channel), bytes()).prop_map(|(head, rest)| [head, rest].concat()),
        1 => bytes(),
    ]
}

#[test]
fn a_refused_channel_gives_its_place_back() {
    let places = Arc::new(Semaphore::new(PLACES));
    let mut connection = Connection::new(4096, &places);
    for _ in 0..2 * PLACES {
        connection.send(open(REFUSED, 0, 0));
        assert_eq!(connection.receive().unwrap()[0], kind::CHANNEL_OPEN_FAILURE);
        assert_eq!(places.available_permits(), PLACES);
    }
    for _ in 0..PLACES {
        connection.send(open(STUCK, 0, 0));
        assert_eq!(connection.receive().unwrap()[0], kind::CHANNEL_OPEN_CONFIRMATION);
    }
    connection.send(open(STUCK, 0, 0));
    assert_eq!(connection.receive().unwrap()[0], kind::CHANNEL_OPEN_FAILURE);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(96))]

    #[test]
    fn damaged_conversations_harm_nobody(
        seed in select(SEEDS.to_vec()),
        changes in prop::collection::vec(any::<(Index, u8)>(), 0..4),
        end in prop::option::of((any::<Index>(), any::<Vec<u8>>())),
    ) {
        let mut input = seed.to_vec();
        for (at, byte) in changes {
            input[at.index(seed.len())] = byte;
        }
        if let Some((at, other)) = end {
            input.truncate(at.index(seed.len()));
            input.extend(other);
        }
        fuzz_server(&input);
    }

    #[test]
    fn no_sequence_of_messages_harms_the_server(
        room in any::<u8>(),
        messages in prop::collection::vec((prop_oneof![9 => Just(0u8), 1 => 0u8..8], message()), 0..40),
    ) {
        let mut input = vec![room | 1];
        for (repeats, message) in [(0, log_in().0)].into_iter().chain(messages) {
            input.push(repeats);
            input.extend((message.len() as u16).to_le_bytes());
            input.extend(message);
        }
        fuzz_server(&input);
    }

    /// Each step sends a piece of data, widens the client's window, and may exchange keys again.
    #[test]
    fn data_comes_back_whole_and_within_the_limits_of_the_client(
        room in 1000usize..100_000,
        window in prop_oneof![0u32..3, 0u32..2 * WINDOW],
        data_max in prop_oneof![1u32..50, 1u32..2 * DATA_MAX],
        length in 0..2 * WINDOW as usize,
        steps in prop::collection::vec(
            (0..=DATA_MAX, prop_oneof![Just(0u32), 0u32..10, 0u32..50_000], prop::bool::weighted(0.03)),
            0..60,
        ),
    ) {
        // The period is a prime, so that pieces differ from each other.
        let period: Vec<u8> = (0..251).collect();
        let length = length.min(300 * data_max as usize);
        let data = &period.repeat(length / period.len() + 1)[..length];
        let mut connection = Connection::new(room, &Arc::new(Semaphore::new(1)));
        connection.send(open(ECHO, window, data_max));
        let confirmation = connection.receive().unwrap();
        let mut fields = Fields(&confirmation[5..]);
        let number = fields.number().unwrap();
        let mut may_send = fields.number().unwrap() as usize;

        let mut sent = 0;
        let mut granted = window as usize;
        let mut back = Vec::<u8>::new();
        // These are enough for all data, whatever the steps before them did.
        let last = std::iter::repeat_n((DATA_MAX, WINDOW, false), 2 * (WINDOW / DATA_MAX) as usize + 2);
        for (piece, more, renews_keys) in steps.into_iter().chain(last) {
            let piece = (piece as usize).min(may_send).min(length - sent);
            connection.send(Message::of_channel(kind::CHANNEL_DATA, number).bytes(&data[sent..sent + piece]));
            connection.send(Message::of_channel(kind::CHANNEL_WINDOW_ADJUST, number).number(more));
            sent += piece;
            may_send -= piece;
            granted += more as usize;
            while let Some(message) = connection.receive() {
                let mut fields = Fields(&message[1..]);
                prop_assert_eq!(fields.number().unwrap(), ECHO);
                if message[0] == kind::CHANNEL_WINDOW_ADJUST {
                    may_send += fields.number().unwrap() as usize;
                } else {
                    prop_assert_eq!(message[0], kind::CHANNEL_DATA);
                    let piece = fields.bytes().unwrap();
                    prop_assert!(piece.len() <= data_max.min(DATA_MAX) as usize);
                    back.extend_from_slice(piece);
                }
            }
            // The server neither goes beyond the window nor holds anything back, and asks only for what it has room for.
            prop_assert_eq!(back.len(), sent.min(granted));
            prop_assert!(may_send + sent - back.len() <= WINDOW as usize);
            if renews_keys {
                beside(&mut connection.server, connection.caller.exchange_keys()).unwrap();
            }
        }
        prop_assert!(back == data, "{} of {} bytes came back, or other ones", back.len(), length);
        connection.send(Message::of_channel(kind::CHANNEL_EOF, number));
        prop_assert_eq!(connection.receive().unwrap()[0], kind::CHANNEL_EOF);
        prop_assert_eq!(connection.receive().unwrap()[0], kind::CHANNEL_CLOSE);
    }
}
