//! Reads counters whose series have labels, and gives those what Prometheus would: `job`, `instance` and `up`.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use rscaler_command::Command;
use rscaler_handle::Handle;
use rscaler_labels::{Labels, NAME};
use rscaler_model::{
    Actor, Counter, FailureKind, LinuxCounter, MetricFilter, MetricMetadata, Name, ScrapeCounter, Timestamp,
    Value, Via, level,
};
use rscaler_scrape::{Credentials, Dial, Direct, Format, Probed, Scraped, Stream, Target, Trust};
use rscaler_series::labelled::{
    SET_BYTES_MAX, TARGET_LABELS, read_set, write_packed_set, write_set, write_target,
};
use rscaler_series::{FUTURE_MS, KeyRef, SERIES_PER_NODE};
use rscaler_ssh::mask::Secrets;
use rscaler_ssh::{CheckEnd, Connection};
use tokio::time::timeout;

use super::endings::find_series;
use super::forward::forward;
use super::plan::{Job, Work};
use super::read_result::{Failure, Measured, ReadResult};
use super::round::Earlier;
use super::ssh::{LARGE_BYTES, Reader, Visit, misconfigured, quote};

/// The metrics that tell of the reading itself. An exporter's own of these names are left out.
const REPORT: [&str; 4] =
    ["up", "scrape_duration_seconds", "scrape_samples_scraped", "scrape_samples_post_metric_relabeling"];
/// Missing descriptions are looked for when there are new series, and otherwise with one of this many readings.
const DESCRIBE_EVERY: i64 = 64;
const DESCRIBE_TIMEOUT: Duration = Duration::from_secs(2);

/// A counter of type `linux`.
#[derive(Debug)]
pub(super) struct Linux {
    script: String,
    counter: Arc<LinuxCounter>,
}

impl Linux {
    pub(super) fn new(counter: &LinuxCounter) -> Linux {
        Linux { script: rscaler_linux::script(&groups(counter)), counter: Arc::new(counter.clone()) }
    }
}

fn groups(counter: &LinuxCounter) -> Vec<&str> {
    counter.collect.iter().map(String::as_str).collect()
}

/// A reading that has succeeded, at least in part.
struct Exposed {
    scraped: Scraped,
    trouble: Option<String>,
}

impl Exposed {
    fn filtered(samples: Vec<(Labels, f64)>, trouble: Option<String>, filter: &MetricFilter) -> Exposed {
        let scraped = samples.len();
        let kept = samples.into_iter().filter(|(labels, _)| filter.accepts(labels.name()));
        let samples = kept.map(|(labels, value)| (labels, value, None)).collect();
        Exposed { scraped: Scraped { samples, scraped, metadata: Vec::new() }, trouble }
    }
}

/// `None` if the peer is shutting down.
pub(super) async fn read_linux(
    visit: &Visit<'_>,
    job: &Job,
    linux: &Linux,
    earlier: &Earlier,
) -> Option<ReadResult> {
    let (began, mut secrets) = (Instant::now(), visit.secrets());
    let read = match visit.run_script(job, &linux.script, rscaler_linux::OUTPUT_BYTES_MAX + 1).await {
        Ok(output) if output.end == CheckEnd::TimedOut => Err(Failure::new(
            FailureKind::TimedOut,
            format!("reading the node took longer than {:?}", job.timeout),
        )),
        Ok(output) => {
            let (counter, is_large) = (Arc::clone(&linux.counter), output.stdout.len() > LARGE_BYTES);
            let parse = move || rscaler_linux::parse(&output.stdout, &groups(&counter));
            match if is_large { tokio::task::spawn_blocking(parse).await.ok()? } else { parse() } {
                Ok(mut reading) => {
                    let stored = |labels: &Labels| last_stored(visit, job, labels);
                    earlier.cpu_times.lock().hide_steps_back(&mut reading.samples, stored);
                    Ok(Exposed::filtered(reading.samples, reading.trouble, &linux.counter.filter))
                }
                Err(why) => Err(Failure::new(
                    FailureKind::Parse,
                    format!("{why}{}", quote(&output.stderr, &mut secrets)),
                )),
            }
        }
        Err(failure) => Err(failure?),
    };
    Some(result(&job.counter, visit.node.as_str(), began, read, &mut secrets))
}

/// The newest value that a counter of type `linux` has stored with these labels.
fn last_stored(visit: &Visit<'_>, job: &Job, labels: &Labels) -> Option<f64> {
    let (counter, node, mut set) = (job.counter.as_str(), visit.node.as_str(), String::new());
    write_label_set(labels, &mut set);
    let key = KeyRef { counter, node, jvm: Some(&target(&job.counter, node)), instance: Some(&set) };
    visit.reader.handle.read(|state| Some(state.series().latest(state.series().id(key)?)?.1))
}

fn target(counter: &Name, instance: &str) -> String {
    let mut text = String::new();
    write_target(&mut [("instance", instance), ("job", counter.as_str())], &mut text);
    text
}

/// `None` if the peer is shutting down, or the node is gone.
pub(super) async fn scrape_node(
    visit: &Visit<'_>,
    job: &Job,
    scrape: &Arc<ScrapeCounter>,
) -> Option<ReadResult> {
    let handle = &visit.reader.handle;
    let host = handle.read(|state| state.node(visit.node).map(|node| node.hostname.to_string()))?;
    let host = if host.contains(':') && !host.starts_with('[') { format!("[{host}]") } else { host };
    let url = scrape.url.replace(ScrapeCounter::HOST, &host);
    if scrape.via == Via::Peer {
        return Some(scrape_url(handle, job, scrape, &url).await);
    }
    let (began, mut secrets) = (Instant::now(), visit.secrets());
    let read = match visit.connection(job).await {
        Ok(connection) => get(handle, job, scrape, &url, &Through(connection), &mut secrets).await,
        Err(failure) => Err(failure?),
    };
    // All nodes have the same loopback address, so that would not tell them apart.
    let instance = if scrape.probe { url.clone() } else { format!("{}:{}", visit.node, address(&url).1) };
    Some(result(&job.counter, &instance, began, read, &mut secrets))
}

/// Reads a URL from this peer.
pub(super) async fn scrape_url(
    handle: &Handle,
    job: &Job,
    scrape: &Arc<ScrapeCounter>,
    url: &str,
) -> ReadResult {
    let (began, mut secrets) = (Instant::now(), Secrets::default());
    let read = get(handle, job, scrape, url, &Direct, &mut secrets).await;
    let (host, port) = address(url);
    let instance = if scrape.probe { url.to_string() } else { format!("{host}:{port}") };
    result(&job.counter, &instance, began, read, &mut secrets)
}

/// Reads what this peer shows at `/metrics`.
pub(super) fn read_own(name: &Name, counter: &Counter, peer: &str, began: Instant, text: &str) -> ReadResult {
    let keep = |metric: &str| counter.filter().is_none_or(|filter| filter.accepts(metric));
    let read = rscaler_scrape::parse(text.as_bytes(), Format::OpenMetrics, &keep, SERIES_PER_NODE)
        .map(|scraped| Exposed { scraped, trouble: None })
        .map_err(|why| Failure::new(FailureKind::Parse, why.to_string()));
    result(name, peer, began, read, &mut Secrets::default())
}

/// The reading of a peer that is down.
pub(super) fn read_nothing(name: &Name, peer: &str) -> ReadResult {
    let failure = Failure::new(FailureKind::Http, "the peer is down");
    result(name, peer, Instant::now(), Err(failure), &mut Secrets::default())
}

/// The host as a URL writes it, and the port.
fn address(url: &str) -> (&str, &str) {
    let (scheme, rest) = url.split_once("://").unwrap_or_default();
    let authority = rest.split(['/', '?', '#']).next().unwrap_or_default();
    let with_port = authority.rsplit_once(':').filter(|(_, port)| !port.contains(']'));
    with_port.unwrap_or((authority, if scheme == "https" { "443" } else { "80" }))
}

/// Connects from a node.
struct Through(Connection);

impl Dial for Through {
    async fn dial(&self, host: &str, port: u16) -> std::io::Result<Box<dyn Stream>> {
        Ok(Box::new(self.0.open_tcp(host, port).await.map_err(std::io::Error::other)?))
    }
}

async fn get(
    handle: &Handle,
    job: &Job,
    scrape: &Arc<ScrapeCounter>,
    url: &str,
    dial: &impl Dial,
    secrets: &mut Secrets,
) -> Result<Exposed, Failure> {
    let mut text = |value: &Option<Value>| {
        let text =
            value.as_ref().map(|value| rscaler_inventory::text(handle, value, |secret| secrets.add(secret)));
        // A secret that was read from a file mostly ends with a line break.
        Ok(text
            .transpose()
            .map_err(misconfigured)?
            .map(|text| text.trim_end_matches(['\r', '\n']).to_string()))
    };
    let credentials = match (scrape.username.clone(), text(&scrape.token)?) {
        (Some(user), _) => Credentials::Basic { user, password: text(&scrape.password)?.unwrap_or_default() },
        (None, token) => token.map_or(Credentials::None, Credentials::Bearer),
    };
    let usual = if scrape.insecure { Trust::Anybody } else { Trust::System };
    let trust = text(&scrape.ca)?.map_or(usual, |pem| Trust::Authority(pem.into_bytes()));
    // A server may repeat the credentials, cut or encoded so that they can't be masked. So nothing of its answers is quoted.
    let may_quote = matches!(credentials, Credentials::None);
    let told = |text: String| if may_quote { text } else { without_quote(&text) };
    let target = Target::new(url, credentials, &trust, job.timeout).map_err(misconfigured)?;
    let late = || format!("{url} did not answer within {:?}", job.timeout);
    if scrape.probe {
        let Probed { samples, trouble } = target.probe(dial).await;
        return Ok(Exposed::filtered(samples, trouble.map(told), &scrape.filter));
    }
    let counter = Arc::clone(scrape);
    // Beyond the quota, the series that fit are stored. Far beyond it, they are not worth reading.
    let series_max = handle.read(|state| state.series().per_node_max()).max(SERIES_PER_NODE) * 2;
    let scraped = target.scrape(dial, Arc::new(move |metric| counter.filter.accepts(metric)), series_max);
    let scraped =
        timeout(job.timeout, scraped).await.map_err(|_| Failure::new(FailureKind::TimedOut, late()))?;
    scraped.map(|scraped| Exposed { scraped, trouble: None }).map_err(|error| {
        let kind = match error {
            rscaler_scrape::Error::TooLarge(_) => FailureKind::TooMuchOutput,
            rscaler_scrape::Error::Parse(_) => FailureKind::Parse,
            _ => FailureKind::Http,
        };
        Failure::new(kind, format!("{url}: {}", told(error.to_string())))
    })
}

fn without_quote(text: &str) -> String {
    text.split_once('"').map_or_else(|| text.to_string(), |(before, _)| format!("{before}\"***\""))
}

fn result(
    counter: &Name,
    instance: &str,
    began: Instant,
    read: Result<Exposed, Failure>,
    secrets: &mut Secrets,
) -> ReadResult {
    let mut text = target(counter, instance);
    let target: Arc<str> = text.as_str().into();
    let mut measured = |labels: &Labels, value, at| {
        text.clear();
        write_label_set(labels, &mut text);
        let instance =
            (text.len() <= SET_BYTES_MAX && !labels.name().contains('\0')).then(|| text.as_str().into())?;
        Some(Measured { jvm: Some(Arc::clone(&target)), instance: Some(instance), value, at, id: None })
    };
    let counts = read.as_ref().map_or([0; 2], |it| [it.scraped.scraped, it.scraped.samples.len()]);
    let values = [
        f64::from(read.is_ok()),
        began.elapsed().as_millis() as f64 / 1000.0,
        counts[0] as f64,
        counts[1] as f64,
    ];
    let report = REPORT.into_iter().zip(values);
    let report =
        report.filter_map(|(name, value)| measured(&Labels::new([(NAME, name)]), value, None)).collect();
    let Exposed { scraped, trouble } = match read {
        Ok(exposed) => exposed,
        Err(failure) => return ReadResult { report, ..ReadResult::failed(failure).cleaned(secrets) },
    };
    let is_ours = |labels: &Labels| REPORT.contains(&labels.name()) && labels.iter().count() == 1;
    let theirs: Vec<_> = scraped.samples.iter().filter(|(labels, ..)| !is_ours(labels)).collect();
    let kept: Vec<_> =
        theirs.iter().filter_map(|(labels, value, at)| measured(labels, *value, *at)).collect();
    let too_many = (kept.len() < theirs.len()).then(|| {
        format!(
            "{} series are left out, because they have more than 4 KiB of labels: see `drop`",
            theirs.len() - kept.len()
        )
    });
    let warning = too_many.or(trouble).map(|warning| secrets.clean_text(&warning));
    let metadata = scraped.metadata.into_iter().map(Into::into).collect();
    ReadResult { report, metadata, ..ReadResult::new(Ok(kept), warning) }
}

/// An exporter's own `job`, `instance`, `node` and `cluster` get the prefix `exported_`, as in Prometheus. So no host can pass
/// its series off as another's.
fn write_label_set(labels: &Labels, out: &mut String) {
    if let Some((metric, others)) = labels.split_name()
        && others.iter().all(|(name, _)| !TARGET_LABELS.contains(&name))
    {
        return write_packed_set(metric, others, out);
    }
    let others = || labels.iter().filter(|(name, _)| *name != NAME);
    let free = |name: &str| {
        let mut names =
            std::iter::successors(Some(name.to_string()), |name| Some(format!("exported_{name}")));
        names.find(|name| labels.get(name).is_empty()).unwrap_or_default()
    };
    let renamed: Vec<_> = others()
        .filter(|(name, _)| TARGET_LABELS.contains(name))
        .map(|(name, value)| (free(name), value))
        .collect();
    let kept = others().filter(|(name, _)| !TARGET_LABELS.contains(name));
    let mut all: Vec<_> = kept.chain(renamed.iter().map(|(name, value)| (name.as_str(), *value))).collect();
    write_set(labels.name(), &mut all, out);
}

/// Forwards a reading at `place`, and prepares what is kept for the log: finds its series, ends those that it lacks, and has new
/// metrics described.
pub(super) async fn settle(reader: &Reader, place: &str, job: &Job, tick: Timestamp, read: &mut ReadResult) {
    let (handle, is_labelled) = (&reader.handle, job.definition.is_labelled());
    if is_labelled {
        forward(reader, place, job, tick, read);
    }
    let is_whole = read.trouble().is_none();
    let (ended, raw_since, level) = handle.read(|state| {
        let measured = read.result.iter_mut().flatten().chain(&mut read.report);
        (
            find_series(state, job, (place, tick), measured, is_whole),
            state.series().raw_since(),
            state.level_in_log(),
        )
    });
    read.report.extend(ended);
    let is_untimely = |at: i64| at < raw_since || at > tick.0.saturating_add(FUTURE_MS);
    if read.result.iter().flatten().any(|measured| measured.at.is_some_and(is_untimely)) {
        let why =
            "samples are left out whose own time is older than `keep_raw`, or more than 5 minutes ahead";
        read.warning.get_or_insert_with(|| why.to_string());
    }
    // Older peers can't read that kind of failure.
    read.is_incomplete = (read.is_incomplete || is_labelled) && level >= level::LIVE_SERIES;
    let has_new = read.result.iter().flatten().chain(&read.report).any(|measured| measured.id.is_none());
    if !is_labelled || !has_new && tick.0 / job.interval_ms() % DESCRIBE_EVERY != 0 {
        return;
    }
    let mut described = std::mem::take(&mut read.metadata);
    if matches!(job.work, Work::Linux(_)) {
        let sets = read.result.iter().flatten().filter_map(|measured| measured.instance.as_deref());
        let metrics: BTreeSet<&str> = sets.map(|set| read_set(set).0).collect();
        described.extend(metrics.into_iter().filter_map(rscaler_linux::metadata).map(MetricMetadata::from));
    }
    handle.read(|state| described.retain(|it| state.wants_metadata(&job.counter, &it.metric)));
    let describe = async {
        for some in described.chunks(MetricMetadata::AT_ONCE_MAX) {
            let metrics = some.iter().map(MetricMetadata::shortened).collect();
            let command = Command::DescribeMetrics { counter: job.counter.clone(), metrics };
            // If this fails, a later reading tries again.
            let _ = handle.submit(Actor::Peer(handle.local()), command).await;
        }
    };
    let _ = timeout(DESCRIBE_TIMEOUT, describe).await;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn documents_may_name_exactly_the_groups_that_are_read() {
        let read: BTreeSet<_> =
            rscaler_linux::DEFAULT_GROUPS.iter().chain(rscaler_linux::EXTRA_GROUPS).copied().collect();
        assert_eq!(rscaler_types::LINUX_GROUPS.split(' ').collect::<BTreeSet<_>>(), read);
    }

    #[test]
    fn what_a_server_said_is_left_out() {
        let error =
            rscaler_scrape::parse(b"bad token Basic b3BzOg==", rscaler_scrape::Format::Text, &|_| true, 9)
                .err();
        let told = without_quote(&error.map(|error| error.to_string()).unwrap_or_default());
        assert!(told.contains("line 1") && !told.contains("b3Bz"), "{told}");
    }

    #[test]
    fn an_instance_always_has_its_port() {
        let urls = ["http://a:9100/x:1", "https://a?b=c:1", "http://[::1]/", "http://[::1]:81"];
        assert_eq!(urls.map(address), [("a", "9100"), ("a", "443"), ("[::1]", "80"), ("[::1]", "81")]);
    }

    #[test]
    fn labels_that_we_set_are_renamed_and_none_is_lost() {
        let mut set = String::new();
        write_label_set(
            &Labels::new([(NAME, "m"), ("node", "0"), ("job", "a"), ("exported_job", "b")]),
            &mut set,
        );
        let others: Vec<_> = read_set(&set).1.iter().collect();
        assert_eq!(others, [("exported_exported_job", "a"), ("exported_job", "b"), ("exported_node", "0")]);
    }
}
