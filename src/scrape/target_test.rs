//! Tests of scrapes and probes, with servers on loopback.
#![allow(clippy::unwrap_used)]

use std::io::{self, Write};
use std::process::Stdio;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use flate2::Compression;
use flate2::write::GzEncoder;
use rustls::pki_types::PrivateKeyDer;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader, DuplexStream};
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;

use crate::{
    Credentials, Dial, Direct, Error, Expectation, Probed, Scraped, Stream, Target, Trust, probe_port,
};

/// Gives its answers in turn, the last one again and again, and keeps the requests.
struct Server {
    url: String,
    requests: Arc<Mutex<Vec<String>>>,
}

impl Server {
    async fn start(tls: Option<TlsAcceptor>, answers: Vec<Vec<u8>>) -> Server {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url =
            format!("{}://{}", if tls.is_some() { "https" } else { "http" }, listener.local_addr().unwrap());
        let requests = Arc::new(Mutex::new(Vec::new()));
        let server = Server { url, requests: Arc::clone(&requests) };
        tokio::spawn(async move {
            for position in 0.. {
                let stream = listener.accept().await.unwrap().0;
                let stream: Box<dyn Stream> = match &tls {
                    None => Box::new(stream),
                    Some(tls) => match tls.accept(stream).await {
                        Ok(stream) => Box::new(stream),
                        Err(_) => continue,
                    },
                };
                let mut stream = BufReader::new(stream);
                let mut request = String::new();
                while stream.read_line(&mut request).await.is_ok_and(|length| length > 2) {}
                if !request.is_empty() {
                    requests.lock().unwrap().push(request);
                    let _ = stream.write_all(&answers[position.min(answers.len() - 1)]).await;
                    let _ = stream.flush().await;
                }
            }
        });
        server
    }

    async fn plain(answers: &[Vec<u8>]) -> Server {
        Server::start(None, answers.to_vec()).await
    }

    /// With a self-signed certificate that ends when `year` begins.
    async fn secure(name: &str, year: i32) -> (Server, Trust) {
        Server::with_chain(name, &[year]).await
    }

    /// The same for the first year. For each other year, it sends a certificate that nobody needs.
    async fn with_chain(name: &str, years: &[i32]) -> (Server, Trust) {
        let key = rcgen::KeyPair::generate().unwrap();
        let ending = |year: &i32| {
            let mut params = rcgen::CertificateParams::new([name.to_string()]).unwrap();
            params.not_after = rcgen::date_time_ymd(*year, 1, 1);
            params.self_signed(&key).unwrap()
        };
        let chain: Vec<_> = years.iter().map(ending).collect();
        let config =
            rustls::ServerConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()))
                .with_safe_default_protocol_versions()
                .unwrap()
                .with_no_client_auth()
                .with_single_cert(
                    chain.iter().map(|certificate| certificate.der().clone()).collect(),
                    PrivateKeyDer::Pkcs8(key.serialize_der().into()),
                )
                .unwrap();
        let server = Server::start(Some(Arc::new(config).into()), vec![answer("200 OK", "a 1\n")]).await;
        (server, Trust::Authority(chain[0].pem().into_bytes()))
    }

    fn target(&self, trust: &Trust) -> Target {
        Target::new(&self.url, Credentials::Bearer("secret\n".to_string()), trust, TIMEOUT).unwrap()
    }

    async fn scrape(&self) -> Result<Scraped, Error> {
        scrape(&self.target(&Trust::System), &Direct).await
    }

    async fn probe(&self) -> Probed {
        self.target(&Trust::System).probe(&Direct, &Expectation::default()).await
    }

    fn requests(&self) -> Vec<String> {
        self.requests.lock().unwrap().clone()
    }
}

const TIMEOUT: Duration = Duration::from_millis(2500);

/// An answer whose body ends with the connection.
fn answer(head: &str, body: impl AsRef<[u8]>) -> Vec<u8> {
    [format!("HTTP/1.1 {head}\r\n\r\n").as_bytes(), body.as_ref()].concat()
}

fn redirect(location: &str) -> Vec<u8> {
    answer(&format!("302 Found\r\nLocation: {location}"), "")
}

fn gzip(body: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(body).unwrap();
    encoder.finish().unwrap()
}

/// It also shows that the future can be sent to another thread.
fn scrape(target: &Target, dial: &impl Dial) -> impl Future<Output = Result<Scraped, Error>> + Send {
    target.scrape(dial, Arc::new(|_| true), 100_000)
}

fn value(probed: &Probed, name: &str) -> Option<f64> {
    probed.samples.iter().find(|(labels, _)| labels.name() == name).map(|(_, value)| *value)
}

/// Success, status and whether TLS was used.
fn outcome(probed: &Probed) -> [f64; 3] {
    ["probe_success", "probe_http_status_code", "probe_http_ssl"].map(|name| value(probed, name).unwrap())
}

#[tokio::test]
async fn a_scrape_asks_as_prometheus_does_and_unpacks_the_answer() {
    let head =
        "200 OK\r\nContent-Type: application/openmetrics-text; version=1.0.0\r\nContent-Encoding: gzip";
    let server = Server::plain(&[answer(head, gzip(b"a 1 2\n# EOF\n"))]).await;
    let credentials = Credentials::Basic { user: "me".to_string(), password: "secret".to_string() };
    let target =
        Target::new(&format!("{}/m?a[]=1", server.url), credentials.clone(), &Trust::System, TIMEOUT)
            .unwrap();
    assert_eq!(scrape(&target, &Direct).await.unwrap().samples[0].2, Some(2000));
    let request = &server.requests()[0];
    for line in [
        "GET /m?a[]=1 HTTP/1.1\r\n",
        &format!("Host: 127.0.0.1:{}\r\n", target.port()),
        "User-Agent: rscaler/",
        "Accept: application/openmetrics-text;version=1.0.0;",
        "Accept-Encoding: gzip\r\n",
        "X-Prometheus-Scrape-Timeout-Seconds: 2.5\r\n",
        "Authorization: Basic bWU6c2VjcmV0\r\n",
    ] {
        assert!(request.contains(line), "{line} in {request}");
    }
    assert_eq!(
        format!("{credentials:?} {target:?}"),
        format!("Basic(..) Target(127.0.0.1:{})", target.port())
    );
}

#[tokio::test]
async fn a_large_body_of_an_unknown_type_is_read_as_text() {
    let body = (0..10_000).map(|n| format!("a{n} 1")).collect::<Vec<_>>().join("\n");
    let head = "200 OK\r\nContent-Type: text/html\r\nTransfer-Encoding: chunked";
    let server = Server::plain(&[answer(head, format!("{:x}\r\n{body}\r\n0\r\n\r\n", body.len()))]).await;
    assert_eq!(server.scrape().await.unwrap().samples.len(), 10_000);
}

#[tokio::test]
async fn a_bad_answer_is_explained_and_not_quoted() {
    let mebibyte = vec![b'\n'; 1 << 20];
    for (answer, expected) in [
        (answer("401 Unauthorized", "secret"), "401: the credentials"),
        (answer("302 Found", ""), "where to go"),
        (answer("200 OK\r\nContent-Length: 9", "a 1\n"), "no complete answer"),
        (answer("200 OK\r\nTransfer-Encoding: chunked", "4\r\na 1\n\r\n"), "no complete answer"),
        (answer("200 OK\r\nContent-Length: 99999999999", ""), "32 MiB"),
        (answer("200 OK", mebibyte.repeat(33)), "32 MiB"),
        (answer("200 OK\r\nContent-Encoding: gzip", gzip(&mebibyte).repeat(33)), "32 MiB"),
        (answer("200 OK\r\nContent-Encoding: gzip", "secret"), "unpacked"),
        (answer("200 OK\r\nContent-Encoding: br", "secret"), "expected gzip"),
        (answer("200 OK", "<p>".repeat(20) + "secret"), "line 1"),
        (b"SSH-2.0-secret\r\n".to_vec(), "check the port"),
        (Vec::new(), "no complete answer"),
    ] {
        let message = Server::start(None, vec![answer]).await.scrape().await.unwrap_err().to_string();
        assert!(message.contains(expected) && !message.contains("secret"), "{expected}: {message}");
    }
}

#[tokio::test]
async fn credentials_follow_a_redirect_only_to_the_same_port() {
    let other = Server::plain(&[answer("200 OK", "a 1")]).await;
    let first = Server::plain(&[redirect("b"), redirect(&other.url)]).await;
    assert_eq!(first.scrape().await.unwrap().scraped, 1);
    assert!(first.requests()[1].starts_with("GET /b ") && first.requests()[1].contains("Bearer secret\r\n"));
    assert!(!other.requests()[0].contains("Authorization"));
}

#[tokio::test]
async fn a_redirect_to_another_host_fails_a_scrape_and_a_probe_follows_it() {
    let other = Server::plain(&[answer("503 Busy", ""), answer("200 OK", "a 1")]).await;
    let first = Server::plain(&[redirect(&other.url.replace("127.0.0.1", "localhost"))]).await;
    assert!(first.scrape().await.unwrap_err().to_string().contains("another host"));
    assert!(other.requests().is_empty());
    assert_eq!(
        [outcome(&first.probe().await), outcome(&first.probe().await)],
        [[0.0, 503.0, 0.0], [1.0, 200.0, 0.0]]
    );
    assert!(!other.requests()[0].contains("Authorization"));
}

/// Connects to one server, whatever it is asked for.
struct Only(String);

impl Dial for Only {
    async fn dial(&self, _host: &str, _port: u16) -> std::io::Result<Box<dyn Stream>> {
        Ok(Box::new(tokio::net::TcpStream::connect(self.0.trim_start_matches("http://")).await?))
    }
}

#[tokio::test]
async fn a_site_can_not_send_a_probe_to_the_machine_that_makes_it() {
    for local in ["localhost", "127.0.0.1", "[::ffff:127.0.0.1]", "169.254.0.1"] {
        let server = Server::plain(&[redirect(&format!("http://{local}/")), answer("200 OK", "")]).await;
        let target = Target::new("http://shop.test/", Credentials::None, &Trust::System, TIMEOUT).unwrap();
        assert_eq!(
            outcome(&target.probe(&Only(server.url.clone()), &Expectation::default()).await),
            [0.0, 302.0, 0.0],
            "{local}"
        );
    }
}

#[tokio::test]
async fn five_redirects_are_followed_and_no_more() {
    let server = Server::plain(&[redirect("/")]).await;
    assert!(server.scrape().await.unwrap_err().to_string().contains("more than 5 redirects"));
    assert_eq!(server.requests().len(), 6);
    assert_eq!(outcome(&server.probe().await), [0.0, 302.0, 0.0]);
}

#[tokio::test]
async fn a_probe_needs_a_status_of_success_and_the_whole_body() {
    let answers = [
        answer("201 Created\r\nX-Folded: a\r\n b\r\nContent-Length: 2", "ok"),
        answer("503 Busy", ""),
        answer("200 OK\r\nContent-Length: 9", "<html>"),
    ];
    let server = Server::plain(&answers).await;
    let good = server.probe().await;
    let bad = server.probe().await;
    let cut = server.probe().await;
    assert_eq!((outcome(&good), good.samples.len(), good.failure), ([1.0, 201.0, 0.0], 4, None));
    assert_eq!([outcome(&bad), outcome(&cut)], [[0.0, 503.0, 0.0], [0.0, 200.0, 0.0]]);
    assert!(bad.failure.unwrap().contains("503"));
}

#[tokio::test]
async fn sloppy_headers_fail_neither_a_probe_nor_a_scrape() {
    let many = "Set-Cookie: a=b\r\n".repeat(300) + "X-Last: c";
    for headers in ["X-Frame-Options : deny", "X Powered By: a", "no colon", ": no name", &many] {
        let head = format!("200 OK\r\n{headers}\r\nContent-Length : 4");
        let server = Server::plain(&[answer(&head, "a 1\nno part of the body")]).await;
        assert_eq!(server.probe().await.failure, None, "{headers}");
        assert_eq!(server.scrape().await.unwrap().scraped, 1, "{headers}");
    }
}

#[tokio::test]
async fn a_probe_does_not_wait_for_the_end_of_a_stream() {
    for (media, success) in [("text/event-stream", 1.0), ("text/html", 0.0)] {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let target =
            Target::new(&url, Credentials::Bearer("secret".to_string()), &Trust::System, TIMEOUT).unwrap();
        let serve = async {
            let mut stream = listener.accept().await.unwrap().0;
            stream.read_u8().await.unwrap();
            stream
                .write_all(&answer(&format!("200 OK\r\nContent-Type: {media}"), "data: 1\n\n"))
                .await
                .unwrap();
            stream
        };
        let expected = Expectation::default();
        let (probed, _open) = tokio::join!(target.probe(&Direct, &expected), serve);
        assert_eq!(outcome(&probed), [success, 200.0, 0.0], "{media}");
        assert!(probed.failure.is_none_or(|why| why.contains("the body did not end")));
    }
}

#[tokio::test]
async fn a_probe_can_expect_a_status_and_a_text() {
    let server = Server::plain(&[
        redirect("/"),
        answer("401 Who", "log in"),
        answer("401 Who", "a.c"),
        answer("200 OK", "log in"),
    ])
    .await;
    let expected = |statuses: &[u16], text: Option<&str>| Expectation {
        statuses: statuses.to_vec(),
        text: text.map(String::from),
    };
    let target = server.target(&Trust::System);
    assert_eq!(outcome(&target.probe(&Direct, &expected(&[302], None)).await), [1.0, 302.0, 0.0]);
    let login = expected(&[401], Some("log in"));
    assert_eq!(target.probe(&Direct, &login).await.failure, None);
    assert!(target.probe(&Direct, &login).await.failure.unwrap().contains("does not contain \"log in\""));
    assert!(target.probe(&Direct, &login).await.failure.unwrap().contains("200, and none of [401]"));
}

#[tokio::test]
async fn a_port_is_open_closed_or_greets_with_another_text() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let open = ("127.0.0.1", listener.local_addr().unwrap().port());
    tokio::spawn(async move {
        loop {
            let _ = listener.accept().await.unwrap().0.write_all(b"SSH-2.0-x").await;
        }
    });
    for (text, failure) in
        [(None, None), (Some("SSH-2"), None), (Some("220"), Some("the answer does not contain \"220\""))]
    {
        assert_eq!(probe_port(&Direct, open, text, TIMEOUT).await.failure.as_deref(), failure);
    }
    // It keeps its port, but does not listen.
    let closed = tokio::net::TcpSocket::new_v4().unwrap();
    closed.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let probed = probe_port(&Direct, ("127.0.0.1", closed.local_addr().unwrap().port()), None, TIMEOUT).await;
    assert!(probed.samples[0].1 == 0.0 && probed.failure.unwrap().contains("can't connect"));
}

#[tokio::test]
async fn headers_replace_the_usual_ones_and_stay_with_their_origin() {
    let other = Server::plain(&[answer("200 OK", "")]).await;
    let server = Server::plain(&[redirect(&other.url)]).await;
    let mut target = server.target(&Trust::System);
    target.set_header("X-Key", "hidden").unwrap();
    target.set_header("Host", "shop.test").unwrap();
    assert!(target.set_header("X-Key", "a\nb").is_err());
    scrape(&target, &Direct).await.unwrap();
    let first = server.requests().concat();
    assert!(
        first.contains("X-Key: hidden") && first.contains("Host: shop.test") && !first.contains("Host: 127"),
        "{first}"
    );
    assert!(!other.requests().concat().contains("hidden"));
}

#[tokio::test]
async fn a_probe_without_an_answer_has_a_status_and_a_duration() {
    let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", silent.local_addr().unwrap());
    let target = Target::new(&url, Credentials::None, &Trust::System, Duration::from_millis(50)).unwrap();
    let probed = target.probe(&Direct, &Expectation::default()).await;
    assert_eq!((outcome(&probed), probed.samples.len()), ([0.0; 3], 4));
}

#[tokio::test]
async fn a_trusted_server_is_scraped_and_probed_over_tls() {
    let (server, authority) = Server::secure("127.0.0.1", 2100).await;
    for trust in [&authority, &Trust::Anybody] {
        assert_eq!(scrape(&server.target(trust), &Direct).await.unwrap().scraped, 1);
    }
    let probed = Server::plain(&[redirect(&server.url)])
        .await
        .target(&authority)
        .probe(&Direct, &Expectation::default())
        .await;
    assert_eq!(outcome(&probed), [1.0, 200.0, 1.0]);
    assert_eq!(value(&probed, "probe_ssl_earliest_cert_expiry"), Some(4_102_444_800.0));
    assert!(value(&probed, "probe_ssl_days_left").unwrap() > 365.0);
}

#[tokio::test]
async fn an_expired_certificate_that_is_not_needed_costs_no_days() {
    let (server, authority) = Server::with_chain("127.0.0.1", &[2100, 2000]).await;
    for (trust, is_verified) in [(authority, true), (Trust::Anybody, false)] {
        let probed = server.target(&trust).probe(&Direct, &Expectation::default()).await;
        assert_eq!(probed.failure, None);
        assert_eq!(value(&probed, "probe_ssl_earliest_cert_expiry"), Some(946_684_800.0));
        assert_eq!(value(&probed, "probe_ssl_days_left").unwrap() > 0.0, is_verified);
    }
}

#[tokio::test]
async fn a_refused_certificate_has_an_expiry_but_gets_no_request() {
    let (_, other_ca) = Server::secure("127.0.0.1", 2100).await;
    for (name, year, trust, expected) in [
        ("127.0.0.1", 2000, None, "has expired"),
        ("localhost", 2100, None, "another host"),
        ("127.0.0.1", 2100, Some(other_ca), "certificate"),
        ("127.0.0.1", 2100, Some(Trust::System), "TLS with"),
    ] {
        let (server, own) = Server::secure(name, year).await;
        let target = server.target(&trust.unwrap_or(own));
        let probed = target.probe(&Direct, &Expectation::default()).await;
        assert_eq!(outcome(&probed), [0.0, 0.0, 1.0]);
        assert_eq!(value(&probed, "probe_ssl_days_left").unwrap() < 0.0, year == 2000);
        assert!(probed.failure.as_ref().unwrap().contains(expected), "{probed:?}");
        assert!(matches!(scrape(&target, &Direct).await, Err(Error::Tls(_))));
        assert!(server.requests().is_empty());
    }
}

#[test]
fn unusable_credentials_and_authorities_are_refused_at_once() {
    let new = |url, credentials| Target::new(url, credentials, &Trust::Authority(b"none".to_vec()), TIMEOUT);
    assert_eq!(new("http://[::1]", Credentials::None).unwrap().host(), "::1");
    assert!(matches!(new("https://[::1]", Credentials::None), Err(Error::Tls(_))));
    let message =
        new("http://[::1]", Credentials::Bearer("secret\r\nA: b".to_string())).unwrap_err().to_string();
    assert!(message.contains("one line") && !message.contains("secret"), "{message}");
}

/// Has one connection to give.
struct Pipe(Mutex<Option<DuplexStream>>);

impl Dial for Pipe {
    async fn dial(&self, _: &str, _: u16) -> io::Result<Box<dyn Stream>> {
        Ok(Box::new(self.0.lock().unwrap().take().ok_or(io::ErrorKind::ConnectionRefused)?))
    }
}

#[tokio::test]
async fn dropping_a_scrape_closes_its_connection_and_leaves_no_task() {
    let (near, mut far) = tokio::io::duplex(4096);
    let pipe = Pipe(Mutex::new(Some(near)));
    let target = Target::new("http://127.0.0.1:9100", Credentials::None, &Trust::System, TIMEOUT).unwrap();
    tokio::select! {
        scraped = scrape(&target, &pipe) => panic!("{scraped:?}"),
        _ = far.read_u8() => {}
    }
    assert_eq!(tokio::runtime::Handle::current().metrics().num_alive_tasks(), 0);
    assert!(far.write_all(b"HTTP").await.is_err());
    let probed = target.probe(&pipe, &Expectation::default()).await;
    assert_eq!(outcome(&probed), [0.0; 3]);
    assert_eq!(probed.failure.unwrap(), "can't connect to 127.0.0.1:9100: connection refused");
}

#[tokio::test]
#[ignore = "needs prometheus"]
async fn the_metrics_of_prometheus_itself_are_read() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("prometheus.yml"), "").unwrap();
    let started = tokio::process::Command::new("prometheus")
        .args([
            "--config.file=prometheus.yml",
            "--storage.tsdb.path=data",
            "--web.listen-address=127.0.0.1:0",
        ])
        .current_dir(folder.path())
        .stderr(Stdio::piped())
        .kill_on_drop(true)
        .spawn();
    let Ok(mut prometheus) = started else { return println!("skipped: prometheus is not installed") };
    let mut log = BufReader::new(prometheus.stderr.take().unwrap()).lines();
    let address = loop {
        let line = log.next_line().await.unwrap().unwrap();
        if let Some((_, rest)) = line.split_once("\"Listening on\" address=") {
            break rest.split(' ').next().unwrap().to_string();
        }
    };
    let target =
        Target::new(&format!("http://{address}/metrics"), Credentials::None, &Trust::System, TIMEOUT)
            .unwrap();
    let scraped = scrape(&target, &Direct).await.unwrap();
    assert!(scraped.samples.len() > 100 && scraped.samples.len() == scraped.scraped);
    assert!(
        scraped
            .samples
            .iter()
            .any(|sample| sample.0.to_string() == r#"go_gc_duration_seconds{quantile="1.0"}"#)
    );
    assert!(scraped.metadata.iter().any(|family| family.metric == "go_goroutines" && family.kind == "gauge"));
    assert_eq!(outcome(&target.probe(&Direct, &Expectation::default()).await), [1.0, 200.0, 0.0]);
    prometheus.kill().await.unwrap();
}
