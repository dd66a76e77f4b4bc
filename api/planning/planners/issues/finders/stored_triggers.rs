//! Finds out which series the expressions of stored triggers read.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::sync::Arc;

use rscaler_labels::{Matcher, NAME};
use rscaler_model::{Name, Object, Signal, Trigger};
use rscaler_promql::{Input, Query};

use super::readings::{Certificate, DAYS_LEFT};
use crate::issues::signals;

/// The metrics in which a probe stores when its certificate expires.
const CERTIFICATE_METRICS: [&str; 2] = [DAYS_LEFT, "probe_ssl_earliest_cert_expiry"];

/// An enabled trigger that is not built in.
pub struct StoredTrigger {
    pub name: Name,
    object: Arc<Object>,
    /// The expression is parsed on first use, because most rounds never need its selectors.
    selectors: OnceCell<Vec<Input>>,
}

impl StoredTrigger {
    pub fn new(name: Name, object: Arc<Object>) -> StoredTrigger {
        StoredTrigger { name, object, selectors: OnceCell::new() }
    }

    /// The signal of its alerts.
    pub fn signal(&self, counters: &BTreeMap<Name, Arc<Object>>) -> Option<Signal> {
        let mut inputs = Query::parse(self.expression()?).ok()?.inputs();
        inputs.made_labels.extend(self.object.meta.labels.keys().cloned());
        signals::of(&inputs, |name| counters.get(name)?.spec.get())
    }

    fn spec(&self) -> Option<&Trigger> {
        self.object.spec.get()
    }

    fn expression(&self) -> Option<&str> {
        Some(self.spec()?.expression()?.rule.expr.as_str())
    }

    /// The selectors from which its results can come. Those after an `unless` are not among them.
    fn selectors(&self) -> &[Input] {
        self.selectors.get_or_init(|| {
            let query = self.expression().and_then(|text| Query::parse(text).ok());
            query.map(|query| query.inputs().selectors).unwrap_or_default()
        })
    }
}

/// Finds a trigger that has receivers and reads the expiry of this certificate. Its threshold replaces the built-in one.
pub(super) fn watching_certificate(triggers: &[StoredTrigger], certificate: &Certificate) -> Option<Name> {
    let watching = triggers.iter().find(|trigger| {
        let Some(spec) = trigger.spec() else { return false };
        spec.covers(&certificate.source.cluster)
            && spec.notify.to.as_ref().is_none_or(|to| !to.is_empty())
            && trigger
                .expression()
                .is_some_and(|text| CERTIFICATE_METRICS.iter().any(|metric| text.contains(metric)))
            && trigger.selectors().iter().any(|selector| selects(&selector.matchers, certificate))
    });
    watching.map(|trigger| trigger.name.clone())
}

fn selects(matchers: &[Matcher], Certificate { source, labels, .. }: &Certificate) -> bool {
    matchers.iter().any(|matcher| matcher.name() == NAME)
        && matchers.iter().all(|matcher| match matcher.name() {
            NAME => CERTIFICATE_METRICS.iter().any(|metric| matcher.matches(metric)),
            "job" => matcher.matches(labels.get("job").map_or(source.counter.as_str(), String::as_str)),
            "node" => matcher.matches(source.node.as_ref().map_or("", Name::as_str)),
            "cluster" => matcher.matches(source.cluster.as_str()),
            label => matcher.matches(labels.get(label).map_or("", String::as_str)),
        })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::issues::finders::readings::Source;

    #[test]
    fn a_trigger_watches_only_the_certificates_that_it_selects() {
        let certificate = Certificate {
            source: Source {
                counter: Name::new("shop").unwrap(),
                node: None,
                cluster: Name::new("web").unwrap(),
            },
            labels: [("instance".to_string(), "https://shop.test/".to_string())].into(),
            days_left: 3.0,
            has_probe_failed: false,
        };
        for (expr, expected) in [
            ("probe_ssl_days_left{job='shop'} < 2", true),
            ("probe_ssl_earliest_cert_expiry{instance=~'.*shop.*'} < time()", true),
            ("probe_ssl_days_left{instance='https://blog.test/'} < 30", false),
            ("probe_ssl_days_left{env='staging'} < 30", false),
            ("probe_ssl_last_chain_info == 0", false),
            ("ssl_cert_not_after < time() unless probe_ssl_earliest_cert_expiry", false),
        ] {
            let inputs = Query::parse(expr).unwrap().inputs();
            assert_eq!(
                inputs.selectors.iter().any(|selector| selects(&selector.matchers, &certificate)),
                expected,
                "{expr}"
            );
        }
    }
}
