//! The documents of counters that are useful for most JVMs.

use rscaler_types::Span;

const JVM: &str = include_str!("jvm.yaml");
const TOMCAT: &str = include_str!("tomcat.yaml");

/// Returns the documents for the hosts of these clusters, or for all hosts if `clusters` is empty.
pub fn counters(tomcat: bool, interval: Span, clusters: &[String]) -> String {
    let all = ["*".to_string()];
    let clusters = if clusters.is_empty() { &all } else { clusters };
    let clusters = serde_json::to_string(clusters).unwrap_or_default();
    let text = if tomcat { [JVM, TOMCAT].concat() } else { JVM.to_string() };
    text.replace("INTERVAL", &interval.to_string()).replace("CLUSTERS", &clusters)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn starter_counters_are_documents_that_the_api_reads() {
        let text = counters(true, Span::secs(15), &["web".to_string()]);
        let mut count = 0;
        for document in crate::parse(&text).unwrap() {
            let value = document.to_document();
            let draft = rscaler_types::read_document::<rscaler_types::Counter>(value).unwrap();
            rscaler_model::Counter::try_from(draft.spec).unwrap();
            count += 1;
        }
        assert_eq!(count, 18);
    }
}
