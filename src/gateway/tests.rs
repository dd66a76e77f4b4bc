//! Tests with a real sshd and the SSH library's client. `tests/cluster/tools/gateway.rs` has those with OpenSSH's tools.

#![allow(clippy::unwrap_used)]

use std::io::ErrorKind;
use std::time::Duration;

use russh::client::{self, Handle, Msg};
use russh::keys::PublicKeyOrCertificate;
use russh::{Channel, ChannelMsg};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt};

use super::*;
use rscaler_ssh::testing::SshdExt;
use rscaler_ssh::testing::{pool, quick_options};
use rscaler_test_support::sshd::{Setup, Sshd, odd_seconds, sleepers, user_name, with_own_user};
use rscaler_test_support::wait::eventually;

const LIMIT: Duration = Duration::from_secs(30);

struct Fixture {
    sshd: Sshd,
    gateway: Gateway,
    _directory: tempfile::TempDir,
}

impl Fixture {
    /// A gateway that leads to a node with the name `web01`.
    fn start(setup: Setup) -> Fixture {
        Fixture::start_as(Sshd::start(setup), user_name())
    }

    fn start_as(sshd: Sshd, user: String) -> Fixture {
        let directory = tempfile::tempdir().unwrap();
        let endpoint = Arc::new(Endpoint { user, ..sshd.endpoint() });
        let options = Options {
            directory: directory.path().into(),
            pool: pool(quick_options()).0,
            endpoint: Arc::new(move |node| match node {
                "web01" => Ok(Arc::clone(&endpoint)),
                node => Err(format!("there is no host `{node}`")),
            }),
            allows_tcp: true,
        };
        Fixture { sshd, gateway: Gateway::open(options).unwrap(), _directory: directory }
    }

    async fn dial(&self, token: &str, purpose: &str) -> UnixStream {
        let mut stream = UnixStream::connect(&self.gateway.path).await.unwrap();
        stream.write_all(format!("{token} {purpose}\n").as_bytes()).await.unwrap();
        stream
    }

    async fn log_in(&self) -> Handle<AnyHost> {
        let stream = self.dial(self.gateway.token.expose(), "ssh web01").await;
        let mut client = client::connect_stream(Arc::default(), stream, AnyHost).await.unwrap();
        assert!(client.authenticate_password("rscaler", "any").await.unwrap().success());
        client
    }
}

struct AnyHost;

impl client::Handler for AnyHost {
    type Error = russh::Error;
    async fn check_server_key(&mut self, _: &PublicKeyOrCertificate) -> Result<bool, russh::Error> {
        Ok(true)
    }
}

async fn exec(client: &Handle<AnyHost>, command: &str) -> Channel<Msg> {
    let channel = client.channel_open_session().await.unwrap();
    channel.exec(true, command).await.unwrap();
    channel
}

/// Reads stdout until it contains `end`, or to the end of the channel. Also returns the exit code.
async fn read_until(channel: &mut Channel<Msg>, end: &str) -> (String, Option<u32>) {
    let mut received = Vec::new();
    let mut code = None;
    while end.is_empty() || !String::from_utf8_lossy(&received).contains(end) {
        match timeout(LIMIT, channel.wait()).await.expect("an answer in time") {
            Some(ChannelMsg::Data { data }) => received.extend_from_slice(&data),
            Some(ChannelMsg::ExitStatus { exit_status }) => code = Some(exit_status),
            Some(_) => {}
            None => break,
        }
    }
    (String::from_utf8_lossy(&received).into_owned(), code)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn clients_without_the_token_keep_nobody_out() {
    let place = Fixture::start(Setup::default());
    let mut silent = Vec::new();
    for _ in 0..300 {
        silent.push(UnixStream::connect(&place.gateway.path).await.unwrap());
    }
    let _client = place.dial(place.gateway.token.expose(), "control").await;
    assert!(timeout(LIMIT, place.gateway.control()).await.unwrap().is_some());
    silent[0].write_all(b"x").await.expect("the client was served before the first silent one timed out");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_gateway_relays_channels_that_do_not_disturb_each_other() {
    let place = Fixture::start(Setup { max_sessions: 2, ..Setup::default() });
    let client = place.log_in().await;

    // Nobody reads this output. This needs a client of its own, because the library's client then stands still.
    let stuck = place.log_in().await;
    let unread = exec(&stuck, "cat /dev/zero").await;

    // All of the input is sent before any output is read, except what the windows hold.
    let echo = exec(&client, "cat").await;
    let (mut output, input) = echo.split();
    let sent = tokio::spawn(async move {
        for _ in 0..512 {
            input.data_bytes(vec![b'x'; 32 * 1024]).await.unwrap();
        }
        input.eof().await.unwrap();
    });
    let mut received = 0;
    while let Some(message) = timeout(LIMIT, output.wait()).await.expect("an answer in time") {
        if let ChannelMsg::Data { data } = message {
            received += data.len();
        }
    }
    sent.await.unwrap();
    assert_eq!(received, 16 << 20);

    // More channels than the server allows sessions.
    let many = (0..30).map(|number| {
        let client = &client;
        async move { read_until(&mut exec(client, &format!("echo {number}; exit {number}")).await, "").await }
    });
    for (number, answer) in futures::future::join_all(many).await.into_iter().enumerate() {
        assert_eq!(answer, (format!("{number}\n"), Some(number as u32)));
    }
    drop(unread);

    // A TCP connection to the node itself, but to no other host.
    let port = u32::from(place.sshd.port);
    assert!(client.channel_open_direct_tcpip("192.0.2.1", port, "localhost", 0).await.is_err());
    let tcp = client.channel_open_direct_tcpip(place.sshd.host.clone(), port, "localhost", 0).await.unwrap();
    let mut hello = String::new();
    BufReader::new(tcp.into_stream()).read_line(&mut hello).await.unwrap();
    assert!(hello.starts_with("SSH-2.0-OpenSSH"), "{hello:?}");

    // A lost connection to the node is replaced.
    place.sshd.kill_connections();
    assert_eq!(read_until(&mut exec(&client, "echo again").await, "").await.0, "again\n");
    place.gateway.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd, root"]
async fn a_terminal_has_a_size_and_programs_end_with_their_gateway() {
    // sshd passes no signals on for root.
    let (sshd, user) = match with_own_user(Setup::default(), "ALL=(ALL) ALL") {
        Some((sshd, user)) => (sshd, user.name),
        None => (Sshd::start(Setup::default()), user_name()),
    };
    let place = Fixture::start_as(sshd, user);
    let client = place.log_in().await;

    let mut terminal = client.channel_open_session().await.unwrap();
    terminal.request_pty(true, "xterm", 132, 43, 0, 0, &[]).await.unwrap();
    terminal.exec(true, "stty size; read _; stty size; cat").await.unwrap();
    read_until(&mut terminal, "43 132").await;
    terminal.window_change(80, 24, 0, 0).await.unwrap();
    terminal.data_bytes("\n").await.unwrap();
    read_until(&mut terminal, "24 80").await;
    // Ctrl-C. The shell ignores it while `stty` still runs.
    while timeout(Duration::from_millis(200), read_until(&mut terminal, "")).await.is_err() {
        terminal.data_bytes("\x03").await.unwrap();
    }

    let with_terminal = odd_seconds();
    let without = odd_seconds();
    let mut first = client.channel_open_session().await.unwrap();
    first.request_pty(true, "xterm", 80, 24, 0, 0, &[]).await.unwrap();
    first.exec(true, format!("echo started; sleep {with_terminal}")).await.unwrap();
    let mut second = exec(&client, &format!("echo started; sleep {without}")).await;
    read_until(&mut first, "started").await;
    read_until(&mut second, "started").await;
    let path = place.gateway.path.clone();
    place.gateway.close().await;
    for seconds in [with_terminal, without] {
        eventually("the program ends", LIMIT, || sleepers(&seconds).is_empty()).await;
    }
    assert!(!path.exists());
    assert_eq!(read_until(&mut second, "").await.1, None);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_gateway_needs_its_token_and_has_a_control_stream() {
    let place = Fixture::start(Setup::default());
    let mut unauthorized = place.dial("wrong", "ssh web01").await;
    assert_eq!(unauthorized.read(&mut [0; 9]).await.unwrap_or(0), 0);

    let mut program = place.dial(place.gateway.token.expose(), "control").await;
    program.write_all(b"question\n").await.unwrap();
    let mut control = place.gateway.control().await.unwrap();
    let mut line = String::new();
    control.read_line(&mut line).await.unwrap();
    assert_eq!(line, "question\n");
    control.write_all(b"answer\n").await.unwrap();
    let mut answer = [0; 7];
    program.read_exact(&mut answer).await.unwrap();
    assert_eq!(&answer, b"answer\n");

    let long = place._directory.path().join("x".repeat(100));
    let options = Options {
        directory: long,
        pool: pool(quick_options()).0,
        endpoint: Arc::new(|_| Err(String::new())),
        allows_tcp: false,
    };
    let error = Gateway::open(options).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::InvalidInput, "{error}");
}

/// Notes what it is told, with the output in one piece.
#[derive(Clone, Default)]
struct Notes(Arc<parking_lot::Mutex<Vec<String>>>);

impl Notes {
    fn note(&self, text: String) {
        self.0.lock().push(text);
    }

    fn take(&self) -> Vec<String> {
        std::mem::take(&mut *self.0.lock())
    }
}

#[async_trait::async_trait]
impl Watcher for Notes {
    async fn begin(
        &self,
        program: &Program,
        terminal: Option<Size>,
    ) -> Result<Box<dyn ProgramWatcher>, String> {
        self.note(format!("{program:?} {:?}", terminal.map(|size| (size.columns, size.rows))));
        self.note(String::new());
        Ok(Box::new(self.clone()))
    }
}

impl ProgramWatcher for Notes {
    fn output(&mut self, bytes: &[u8]) {
        *self.0.lock().last_mut().unwrap() += &String::from_utf8_lossy(bytes);
    }

    fn resize(&mut self, size: Size) {
        self.note(format!("{}x{}", size.columns, size.rows));
        self.note(String::new());
    }

    fn end(self: Box<Self>, exit_code: Option<u32>) {
        self.note(format!("{exit_code:?}"));
    }
}

async fn visit(sshd: &Sshd, notes: &Notes) -> Visit {
    let visits = Visits::new(pool(quick_options()).0);
    visits.open("web01", Arc::new(sshd.endpoint()), Arc::new(notes.clone())).await.unwrap()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn the_output_of_visitors_is_followed_but_not_their_input() {
    let sshd = Sshd::start(Setup::default());
    let notes = Notes::default();
    let (near, far) = tokio::io::duplex(4096);
    let (stop, stopped) = tokio::sync::oneshot::channel::<String>();
    let visit = visit(&sshd, &notes).await;
    let served = tokio::spawn(visit.serve_ssh(far, async { stopped.await.unwrap() }));
    let mut client = client::connect_stream(Arc::default(), near, AnyHost).await.unwrap();
    assert!(client.authenticate_none("rscaler").await.unwrap().success());

    let mut asks = exec(&client, "read secret; echo out; echo err >&2; exit 3").await;
    asks.data_bytes("hunter2\n").await.unwrap();
    assert_eq!(read_until(&mut asks, "").await, ("out\n".into(), Some(3)));
    let received = notes.take();
    assert_eq!(received[0], r#"Command("read secret; echo out; echo err >&2; exit 3") None"#);
    assert!(["out\nerr\n", "err\nout\n"].contains(&&*received[1]), "{received:?}");
    assert_eq!(received[2..], ["Some(3)"]);

    let mut goes_on = exec(&client, "echo started; cat").await;
    read_until(&mut goes_on, "started").await;
    stop.send("your token was deleted".into()).unwrap();
    let mut last = Vec::new();
    while let Some(message) = timeout(LIMIT, goes_on.wait()).await.expect("an end in time") {
        if let ChannelMsg::ExtendedData { data, .. } = message {
            last.extend_from_slice(&data);
        }
    }
    assert_eq!(String::from_utf8(last).unwrap(), "rscaler: your token was deleted\r\n");
    timeout(LIMIT, served).await.expect("the visit ends").unwrap();
    assert_eq!(notes.take().last().unwrap(), "None");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn a_terminal_without_an_ssh_client_has_a_size_and_an_exit_code() {
    let sshd = Sshd::start(Setup::default());
    let notes = Notes::default();
    let (type_in, input) = mpsc::channel(4);
    let (output, mut shown) = mpsc::channel(1);
    let typed = |text: &'static str| type_in.send(TerminalInput::Bytes(text.into()));
    let input = tokio_stream::wrappers::ReceiverStream::new(input);
    let visit = visit(&sshd, &notes).await;
    let running = tokio::spawn(visit.run_terminal(Size { columns: 100, rows: 30 }, input, output));
    let mut until = async |end: &str| {
        let mut received = String::new();
        while !received.contains(end) {
            let piece = timeout(LIMIT, shown.recv()).await.expect("output in time");
            received += &String::from_utf8_lossy(&piece.expect("more output"));
        }
    };
    typed("stty size\n").await.unwrap();
    until("30 100").await;
    type_in.send(TerminalInput::Size(Size { columns: 80, rows: 24 })).await.unwrap();
    typed("stty size\n").await.unwrap();
    until("24 80").await;
    typed("exit 5\n").await.unwrap();
    let reading = tokio::spawn(async move { while shown.recv().await.is_some() {} });
    assert_eq!(timeout(LIMIT, running).await.unwrap().unwrap(), TerminalEnd::Exited(5));
    reading.await.unwrap();
    let received = notes.take();
    assert_eq!(
        (&*received[0], &*received[2], received.last().unwrap().as_str()),
        ("Shell Some((100, 30))", "80x24", "Some(5)")
    );
}
