//! Creates the API client for the peers that the flags, the environment or the context name, and converts its errors into failures of the
//! command.

use std::time::Duration;

use rscaler_client::{Builder, Client, Error, Trust};

use super::context::{Context, Where};
use super::failure::Failure;

/// How long a peer may take to say why it is not ready.
const READY_MAX: Duration = Duration::from_secs(3);

/// A client for the peers that `at` names. It sends nothing yet.
pub fn open(at: &Where) -> Result<Client, Failure> {
    connect(at.resolve()?)
}

/// Like `open`, but the client tries each peer only once.
pub fn open_without_retries(at: &Where) -> Result<Client, Failure> {
    connect_without_retries(at.resolve()?)
}

/// A client for the peers of a context. It sends nothing yet.
pub fn connect(context: Context) -> Result<Client, Failure> {
    Ok(builder(context)?.build()?)
}

/// Like `connect`, but the client tries each peer only once.
pub fn connect_without_retries(context: Context) -> Result<Client, Failure> {
    Ok(builder(context)?.retry_timeout(Duration::ZERO).build()?)
}

fn builder(context: Context) -> Result<Builder, Failure> {
    let trust = match context.ca {
        Some(paths) => Trust::Authority(read_certificates(&paths)?),
        None => Trust::default(),
    };
    let mut builder = rscaler_client::Client::builder().trust(trust);
    if context.allow_http {
        builder = builder.allow_plain_http();
    }
    for url in context.api.split(',').map(str::trim).filter(|url| !url.is_empty()) {
        builder = builder.endpoint(url);
    }
    Ok(match context.token {
        Some(token) => builder.token(token),
        None => builder,
    })
}

/// The certificates in some files, whose paths are separated by commas.
fn read_certificates(paths: &str) -> Result<Vec<u8>, Failure> {
    let mut all = Vec::new();
    for path in paths.split(',').map(str::trim).filter(|path| !path.is_empty()) {
        let pem = rscaler_util::text::read_file(path)
            .map_err(|error| Failure::Usage(format!("cannot read {path}: {error}")))?;
        if !pem.contains("-----BEGIN CERTIFICATE-----") {
            return Err(Failure::Usage(format!("there is no certificate (PEM) in {path}")));
        }
        all.extend_from_slice(pem.as_bytes());
        all.push(b'\n');
    }
    Ok(all)
}

/// Asks the peer whose API is at `url` why it is not ready, without sending the token. Returns `None` if the peer gives no reason.
pub(crate) async fn why_not_ready(at: &Where, url: &str) -> Option<String> {
    let context = Context { api: url.to_string(), token: None, ..at.resolve().ok()? };
    let client = builder(context).ok()?.retry_timeout(Duration::ZERO).build().ok()?;
    let answer = tokio::time::timeout(READY_MAX, client.ready()).await.ok()?;
    answer.err()?.problem().map(|problem| problem.detail.clone())
}

impl From<Error> for Failure {
    fn from(error: Error) -> Failure {
        match error {
            Error::Problem(problem) => Failure::Refused(problem),
            Error::Config(text) => Failure::Usage(text),
            _ if error.is_unknown_authority() => Failure::Untrusted(error.to_string()),
            Error::Unexpected { .. } => Failure::Failed(error.to_string()),
            _ => Failure::NoAnswer(error.to_string()),
        }
    }
}
