//! Examples of the later settings of counters.

use rscaler_codec::golden::variants;

use super::{metric_filter, name};
use crate::{
    CounterSource, JvmCounter, JvmRule, JvmRuleType, LinuxCounter, LinuxOptions, Relabel, RelabelAction,
    Relabelling, ScrapeCounter, ScrapeOptions, Value, Via, WatchedLog,
};

fn texts(text: &str) -> Vec<String> {
    vec![text.to_string()]
}

pub(super) fn jvm_counter() -> JvmCounter {
    let rule = JvmRule {
        pattern: Some("a<b=(.+)><>C".to_string()),
        name: Some("a_$1".to_string()),
        value: Some("1".to_string()),
        value_factor: Some(0.5),
        labels: [("b".to_string(), "$1".to_string())].into(),
        help: Some("help".to_string()),
        kind: JvmRuleType::Gauge,
        is_snake_case: true,
        hides_value: false,
    };
    JvmCounter {
        jvms: vec![name("app")],
        filter: metric_filter(),
        rules: vec![rule],
        include: texts("a:*"),
        exclude: texts("a:b=c"),
        lowercase_names: true,
        lowercase_labels: false,
    }
}

pub(super) fn with_later_fields() -> Vec<CounterSource> {
    let rule = Relabel {
        source_labels: texts("a"),
        target_label: "b".to_string(),
        modulus: 3,
        ..Relabel::default()
    };
    let filter = || metric_filter().with_relabelling(Relabelling::new(vec![rule.clone()]));
    let linux = LinuxCounter { collect: Vec::new(), filter: filter() }.with_options(LinuxOptions {
        units: texts("nginx"),
        processes: texts("postgres"),
        textfile_directory: Some("/text".to_string()),
        exclude_devices: texts("tap.*"),
        exclude_mounts: texts("/mnt"),
        containers: Some(true),
        logs: Vec::new(),
    });
    let log = WatchedLog {
        name: "errors".to_string(),
        file: Some("/app.log".to_string()),
        unit: Some("app".to_string()),
        pattern: "ERROR".to_string(),
    };
    let with_logs = LinuxCounter { collect: Vec::new(), filter: metric_filter() }
        .with_options(LinuxOptions { logs: vec![log], ..LinuxOptions::default() });
    let scrape = ScrapeCounter {
        url: String::new(),
        via: Via::Peer,
        probe: true,
        filter: filter(),
        username: None,
        password: None,
        token: None,
        ca: None,
        insecure: false,
    };
    let scrape = scrape.with_options(ScrapeOptions {
        is_derived: false,
        honor_labels: true,
        headers: [("X-Key".to_string(), Value::Secret(name("key")))].into(),
        instance: Some("{node}".to_string()),
        expect_status: vec![401],
        expect_text: Some("ok".to_string()),
        is_tcp: false,
    });
    vec![
        CounterSource::Linux(linux),
        CounterSource::Scrape(Box::new(scrape)),
        CounterSource::Peers(filter()),
        CounterSource::Linux(with_logs),
    ]
}

variants!(pub(super) relabel_actions: RelabelAction {
    RelabelAction::Replace => RelabelAction::Replace,
    RelabelAction::Keep => RelabelAction::Keep,
    RelabelAction::Drop => RelabelAction::Drop,
    RelabelAction::KeepEqual => RelabelAction::KeepEqual,
    RelabelAction::DropEqual => RelabelAction::DropEqual,
    RelabelAction::HashMod => RelabelAction::HashMod,
    RelabelAction::LabelMap => RelabelAction::LabelMap,
    RelabelAction::LabelDrop => RelabelAction::LabelDrop,
    RelabelAction::LabelKeep => RelabelAction::LabelKeep,
    RelabelAction::Lowercase => RelabelAction::Lowercase,
    RelabelAction::Uppercase => RelabelAction::Uppercase,
});
variants!(pub(super) rule_types: JvmRuleType {
    JvmRuleType::Untyped => JvmRuleType::Untyped,
    JvmRuleType::Gauge => JvmRuleType::Gauge,
    JvmRuleType::Counter => JvmRuleType::Counter,
});
