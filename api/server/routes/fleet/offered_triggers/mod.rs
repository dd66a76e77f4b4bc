//! The triggers that most fleets want. A summary says what is wrong and how much; the message adds the host and the time.

mod evidence;
mod hosts;
mod jvms;

pub(super) use self::hosts::OF_HOSTS;
pub(super) use self::jvms::{OF_JVMS, with_thread_dump};

/// The offer on which the others depend, so that a host that is down sends one message.
pub(super) const HOST_DOWN: &str = "host-down";

/// In its texts, `$linux` and `$jvm` keep the series of the counters of that type, and `$name` is the name of the trigger.
/// The name of a measure, such as `$cpu`, is its formula.
pub(crate) struct Offer {
    pub(super) id: &'static str,
    pub(super) title: &'static str,
    pub(super) description: &'static str,
    pub(super) severity: &'static str,
    pub(super) expr: &'static str,
    pub(super) summary: &'static str,
    pub(super) hold: &'static str,
    pub(super) interval: &'static str,
    /// The group of metrics that it needs, if that is not collected by default.
    pub(super) group: Option<&'static str>,
    /// The step that collects evidence when it fires, without the field `evidence`.
    pub(super) evidence: Option<fn() -> serde_json::Value>,
}

/// A text of an offer, for the trigger of this name.
pub(super) fn fill(text: &str, name: &str) -> String {
    let of_type = |kind: &str| format!("and on (job) rscaler_counter_info{{type='{kind}'}}");
    let text = rscaler_model::measures::expand(text, "2m");
    text.replace("$linux", &of_type("linux")).replace("$jvm", &of_type("jvm")).replace("$name", name)
}

const USUAL: Offer = Offer {
    id: "",
    title: "",
    description: "",
    severity: "warning",
    expr: "",
    summary: "",
    hold: "5m",
    interval: "30s",
    group: None,
    evidence: None,
};

#[cfg(test)]
mod tests {
    use rscaler_promql::{Memory, Options, Query, Value};
    use rscaler_types::{Document, Trigger, read_document};
    use serde_json::json;

    use super::*;

    /// Whether the offer has a result, given series of one host. Each is its labels, as in `__name__=up job=jvm`, and its value.
    /// With `fall`, the first series was higher by that much a minute before.
    pub(super) fn holds_after(id: &str, series: &[(&str, f64)], fall: f64) -> bool {
        let mut memory = Memory::default();
        for (at, (labels, value)) in series.iter().enumerate() {
            let labels = labels.split(' ').filter_map(|it| it.split_once('=')).chain([("node", "web01")]);
            let before = if at == 0 { value + fall } else { *value };
            memory.add(rscaler_labels::Labels::new(labels), [(-60_000, before), (0, *value)]);
        }
        for kind in ["linux", "jvm"] {
            memory.add(
                rscaler_labels::Labels::new([
                    ("__name__", "rscaler_counter_info"),
                    ("job", kind),
                    ("type", kind),
                ]),
                [(0, 1.0)],
            );
        }
        OF_HOSTS.iter().chain(OF_JVMS).filter(|it| it.id == id).any(|offer| {
            let expr = fill(offer.expr, id);
            let answer = Query::parse(&expr).and_then(|it| it.instant(&memory, 0, &Options::default()));
            matches!(answer.map(|it| it.value), Ok(Value::Vector(_, found)) if !found.is_empty())
        })
    }

    pub(super) fn holds(id: &str, series: &[(&str, f64)]) -> bool {
        holds_after(id, series, 0.0)
    }

    #[test]
    fn each_offer_is_a_valid_trigger() {
        for offer in OF_HOSTS.iter().chain(OF_JVMS) {
            let fill = |text: &str| fill(text, offer.id);
            let document = json!({"expr": fill(offer.expr), "for": offer.hold, "interval": offer.interval, "annotations": {"summary": fill(offer.summary)}});
            let errors = read_document::<Trigger>(document).and_then(|it| it.spec.convert()).err();
            assert_eq!(errors, None, "{}", offer.id);
        }
    }
}
