//! Reads one counter from all JVMs of a node, in parallel. A failing JVM does not affect the others.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use parking_lot::Mutex;
use rscaler_model::{FailureKind, JmxCounter, Name};
use rscaler_util::encodings::JvmNote;
use tokio::time::{Instant, sleep};

use super::parse::instance_name;
use super::read_result::{Failure, Measured, ReadResult};
use rscaler_inventory::JvmTargets;
use rscaler_jvm::{Fault, FaultKind, Jvms, Readings};

/// How many JVMs a failure's reason lists.
const NAMED_MAX: usize = 3;
/// At most this many previous values are kept for one counter on one node, to compute their growth.
const RATES_MAX: usize = 4096;

pub(super) struct JmxReader {
    pub(super) targets: Arc<JvmTargets>,
    pub(super) jvms: Arc<Jvms>,
}

/// For a `rate` counter, a peer that has just taken over a node does not know the previous values. It then reads again after
/// this time, so that the first reading already yields samples.
const SECOND_READING: Duration = Duration::from_secs(1);

/// This MBean attribute changes when a JVM restarts, so it is used to detect restarts.
const START_TIME: (&str, &str) = ("java.lang:type=Runtime", "StartTime");

/// The last values of a `rate` counter, keyed by JVM and instance. Its samples are the growth per second.
#[derive(Default)]
pub(super) struct Rates(Mutex<HashMap<(Name, Option<String>), Count>>);

#[derive(Clone, Copy)]
struct Count {
    value: f64,
    at: Instant,
    /// When the JVM was started, if it reports that.
    started: Option<f64>,
}

impl Rates {
    fn knows_any(&self) -> bool {
        !self.0.lock().is_empty()
    }

    /// Returns the growth per second since the last reading. Returns `None` for the first reading, and if the count may have been reset,
    /// because the growth is then unknown.
    fn growth(&self, key: (Name, Option<String>), now: Count) -> Option<f64> {
        let mut last = self.0.lock();
        if last.len() >= RATES_MAX && !last.contains_key(&key) {
            last.clear();
        }
        let started = now.started.or_else(|| last.get(&key)?.started);
        let before = last.insert(key, Count { started, ..now })?;
        let seconds = now.at.checked_duration_since(before.at)?.as_secs_f64();
        let is_restarted = before.started.is_some() && before.started != started;
        // A count that has overflowed is negative, so a reset to 0 makes it larger.
        let is_reset = now.value < before.value || (before.value < 0.0 && now.value >= 0.0);
        (!is_restarted && !is_reset && seconds > 0.0).then(|| (now.value - before.value) / seconds)
    }
}

/// The values from one JVM, and for a `rate` counter when the JVM was started.
type OfJvm = Result<(Readings, Option<f64>), Fault>;

impl JmxReader {
    /// Reads a counter from all JVMs of a node. Takes at most `limit`, or twice that plus a second for the first reading of a
    /// `rate` counter. Cancel safe.
    pub(super) async fn read(
        &self,
        node: &Name,
        counter: &JmxCounter,
        rates: &Rates,
        limit: Duration,
    ) -> ReadResult {
        let outcome = self.read_once(node, counter, rates, limit).await;
        match &outcome.result {
            Ok(measured) if measured.is_empty() && rates.knows_any() => {
                sleep(SECOND_READING).await;
                self.read_once(node, counter, rates, limit).await
            }
            _ => outcome,
        }
    }

    async fn read_once(
        &self,
        node: &Name,
        counter: &JmxCounter,
        rates: &Rates,
        limit: Duration,
    ) -> ReadResult {
        // A JVM without JMX is skipped and is not a failure, because the counter applies to a whole cluster.
        let (jvms, others): (Vec<_>, Vec<_>) =
            self.targets.jvms(node).into_iter().partition(|jvm| self.targets.has_jmx(jvm));
        if let ([], [other, ..]) = (jvms.as_slice(), others.as_slice()) {
            return ReadResult::new(Ok(Vec::new()), Some(self.failure(other, &Fault::no_jmx()).reason));
        }
        let read = jvms.iter().map(|jvm| self.one(node, jvm, counter, limit));
        let read = join_all(read).await;
        self.join(counter, rates, jvms.into_iter().zip(read))
    }

    async fn one(&self, node: &Name, jvm: &Name, counter: &JmxCounter, limit: Duration) -> OfJvm {
        let address = self.targets.address(node, jvm);
        let address = address.map_err(|error| Fault::new(FaultKind::Invalid, error.to_string()))?;
        let value = (counter.attribute.as_str(), counter.key.as_deref().unwrap_or_default());
        let jvm = (node.as_str(), jvm.as_str());
        let started = async {
            if !counter.rate {
                return None;
            }
            let read = self.jvms.read(jvm, &address, START_TIME.0, (START_TIME.1, ""), limit).await;
            read.ok()?.values.first().map(|reading| reading.value)
        };
        // Await both reads together, so that they are combined into one request.
        let (readings, started) =
            tokio::join!(self.jvms.read(jvm, &address, &counter.mbean, value, limit), started);
        Ok((readings?, started))
    }

    fn join(
        &self,
        counter: &JmxCounter,
        rates: &Rates,
        read: impl Iterator<Item = (Name, OfJvm)>,
    ) -> ReadResult {
        let mut measured = Vec::new();
        let mut failed: Vec<(Name, Fault)> = Vec::new();
        let mut warnings = Vec::new();
        let mut whole_jvms = Vec::new();
        let mut is_read = false;
        let mut is_incomplete = false;
        for (jvm, result) in read {
            let (readings, started) = match result {
                Ok(read) => read,
                Err(fault) => {
                    is_incomplete |= is_of_whole_jvm(fault.kind);
                    failed.push((jvm, fault));
                    continue;
                }
            };
            is_read = true;
            if readings.faults.is_none() && readings.beyond == 0 {
                whole_jvms.push(jvm.clone());
            }
            if let Some((fault, count)) = &readings.faults {
                let reason = format!("{count} MBeans could not be read, for example: {fault}");
                warnings.push(JvmNote::warning(jvm.as_str(), &reason).to_string());
            }
            if readings.beyond > 0 {
                is_incomplete = true;
                let reason = format!("{} more matching MBeans were not read", readings.beyond);
                warnings.push(JvmNote::warning(jvm.as_str(), &reason).to_string());
            }
            for reading in readings.values {
                let instance = reading.instance.map(|instance| instance_name(&instance));
                let count = Count { value: reading.value, at: reading.at, started };
                let value = match counter.rate {
                    true => rates.growth((jvm.clone(), instance.clone()), count),
                    false => Some(reading.value),
                };
                let Some(value) = value else { continue };
                measured.push(Measured {
                    target_labels: Some(Arc::clone(jvm.as_arc())),
                    own_labels: instance.map(Arc::from),
                    value,
                    ..Measured::default()
                });
            }
        }
        let shown = failed.iter().take(NAMED_MAX).map(|(jvm, fault)| self.failure(jvm, fault).reason);
        let mut shown: Vec<String> = shown.collect();
        if failed.len() > NAMED_MAX {
            shown.push(format!("and {} more", failed.len() - NAMED_MAX));
        }
        match failed.first() {
            Some((_, fault)) if !is_read => {
                ReadResult::failed(Failure::new(failure_kind(fault.kind), shown.join(JvmNote::SEPARATOR)))
            }
            _ => {
                warnings.extend(shown);
                let warning = Some(warnings.join(JvmNote::SEPARATOR)).filter(|warning| !warning.is_empty());
                ReadResult { is_incomplete, whole_jvms, ..ReadResult::new(Ok(measured), warning) }
            }
        }
    }

    pub(super) fn failure(&self, jvm: &Name, fault: &Fault) -> Failure {
        let reason = self.targets.reason(fault);
        let note =
            JvmNote { jvm: jvm.as_str(), unreachable: fault.kind == FaultKind::Unreachable, reason: &reason };
        Failure::new(failure_kind(fault.kind), note.to_string())
    }
}

/// Whether a fault concerns the whole JVM. The JVMs of a host differ, so it is normal that one lacks an MBean.
fn is_of_whole_jvm(kind: FaultKind) -> bool {
    use FaultKind::{Authentication, NoJava, TimedOut, Unreachable};
    matches!(kind, Unreachable | Authentication | TimedOut | NoJava)
}

fn failure_kind(kind: FaultKind) -> FailureKind {
    match kind {
        FaultKind::Unreachable | FaultKind::Unavailable => FailureKind::JvmUnreachable,
        FaultKind::Authentication => FailureKind::JvmAuthentication,
        FaultKind::Missing => FailureKind::Missing,
        FaultKind::Threw => FailureKind::Threw,
        FaultKind::NotANumber => FailureKind::Parse,
        FaultKind::TooLarge => FailureKind::TooMuchOutput,
        FaultKind::TimedOut => FailureKind::TimedOut,
        FaultKind::Invalid => FailureKind::Configuration,
        FaultKind::NoJava => FailureKind::NoJava,
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rscaler_model::{JvmProfile, JvmTransport, Node, Spec};
    use serde_json::json;

    use super::*;
    use rscaler_inventory::testing::{World, name};
    use rscaler_test_support::jolokia::jolokia;
    use rscaler_test_support::jvms::free_port;

    const LIMIT: Duration = Duration::from_secs(10);

    /// The reader of a host `web01` with Jolokia agents at these ports.
    async fn reader(world: &World, jvms: &[(&str, u16)]) -> JmxReader {
        for (jvm, port) in jvms {
            let profile = JvmProfile {
                port: Some(*port),
                url: None,
                user: None,
                password: None,
                tls: false,
                trust_store: None,
                trust_store_password: None,
                tls_server_name: None,
                transport: JvmTransport::Jolokia,
                process: None,
            };
            world.put(jvm, Spec::JvmProfile(Box::new(profile))).await;
        }
        let node = Node {
            cluster: name("web"),
            hostname: "127.0.0.1".to_string(),
            port: None,
            ssh_profile: None,
            jvms: jvms.iter().map(|(jvm, _)| name(jvm)).collect(),
            peer_labels: Default::default(),
        };
        world.put("web01", Spec::Node(node)).await;
        let (targets, jvms) = world.jvms();
        JmxReader { targets, jvms }
    }

    fn count(rate: bool) -> JmxCounter {
        JmxCounter { mbean: "a:b=c".to_string(), attribute: "Count".to_string(), key: None, rate }
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn the_first_reading_of_a_rate_is_a_sample() {
        let world = World::start().await;
        let mut total = 0;
        let port = jolokia(move || {
            total += 10;
            json!([{"status": 200, "value": {"Count": total}}, {"status": 200, "value": {"StartTime": 1}}])
        });
        let reader = reader(&world, &[("app", port.await)]).await;
        let outcome = reader.read(&name("web01"), &count(true), &Rates::default(), LIMIT).await;
        let measured = outcome.result.unwrap();
        assert!(measured.len() == 1 && measured[0].value > 0.0, "{measured:?}");
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_dead_jvm_beside_a_live_one_makes_the_reading_incomplete() {
        let world = World::start().await;
        let alive = jolokia(|| json!([{"status": 200, "value": {"Count": 7}}])).await;
        let reader = reader(&world, &[("app", alive), ("gone", free_port())]).await;
        let outcome = reader.read(&name("web01"), &count(false), &Rates::default(), LIMIT).await;
        assert!(outcome.is_incomplete);
        assert!(outcome.warning.unwrap().starts_with("jvm `gone` does not answer: "));
        assert_eq!(outcome.result.unwrap().len(), 1);
    }

    #[test]
    fn growth_is_per_second_and_a_reset_yields_none() {
        let rates = Rates::default();
        let begin = Instant::now();
        let growth = |instance: &str, seconds, value, started| {
            let count = Count { value, at: begin + Duration::from_secs(seconds), started };
            rates.growth((name("app"), Some(instance.to_string())), count)
        };
        for (seconds, (what, value, started, expected)) in (0..).step_by(10).zip([
            ("the first", 100.0, None, None),
            ("growth", 150.0, Some(1.0), Some(5.0)),
            ("no growth", 150.0, Some(1.0), Some(0.0)),
            ("a reset", 3.0, Some(1.0), None),
            ("an unknown start", 23.0, None, Some(2.0)),
            ("a restart with a larger count", 2e9, Some(2.0), None),
            ("an overflow", -2e9, Some(2.0), None),
            ("after the overflow", -2e9 + 10.0, Some(2.0), Some(1.0)),
            ("a reset after the overflow", 0.0, Some(2.0), None),
            ("after that", 30.0, Some(2.0), Some(3.0)),
        ]) {
            assert_eq!(growth("a", seconds, value, started), expected, "{what}");
        }
        assert_eq!(growth("b", 200, 50.0, Some(2.0)), None, "each instance for itself");
    }
}
