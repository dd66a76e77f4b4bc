//! Reads a JVM once, as a counter of type `jvm` would, and reports what runs in it.

use std::sync::Arc;
use std::time::{Duration, Instant};

use rscaler_mbeans::builtin::{self, Builtin};

use super::{Address, Fault, FaultKind, Jvms};

const NO_HEAP: &str = "with this garbage collector, the hsperfdata file does not say how full the heap is now, so no trigger \
                       can watch that. JMX does";

/// What a JVM has reported about itself.
#[derive(Debug)]
pub struct Identity {
    /// The version of Java, if the JVM reports it.
    pub version: Option<String>,
    /// Whether it has the MBeans of a Tomcat.
    pub is_tomcat: bool,
    /// Why some metrics are missing.
    pub warning: Option<String>,
}

impl Jvms {
    /// Reads the built-in metrics once to find the version of Java and whether Tomcat runs. Takes at most `limit`.
    ///
    /// # Errors
    /// [`Fault`], if the JVM has yielded no metric.
    pub async fn identify(
        &self,
        jvm: (&str, &str),
        address: &Arc<Address>,
        limit: Duration,
    ) -> Result<Identity, Fault> {
        let began = Instant::now();
        let builtin = Builtin::new(|_| true);
        let metrics = builtin.metrics(&self.scrape(jvm, address, builtin.request(), limit).await?);
        if metrics.samples.is_empty() {
            return Err(Fault::no_metrics(metrics.problem));
        }
        let is_tomcat =
            metrics.samples.iter().any(|(labels, _)| labels.name().starts_with("tomcat_threadpool_"));
        let left = limit.saturating_sub(began.elapsed());
        let runtime = self.scrape(jvm, address, &builtin::runtime_request(), left).await.ok();
        let version = runtime.map(|answer| format!("{:.80}", builtin::runtime_info(&answer).get("version")));
        let version = version.filter(|version| version != "unknown");
        let has_heap = metrics.samples.iter().any(|(labels, _)| labels.name() == "jvm_memory_used_bytes");
        let no_heap = (!has_heap && !address.route.has_jmx()).then(|| NO_HEAP.to_string());
        Ok(Identity { version, is_tomcat, warning: metrics.problem.or(no_heap) })
    }
}

impl Fault {
    /// The fault of an agent that answers, but with none of the usual metrics. `problem` is the reason that it gave.
    pub fn no_metrics(problem: Option<String>) -> Fault {
        Fault::new(
            FaultKind::Unreachable,
            problem.as_deref().unwrap_or("it shows none of the MBeans of a JVM"),
        )
    }
}
