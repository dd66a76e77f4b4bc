//! Counters of type `scrape`: exporters, and probes.

use std::sync::Arc;
use std::time::Instant;

use rscaler_handle::Handle;
use rscaler_labels::{Labels, NAME};
use rscaler_model::{FailureKind, Name, ScrapeCounter, Value, Via};
use rscaler_scrape::{Credentials, Dial, Direct, Expectation, Probed, Stream, Target, Trust, probe_port};
use rscaler_series::SERIES_PER_NODE;
use rscaler_ssh::Connection;
use rscaler_ssh::mask::Secrets;
use rscaler_types::masks::without_query;
use tokio::time::timeout;

use super::labelling::{needs_relabelling, relabel};
use super::{Exposed, result};
use crate::plan::Job;
use crate::read_result::{Failure, ReadResult};
use crate::ssh::{Visit, misconfigured};

/// One reading of a counter.
struct Reading<'a> {
    handle: &'a Handle,
    job: &'a Job,
    counter: &'a Arc<ScrapeCounter>,
    url: String,
    /// The labels `job`, `instance`, `cluster` and, if there is one, `node`.
    target: Labels,
    began: Instant,
    secrets: Secrets,
    /// The secrets that are sent as `headers`. They are masked because servers may count requests by API key and expose the key as a
    /// label.
    header_secrets: Option<Secrets>,
    /// The HTTP status that a probe received. It is kept separately, because the counter's filter may drop its sample.
    http_status: Option<u16>,
}

/// Reads the counter for one node. Returns `None` if the peer is shutting down, or the node was deleted.
pub(crate) async fn of_node(
    visit: &Visit<'_>,
    job: &Job,
    counter: &Arc<ScrapeCounter>,
) -> Option<ReadResult> {
    let handle = &visit.reader.handle;
    let (host, cluster) = handle
        .read(|state| state.node(visit.node).map(|node| (node.hostname.clone(), node.cluster.clone())))?;
    let host = if host.contains(':') && !host.starts_with('[') { format!("[{host}]") } else { host };
    let mut reading = Reading::new(handle, job, counter, &cluster, (visit.node.as_str(), &host));
    if counter.via == Via::Peer {
        let read = reading.get(&Direct).await;
        return Some(reading.finish(read).await);
    }
    reading.secrets = visit.secrets();
    let read = match visit.connection(job).await {
        Ok(connection) => reading.get(&ThroughNode(connection)).await,
        Err(failure) => Err(failure?),
    };
    Some(reading.finish(read).await)
}

/// Reads a URL that is the same for all nodes from this peer.
pub(crate) async fn of_cluster(
    handle: &Handle,
    job: &Job,
    counter: &Arc<ScrapeCounter>,
    cluster: &Name,
) -> ReadResult {
    let mut reading = Reading::new(handle, job, counter, cluster, ("", ""));
    let read = reading.get(&Direct).await;
    reading.finish(read).await
}

impl<'a> Reading<'a> {
    fn new(
        handle: &'a Handle,
        job: &'a Job,
        counter: &'a Arc<ScrapeCounter>,
        cluster: &Name,
        (node, host): (&str, &str),
    ) -> Reading<'a> {
        let url = counter.url.replace(ScrapeCounter::HOST, host);
        let instance = match (&counter.options().instance, address(&url)) {
            (Some(given), _) => given.replace("{node}", node).replace(ScrapeCounter::HOST, host),
            (None, _) if counter.probe => url.trim_start_matches("tcp://").to_string(),
            // Use the node's name, because the loopback address is the same on all nodes.
            (None, (_, port)) if counter.via == Via::Ssh => format!("{node}:{port}"),
            (None, (host, port)) => format!("{host}:{port}"),
        };
        let target = [
            ("job", job.counter.as_str()),
            ("instance", &instance),
            ("node", node),
            ("cluster", cluster.as_str()),
        ];
        let target = Labels::new(target);
        let secrets = Secrets::default();
        Reading {
            handle,
            job,
            counter,
            url,
            target,
            began: Instant::now(),
            secrets,
            header_secrets: None,
            http_status: None,
        }
    }

    async fn finish(mut self, read: Result<Exposed, Failure>) -> ReadResult {
        let read = match read.map(|exposed| masked(exposed, &mut self.header_secrets)) {
            Ok(exposed) if needs_relabelling(self.counter) => {
                let counter = Arc::clone(self.counter);
                let target = self.target.clone();
                tokio::task::spawn_blocking(move || relabel(&counter, &target, exposed))
                    .await
                    .map_err(misconfigured)
            }
            other => other,
        };
        let read =
            result(&self.job.counter, self.target.get("instance"), self.began, read, &mut self.secrets);
        ReadResult { http_status: self.http_status, ..read }
    }

    fn text(&mut self, value: &Value) -> Result<String, Failure> {
        let text = rscaler_inventory::text(self.handle, value, |secret| self.secrets.add(secret));
        // A secret that was read from a file mostly ends with a line break.
        Ok(text.map_err(misconfigured)?.trim_end_matches(['\r', '\n']).to_string())
    }

    fn request(&mut self) -> Result<Target, Failure> {
        let counter = self.counter;
        let credentials = match (counter.username.clone(), self.optional_text(counter.token.as_ref())?) {
            (Some(user), _) => Credentials::Basic {
                user,
                password: self.optional_text(counter.password.as_ref())?.unwrap_or_default(),
            },
            (None, token) => token.map_or(Credentials::None, Credentials::Bearer),
        };
        let usual = if counter.insecure { Trust::Anybody } else { Trust::System };
        let trust =
            self.optional_text(counter.ca.as_ref())?.map_or(usual, |pem| Trust::Authority(pem.into_bytes()));
        let mut target =
            Target::new(&self.url, credentials, &trust, self.job.timeout).map_err(misconfigured)?;
        for (name, value) in &counter.options().headers {
            let text = self.text(value)?;
            target.set_header(name, &text).map_err(misconfigured)?;
            if matches!(value, Value::Secret(_)) {
                self.header_secrets.get_or_insert_default().add(text.as_bytes());
            }
        }
        Ok(target)
    }

    fn optional_text(&mut self, value: Option<&Value>) -> Result<Option<String>, Failure> {
        value.map(|value| self.text(value)).transpose()
    }

    /// Hides credentials in an error text. A server may repeat them truncated or encoded, so that they can't be masked. So if credentials
    /// were sent, no part of its answer is quoted.
    fn redacted(&self, text: String) -> String {
        let has_secret =
            self.counter.options().headers.values().any(|value| matches!(value, Value::Secret(_)));
        let has_login = self.counter.username.is_some() || self.counter.token.is_some();
        if has_secret || has_login { without_quote(&text) } else { text }
    }

    async fn get(&mut self, dial: &impl Dial) -> Result<Exposed, Failure> {
        if self.counter.probe {
            let Probed { samples, failure } = self.probe(dial).await?;
            let status = samples.iter().find(|(labels, _)| labels.name() == "probe_http_status_code");
            self.http_status = status.map(|(_, status)| *status as u16).filter(|status| *status > 0);
            return Ok(Exposed::filtered(
                samples,
                failure.map(|failure| self.redacted(failure)),
                &self.counter.filter,
            ));
        }
        let target = self.request()?;
        let counter = Arc::clone(self.counter);
        let limit = self.job.timeout;
        // Limit the scrape to twice the series quota. Below that limit, the series that fit into the quota are still stored.
        let series_max = self.handle.read(|state| state.series().per_node_max()).max(SERIES_PER_NODE) * 2;
        let scraped = target.scrape(dial, Arc::new(move |metric| counter.filter.accepts(metric)), series_max);
        let Ok(scraped) = timeout(limit, scraped).await else {
            let reason = format!("{} did not answer within {limit:?}", without_query(&self.url));
            return Err(Failure::new(FailureKind::TimedOut, reason));
        };
        scraped.map(Exposed::whole).map_err(|error| {
            let kind = match error {
                rscaler_scrape::Error::TooLarge(_) => FailureKind::TooMuchOutput,
                rscaler_scrape::Error::Parse(_) => FailureKind::Parse,
                _ => FailureKind::Http,
            };
            Failure::new(kind, format!("{}: {}", without_query(&self.url), self.redacted(error.to_string())))
        })
    }

    async fn probe(&mut self, dial: &impl Dial) -> Result<Probed, Failure> {
        let options = self.counter.options();
        if options.is_tcp {
            let (host, port) = address(&self.url);
            let to = (host.trim_matches(['[', ']']), port.parse().map_err(misconfigured)?);
            return Ok(probe_port(dial, to, options.expect_text.as_deref(), self.job.timeout).await);
        }
        let expected =
            Expectation { statuses: options.expect_status.clone(), text: options.expect_text.clone() };
        Ok(self.request()?.probe(dial, &expected).await)
    }
}

/// Masks secrets in the values of labels.
fn masked(mut exposed: Exposed, secrets: &mut Option<Secrets>) -> Exposed {
    let Some(secrets) = secrets else { return exposed };
    for (labels, ..) in &mut exposed.scraped.samples {
        let values: Vec<_> =
            labels.iter().map(|(name, value)| (name, masked_value(name, value, secrets))).collect();
        *labels = Labels::new(values.iter().map(|(name, value)| (*name, value.as_str())));
    }
    exposed
}

fn masked_value(name: &str, value: &str, secrets: &mut Secrets) -> String {
    if name == NAME { value.to_string() } else { secrets.clean_text(value) }
}

/// The host as a URL writes it, and the port.
fn address(url: &str) -> (&str, &str) {
    let (scheme, rest) = url.split_once("://").unwrap_or_default();
    let authority = rest.split(['/', '?', '#']).next().unwrap_or_default();
    let with_port = authority.rsplit_once(':').filter(|(_, port)| !port.contains(']'));
    with_port.unwrap_or((authority, if scheme == "https" { "443" } else { "80" }))
}

/// Opens connections through the SSH connection to a node.
struct ThroughNode(Connection);

impl Dial for ThroughNode {
    async fn dial(&self, host: &str, port: u16) -> std::io::Result<Box<dyn Stream>> {
        Ok(Box::new(self.0.open_tcp(host, port).await.map_err(std::io::Error::other)?))
    }
}

fn without_quote(text: &str) -> String {
    text.split_once('"').map_or_else(|| text.to_string(), |(before, _)| format!("{before}\"***\""))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_body_of_an_answer_is_left_out_of_errors() {
        let error =
            rscaler_scrape::parse(b"bad token Basic b3BzOg==", rscaler_scrape::Format::Text, &|_| true, 9)
                .err();
        let message = without_quote(&error.map(|error| error.to_string()).unwrap_or_default());
        assert!(message.contains("line 1") && !message.contains("b3Bz"), "{message}");
    }

    #[test]
    fn an_instance_always_has_its_port() {
        let urls = ["http://a:9100/x:1", "https://a?b=c:1", "http://[::1]/", "http://[::1]:81"];
        assert_eq!(urls.map(address), [("a", "9100"), ("a", "443"), ("[::1]", "80"), ("[::1]", "81")]);
    }

    #[test]
    fn the_secret_of_a_header_is_not_stored_as_a_label() {
        let mut secrets = Secrets::default();
        secrets.add(b"k3y-of-ops");
        let samples = vec![(Labels::new([(NAME, "hits"), ("key", "k3y-of-ops"), ("path", "/")]), 1.0)];
        let exposed = masked(Exposed::filtered(samples, None, &Default::default()), &mut Some(secrets));
        assert_eq!(exposed.scraped.samples[0].0.to_string(), r#"hits{key="***", path="/"}"#);
    }
}
