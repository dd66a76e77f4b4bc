//! Checks whether the peers work together, how clients reach each of them, and what each finds on its own machine.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use base64::Engine as _;
use futures::future::join_all;
use jiff::{SignedDuration, Timestamp};
use rscaler_client::{Client, Error, Trust};
use rscaler_server::server::{Certificate, Issuer};
use rscaler_types::{Diagnosis, DiagnosisFinding as Finding, Peer, PeerRole};
use tokio::time::timeout;

use super::unanswered;
use crate::diagnosis::check_expiry;
use rscaler_cli::connection;
use rscaler_cli::context::{Context, Where};
use rscaler_cli::output::age;
use rscaler_cli::plane::{peers, status};

/// How long a peer may take to answer a readiness check.
const READY_TIMEOUT: Duration = Duration::from_secs(10);
/// A clock that differs by more than this from that of this machine is reported.
const CLOCK_TOLERANCE: SignedDuration = SignedDuration::from_secs(2);
const SET_CLOCK: &str = "synchronise its clock: `sudo timedatectl set-ntp true`";

/// What the control plane can do now.
#[derive(Clone, Copy)]
pub(super) struct Abilities {
    /// Whether there is a leader. Without one, nothing is read or run, and the information about work is out of date.
    pub has_leader: bool,
    /// Whether a live peer has Java.
    pub java: bool,
    /// Whether a live peer runs scripts, if that is known.
    pub scripts: Option<bool>,
}

/// A peer's diagnosis, with the times on this machine's clock at which it was requested and received.
struct Answer {
    diagnosis: Diagnosis,
    sent: Timestamp,
    received: Timestamp,
}

/// The answer of a peer's API to a readiness check.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Readiness {
    Silent,
    Unready,
    Ready,
}

pub(super) async fn check(at: &Where, client: &Client, mut all: Vec<Peer>) -> (Vec<Finding>, Abilities) {
    let mut of_apis = check_apis(at, &all).await;
    // List the peers again, and repeat the check if their liveness has changed. A peer that has just frozen still counts as alive for a
    // moment, but no longer by the time that the request to its API has timed out.
    if let Some(now) = client.peers().await.ok().filter(|now| liveness(now) != liveness(&all)) {
        of_apis = check_apis(at, &now).await;
        all = now;
    }
    let all = &all[..];
    let has_leader = status::check_leader(all).is_ok();
    let mut findings = Vec::new();
    let mut running = Vec::new();
    for (peer, (found, readiness)) in all.iter().zip(of_apis) {
        // A peer counts as alive only with a session, and it gets one only from a leader.
        let runs = peer.alive || readiness != Readiness::Silent || peer.as_of.is_some();
        running.extend(runs.then_some(peer));
        let found = check_member(peer, runs, readiness, has_leader).into_iter().chain(found);
        findings.extend(found.map(|finding| finding.of(&peer.name)));
    }
    findings.insert(0, check_quorum(all, &running, has_leader));
    findings.extend(check_steadiness(client).await);
    let answers = join_all(running.iter().map(|peer| ask(client, peer))).await;
    let mut builds: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for (peer, answer) in running.iter().zip(&answers) {
        let build = answer.as_ref().map_or(&peer.version, |answer| &answer.diagnosis.build);
        if !build.is_empty() {
            builds.entry(build).or_default().push(&peer.name);
        }
        let mut found = vec![check_clock(peer, answer.as_ref().ok())];
        match answer {
            Ok(answer) => found.extend(answer.diagnosis.findings.clone()),
            Err(error) => {
                found
                    .extend(["disks", "java", "python", "confinement"].map(|check| unanswered(check, error)));
            }
        }
        findings.extend(found.into_iter().map(|finding| finding.of(&peer.name)));
    }
    let is_complete = answers.iter().all(Result::is_ok);
    findings.extend(check_versions(all, &builds, is_complete));
    let scripts = is_complete.then(|| answers.iter().flatten().any(|answer| answer.diagnosis.runs_scripts));
    (findings, Abilities { has_leader, java: running.iter().any(|peer| peer.jmx), scripts })
}

fn liveness(peers: &[Peer]) -> Vec<bool> {
    peers.iter().map(|peer| peer.alive).collect()
}

async fn ask(client: &Client, peer: &Peer) -> Result<Answer, Error> {
    let sent = Timestamp::now();
    let diagnosis = client.diagnose_peer(peer.id).await?;
    Ok(Answer { diagnosis, sent, received: Timestamp::now() })
}

/// Checks that the control plane has a leader, and can lose a peer.
///
/// - `peers` fails: There is no leader.
/// - `peers` warns: There are fewer than three voters.
fn check_quorum(all: &[Peer], running: &[&Peer], has_leader: bool) -> Finding {
    const CHECK: &str = "peers";
    let voters = all.iter().filter(|peer| peer.role != PeerRole::Learner).count();
    if !has_leader {
        let up = running.iter().filter(|peer| peer.role != PeerRole::Learner).count();
        Finding::failed(
            CHECK,
            format!("no leader, so nothing is read, run or changed; voters that run: {up} of {voters}"),
            "start the other peers, and let them reach each other. If most are permanently lost, see `rscaler recover --help`",
        )
    } else if voters < 3 {
        let message = format!("with {voters} of at least 3 voters, the control plane stops if one fails");
        Finding::warning(CHECK, message, "add peers: `rscaler peers token`")
    } else {
        let alive = all.iter().filter(|peer| peer.alive).count();
        Finding::ok(CHECK, format!("{alive} of {} are alive, and there is a leader", all.len()))
    }
}

/// Reports the likely causes of repeated disruptions.
///
/// - `steadiness` warns: Unplanned elections or outages of peers repeat. The message names the likely cause.
/// - `steadiness` warns: Such disruptions have more than one likely cause. Each further cause gets its own line.
async fn check_steadiness(client: &Client) -> Vec<Finding> {
    const CHECK: &str = "steadiness";
    let steadiness = match client.steadiness().await {
        Ok(steadiness) => steadiness,
        Err(error) => return vec![unanswered(CHECK, &error)],
    };
    let what = &steadiness.message;
    match &steadiness.causes[..] {
        [] => vec![Finding::ok(CHECK, what)],
        [first, others @ ..] => {
            let message = format!("{what}; likely cause: {}", first.message);
            if !steadiness.unsteady {
                return vec![Finding::ok(CHECK, message)];
            }
            let others = others.iter().map(|other| Finding::warning(CHECK, &other.message, &other.advice));
            [Finding::warning(CHECK, message, &first.advice)].into_iter().chain(others).collect()
        }
    }
}

/// Checks that a peer takes part in the control plane.
///
/// - `peers` fails: A peer is down, or out of reach.
/// - `peers` fails: A peer answers as a member of another control plane.
/// - `peers` fails: A peer runs, but is cut off from the others.
/// - `peers` warns: A peer is drained.
/// - `peers` warns: A peer has not received the current encryption keys.
/// - `disks` fails: A peer refuses writes.
fn check_member(peer: &Peer, runs: bool, readiness: Readiness, has_leader: bool) -> Vec<Finding> {
    const CHECK: &str = "peers";
    let Peer { name, peer: address, .. } = peer;
    let mut findings = Vec::new();
    if !runs {
        let mut advice = "run `sudo rscaler doctor` on its machine".to_string();
        if has_leader {
            advice += &format!(". If it is permanently gone: `rscaler peers remove {name}`");
        }
        findings.push(Finding::failed(CHECK, "is down or out of reach", advice));
    } else if !peer.alive && has_leader && readiness == Readiness::Ready {
        // A peer is only ready if it has a leader. Our leader does not hear from this peer, so it belongs to another control plane.
        let advice = format!(
            "if a backup was restored there, keep its data: the other peers must join it. Otherwise, unless it is just starting, \
             it has lost its data and was started with `bootstrap`: stop it, run `rscaler peers remove {name}`, and let it join \
             with an empty data directory"
        );
        findings.push(Finding::failed(CHECK, "answers as a peer of another control plane", advice));
    } else if !peer.alive && has_leader {
        let advice =
            format!("unless it is just starting, let the other peers reach {address}, and let it reach them");
        findings.push(Finding::failed(CHECK, "runs, but takes no part in the control plane", advice));
    } else if peer.draining {
        findings.push(Finding::warning(
            CHECK,
            "is drained and gets no work",
            format!("`rscaler peers resume {name}`"),
        ));
    }
    if peer.alive && !peer.has_keys {
        findings.push(Finding::warning(
            CHECK,
            "has not received the new keys yet",
            "if that lasts, read its log",
        ));
    }
    if let Some(why) = &peer.refuses {
        findings.push(Finding::failed("disks", format!("takes no writes: {why}"), "free space on its disk"));
    }
    findings
}

async fn check_apis(at: &Where, all: &[Peer]) -> Vec<(Vec<Finding>, Readiness)> {
    let has_leader = status::check_leader(all).is_ok();
    join_all(all.iter().map(|peer| check_api(at, peer, has_leader))).await
}

/// Connects to a peer as a client would, but without the token.
///
/// - `peers` fails: A peer's setting `api_url` is not a URL.
/// - `peers` fails: A peer is not ready to serve requests.
/// - `certificates` fails: The command line does not trust the certificate of a peer's API.
async fn check_api(at: &Where, peer: &Peer, has_leader: bool) -> (Vec<Finding>, Readiness) {
    let place = at.resolve().map(|place| Context { api: peer.api.clone(), token: None, ..place });
    let Ok(client) = place.and_then(connection::connect_without_retries) else {
        let message = format!("its address `{}` is not a URL", peer.api);
        return (vec![Finding::failed("peers", message, "correct its setting `api_url`")], Readiness::Silent);
    };
    let (ready, served) = tokio::join!(timeout(READY_TIMEOUT, client.ready()), served_certificate(&peer.api));
    let readiness = match ready {
        Ok(Ok(())) => Readiness::Ready,
        Ok(Err(Error::Problem(_))) => Readiness::Unready,
        _ => Readiness::Silent,
    };
    let problem = match ready {
        Ok(Ok(())) => None,
        // The lack of a leader is reported once for all peers.
        Ok(Err(Error::Problem(problem))) if !has_leader && is_about_leader(&problem) => None,
        Ok(Err(Error::Problem(problem))) => {
            Some(Finding::failed("peers", problem.detail, "read its log: `journalctl -u rscaler`"))
        }
        Ok(Err(error @ Error::Untrusted(_))) => Some(Finding::failed(
            "certificates",
            error.to_string(),
            "give --ca the authority's certificate: `ca.crt` in a peer's data directory, unless you have set `api_cert`",
        )),
        Ok(Err(error)) => out_of_reach(peer, &error.to_string()),
        Err(_) => out_of_reach(peer, &format!("{} does not answer in time", peer.api)),
    };
    let certificate = match served {
        Some(certificate) => check_certificate(&certificate),
        None if peer.api.starts_with("http://") => Finding::ok("certificates", "none: its API is plain HTTP"),
        None => Finding::skipped("certificates", "not checked: its API does not answer"),
    };
    (problem.into_iter().chain([certificate]).collect(), readiness)
}

fn is_about_leader(problem: &rscaler_types::Problem) -> bool {
    problem.errors.iter().all(|error| error.pointer == "/leader")
}

/// Warns that the peer's API can't be reached, unless the peer is not alive anyway.
///
/// - `peers` warns: A peer is alive, but the machine on which you run the doctor can't reach its API.
fn out_of_reach(peer: &Peer, why: &str) -> Option<Finding> {
    if !peer.alive {
        return None;
    }
    let advice = "open its port in the firewall, or set `api_url` to the address that clients use";
    Some(Finding::warning("peers", format!("its API can't be reached from here: {why}"), advice))
}

/// Checks the certificate that a peer's API presents.
///
/// - `certificates` warns: The certificate of a peer's API is self-signed, and not signed by the control plane's authority.
fn check_certificate(certificate: &Certificate) -> Finding {
    match certificate.issuer() {
        Ok(Issuer::Authority) => Finding::ok("certificates", "signed by the control plane's authority"),
        Ok(Issuer::Itself) => Finding::warning(
            "certificates",
            "self-signed by an earlier release, so curl and others need a file just for this peer",
            "give its clients `ca.crt` from its data directory; then delete `api.crt` there, and restart the peer",
        ),
        _ => check_expiry("the API's certificate", certificate),
    }
}

/// Fetches the certificate that an API presents, whether it is trusted or not. Nothing secret is sent.
async fn served_certificate(api: &str) -> Option<Certificate> {
    let http = reqwest::Client::builder().tls_backend_preconfigured(Trust::Insecure.client_config().ok()?);
    let http = http.tls_info(true).no_proxy().redirect(reqwest::redirect::Policy::none());
    let answer = http.timeout(READY_TIMEOUT).build().ok()?.get(format!("{api}/healthz")).send().await.ok()?;
    let der = answer.extensions().get::<reqwest::tls::TlsInfo>()?.peer_certificate()?;
    let text = base64::engine::general_purpose::STANDARD.encode(der);
    let certificate_pem = format!("-----BEGIN CERTIFICATE-----\n{text}\n-----END CERTIFICATE-----\n");
    Some(Certificate { certificate_pem, key_pem: String::new() })
}

/// Compares a peer's clock with those of the control plane and of this machine.
///
/// - `clocks` fails: A peer's clock differs by more than 5 seconds from the time on which most peers agree.
/// - `clocks` warns: A peer's clock differs by more than 2 seconds from that of the machine on which you run the doctor.
fn check_clock(peer: &Peer, answer: Option<&Answer>) -> Finding {
    const CHECK: &str = "clocks";
    if let Some(ahead) = peer.clock_ahead_ms {
        return Finding::failed(
            CHECK,
            describe_clock_offset(SignedDuration::from_millis(ahead), "the control plane's"),
            SET_CLOCK,
        );
    }
    let Some(Answer { diagnosis, sent, received }) = answer else {
        return Finding::ok(CHECK, "agrees with the control plane's");
    };
    // If the peer's clock is correct, its time lies between our request and its answer, however long these took.
    let time = diagnosis.time.to_jiff();
    let ahead = time.duration_since(time.clamp(*sent, *received.max(sent)));
    if ahead.abs() > CLOCK_TOLERANCE {
        let advice = "synchronise the clocks of both machines: `sudo timedatectl set-ntp true`";
        return Finding::warning(CHECK, describe_clock_offset(ahead, "this machine's"), advice);
    }
    Finding::ok(CHECK, "agrees with the control plane's and with this machine's")
}

fn describe_clock_offset(ahead: SignedDuration, other_clock: &str) -> String {
    let side = if ahead.is_negative() { "behind" } else { "ahead of" };
    format!("its clock is {} {side} {other_clock}", age(ahead.as_secs().abs()))
}

/// Checks the versions of the peers. `builds` has the names of the live peers by version. If `is_complete` is false, some versions lack
/// their commit.
///
/// - `versions` warns: Some peers run an older release, so the features of the newer one are refused.
/// - `versions` warns: The peers were not all built from the same commit.
/// - `versions` warns: The command line was built from another commit than the peers.
fn check_versions(all: &[Peer], builds: &BTreeMap<&str, Vec<&str>>, is_complete: bool) -> Vec<Finding> {
    const CHECK: &str = "versions";
    let upgrade = "install the same package everywhere, one peer after the other";
    let listed: Vec<String> =
        builds.iter().map(|(build, names)| format!("{build} on {}", names.join(", "))).collect();
    let numbers: BTreeSet<_> = builds.keys().map(|build| build.split(' ').next()).collect();
    let mut findings = vec![match peers::upgrade_notice(all) {
        Some(notice) => Finding::warning(CHECK, notice, upgrade),
        None if numbers.len() > 1 || is_complete && builds.len() > 1 => {
            Finding::warning(CHECK, format!("the peers differ: {}", listed.join("; ")), upgrade)
        }
        None if builds.is_empty() => Finding::skipped(CHECK, "not checked: no peer has reported its version"),
        None => Finding::ok(CHECK, listed.join("; ")),
    }];
    if is_complete && !builds.is_empty() && !builds.contains_key(crate::VERSION) {
        let message = format!("this command line is {}, unlike the peers", crate::VERSION);
        findings.push(Finding::warning(
            CHECK,
            message,
            "upgrade the older one. A peer needs a restart after that",
        ));
    }
    findings
}

#[cfg(test)]
mod tests {
    use rscaler_types::{DiagnosisStatus, Time};

    use super::*;

    fn peer(id: u64) -> Peer {
        let peer = serde_json::json!({
            "id": id, "name": format!("p{id}"), "api": "", "peer": "", "role": "voter", "wanted_role": "voter", "term": 1,
            "version": "", "feature_level": 1, "tasks": 0, "nodes": 0, "alive": true, "draining": false, "jmx": false,
            "has_keys": true, "joined": "2026-01-01T00:00:00Z",
        });
        serde_json::from_value(peer).unwrap()
    }

    #[test]
    fn a_slow_answer_is_not_taken_for_a_wrong_clock() {
        let checked = |second: i64| {
            let time = Time(rscaler_model::Timestamp(second * 1000));
            let diagnosis =
                Diagnosis { build: String::new(), time, runs_scripts: false, findings: Vec::new() };
            let sent = Timestamp::constant(100, 0);
            let received = Timestamp::constant(120, 0);
            check_clock(&peer(1), Some(&Answer { diagnosis, sent, received }))
        };
        assert_eq!([98, 110, 122].map(|second| checked(second).status), [DiagnosisStatus::Ok; 3]);
        assert_eq!(checked(90).message, "its clock is 10s behind this machine's");
        assert_eq!(checked(125).message, "its clock is 5s ahead of this machine's");
        let outvoted = check_clock(&Peer { clock_ahead_ms: Some(-60_000), ..peer(1) }, None);
        assert_eq!(
            (outvoted.status, &*outvoted.message),
            (DiagnosisStatus::Failed, "its clock is 60s behind the control plane's")
        );
    }

    #[test]
    fn peers_of_different_commits_are_named() {
        let builds = BTreeMap::from([(crate::VERSION, vec!["p1"]), ("0.0.9 (0123abcd)", vec!["p2"])]);
        let findings = check_versions(&[peer(1), peer(2)], &builds, true);
        assert_eq!((findings.len(), findings[0].status), (1, DiagnosisStatus::Warning));
        assert!(findings[0].message.contains("0.0.9 (0123abcd) on p2"), "{findings:?}");
    }
}
