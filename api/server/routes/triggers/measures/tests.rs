#![allow(clippy::unwrap_used)]

use rscaler_documents::packs;
use rscaler_labels::{Labels, NAME};
use rscaler_model::{ClusterSelector, measures};
use rscaler_promql::{Memory, Options, Query, Value};

use super::*;

fn criterion(expr: &str) -> Criterion {
    let clusters = vec![ClusterSelector::Named(Name::new("web").unwrap())];
    Criterion { test: CriterionTest::Expression(expr.to_string()), clusters, units: BTreeMap::new() }
}

/// The measures of an incident on `web01` whose alert has these further labels.
fn of_incident(expr: &str, labels: &[(&str, &str)]) -> Vec<TriggerMeasure> {
    let labels = [("node", "web01"), ("cluster", "web"), ("severity", "critical")].iter().chain(labels);
    let mut alert =
        Alert::new(labels.map(|(name, value)| (name.to_string(), value.to_string())).collect(), None);
    alert.node = Name::new("web01").ok();
    alert.cluster = Name::new("web").ok();
    IncidentCriterion { criterion: Some(criterion(expr)), since: None, alert, added_labels: Vec::new() }
        .measures()
}

fn shipped(name: &str) -> &'static str {
    let member =
        packs::shipped().flat_map(|pack| pack.members()).find(|member| member.name() == name).unwrap();
    member.document["expr"].as_str().unwrap()
}

fn values(memory: &Memory, expr: &str) -> Vec<f64> {
    let answer = Query::parse(expr).unwrap().instant(memory, 0, &Options::default()).unwrap();
    let Value::Vector(_, found) = answer.value else { panic!("{expr}") };
    found.into_iter().map(|(_, value)| value.round()).collect()
}

#[test]
fn each_shipped_trigger_has_measures_with_a_short_title_and_a_limit() {
    let members = packs::shipped().flat_map(|pack| pack.members());
    for member in members.filter(|member| member.document["kind"] == "trigger") {
        let name = member.name();
        let found = of_incident(shipped(name), &[]);
        let headings = Vec::from_iter(found.iter().map(|measure| (&measure.title, &measure.unit)));
        let declared = Vec::from_iter(member.measures.iter().map(|measure| (&measure.title, &measure.unit)));
        assert!(!found.is_empty(), "{name} has no measure");
        assert_eq!(
            headings, declared,
            "`x-measures` of {name} must describe each measure, as other packs do"
        );
        for TriggerMeasure { title, expr, own_expr, limits, .. } in found {
            assert!(title.len() <= 48 && !title.contains(['_', '{', '(']), "{name}: {title}");
            assert!(!limits.is_empty(), "{name} must compare {title} with a limit");
            for query in
                [expr, own_expr.unwrap()].into_iter().chain(limits.into_iter().filter_map(|limit| limit.expr))
            {
                assert!(Query::parse(&query).is_ok(), "{name}: {query}");
            }
        }
    }
}

#[test]
fn a_disk_is_drawn_below_its_limit_too_and_beside_those_of_its_cluster() {
    let mut memory = Memory::default();
    let disks = [("web", "web01", "/var", 60.0), ("web", "web01", "/", 70.0), ("web", "web02", "/var", 80.0)];
    for (cluster, node, mountpoint, free) in disks.into_iter().chain([("db", "db01", "/var", 90.0)]) {
        for (figure, value) in [("size", 100.0), ("free", free), ("avail", free)] {
            let name = format!("node_filesystem_{figure}_bytes");
            let labels =
                [(NAME, name.as_str()), ("cluster", cluster), ("node", node), ("mountpoint", mountpoint)];
            memory.add(Labels::new(labels), [(0, value)]);
        }
    }
    let [disk] = &of_incident(shipped("disk-full"), &[("mountpoint", "/var")])[..] else {
        panic!("one measure")
    };
    assert_eq!(
        (disk.limits[0].op.as_str(), disk.limits[0].value, disk.unit.as_str()),
        (">", Some(98.0), "%")
    );
    assert_eq!(values(&memory, disk.own_expr.as_ref().unwrap()), [40.0]);
    assert_eq!(values(&memory, &disk.expr).len(), 3);
}

#[test]
fn a_known_formula_keeps_its_title_with_other_hosts_and_windows() {
    let cpu = measures::expand("max by (cluster, node) ($cpu) > 50", "5m");
    for (expr, title, unit) in [
        (shipped("disk-full").replace("98", "80"), "Disk space used", "%"),
        (cpu.clone(), "CPU over 5m", "%"),
        (outline::within(&cpu, r#"node="web01""#).unwrap(), "CPU (web01) over 5m", "%"),
        (cpu.replace("100", "10"), "node_cpu_seconds_total", ""),
        ("rate(redis_commands_processed_total[1m]) > 9".to_string(), "Redis: Commands over 1m", "/s"),
        ("100 * failed / total > 5".to_string(), "Computed from failed and total", "%"),
        ("absent(backup)".to_string(), "The condition holds", "yes/no"),
    ] {
        let measure = drafts_of(&criterion(&expr)).unwrap().remove(0).shown;
        assert_eq!((measure.title.as_str(), measure.unit.as_str()), (title, unit), "{expr}");
    }
}
