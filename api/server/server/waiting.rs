//! Answers requests while the peer cannot start yet: it is alive, and says why it cannot serve.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo};
use hyper_util::server::conn::auto;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio_rustls::TlsAcceptor;
use warp::http::Request;
use warp::reply::{Reply, Response};

use super::ACCEPT_PAUSE;
use super::connection::Stream;
use rscaler_types::Problem;

/// At most this many connections are served at once. Further ones wait in the queue of the operating system.
const CONNECTIONS_MAX: usize = 64;
/// Connections are closed after this time. Clients that ask again open a new one.
const CONNECTION_MAX: Duration = Duration::from_secs(10);

/// Answers `/healthz` with 200 and everything else with 503, which says that `layer` is not ready and has the latest
/// reason from `why`. Never returns. When it is dropped, its connections are closed and the listener stays open.
pub fn answer_not_ready<'a>(
    listener: &'a TcpListener,
    tls: Option<Arc<rustls::ServerConfig>>,
    layer: &'static str,
    why: watch::Receiver<String>,
) -> BoxFuture<'a, Infallible> {
    Box::pin(async move {
        let tls = tls.map(TlsAcceptor::from);
        let mut connections = JoinSet::new();
        loop {
            tokio::select! {
                biased;
                Some(_) = connections.join_next() => {}
                accepted = listener.accept(), if connections.len() < CONNECTIONS_MAX => match accepted {
                    Ok((stream, _)) => {
                        let served = serve(stream, tls.clone(), layer, why.clone());
                        connections.spawn(tokio::time::timeout(CONNECTION_MAX, served));
                    }
                    Err(error) => {
                        tracing::warn!(%error, "a connection could not be accepted");
                        tokio::time::sleep(ACCEPT_PAUSE).await;
                    }
                },
            }
        }
    })
}

async fn serve(
    stream: TcpStream,
    tls: Option<TlsAcceptor>,
    layer: &'static str,
    why: watch::Receiver<String>,
) {
    let answers = service_fn(move |request: Request<Incoming>| {
        let response = answer(request.uri().path(), layer, &why.borrow());
        async move { Ok::<_, Infallible>(response) }
    });
    let stream: Box<dyn Stream> = match tls {
        None => Box::new(stream),
        Some(tls) => match tls.accept(stream).await {
            Ok(stream) => Box::new(stream),
            Err(_) => return,
        },
    };
    // It does not matter if the client disconnects early.
    let _ = auto::Builder::new(TokioExecutor::new()).serve_connection(TokioIo::new(stream), answers).await;
}

fn answer(path: &str, layer: &str, why: &str) -> Response {
    if path == "/healthz" {
        return "ok\n".into_response();
    }
    Problem::not_ready(vec![(layer.to_string(), why.to_string())]).to_http().into_response()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[tokio::test]
    async fn a_peer_that_waits_lives_and_names_what_it_waits_for() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let (why, known) = watch::channel("it is full".to_string());
        let asking = async {
            let client = rscaler_client::Client::builder()
                .endpoint(&url)
                .retry_timeout(Duration::ZERO)
                .build()
                .unwrap();
            let refused = client.ready().await.unwrap_err();
            let problem = refused.problem().unwrap();
            assert_eq!((problem.status, problem.code.as_str()), (503, "not_ready"));
            assert_eq!(
                (problem.errors[0].pointer.as_str(), problem.detail.as_str()),
                ("/disk", "not ready: disk: it is full")
            );
            why.send_replace("it is still full".to_string());
            assert!(client.ready().await.unwrap_err().to_string().contains("still full"));
            let mut stream = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
            let head = b"GET /healthz HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n";
            tokio::io::AsyncWriteExt::write_all(&mut stream, head).await.unwrap();
            let mut response = String::new();
            tokio::io::AsyncReadExt::read_to_string(&mut stream, &mut response).await.unwrap();
            assert!(response.starts_with("HTTP/1.1 200") && response.ends_with("ok\n"), "{response}");
        };
        tokio::select! {
            never = answer_not_ready(&listener, None, "disk", known) => match never {},
            () = asking => {}
        }
    }
}
