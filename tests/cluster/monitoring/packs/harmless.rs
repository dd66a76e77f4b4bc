//! Evidence does not alarm sudo, a job is not taken for a service, and a certificate has one alert, late in its life.

use rscaler_documents::packs;
use rscaler_promql::{Memory, Options, Query, Value};

use super::{is_root, machine, series};

const DAY: i64 = 86_400;
const NOW: i64 = 1000 * DAY;

#[test]
#[ignore = "needs services, systemd, root"]
fn evidence_uses_sudo_only_as_far_as_it_is_allowed() {
    if !is_root() {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let scripts = concat!(env!("CARGO_MANIFEST_DIR"), "/api/documents/packs/evidence");
    let ran = machine(include_str!("evidence.sh"), &folder).env("EVIDENCE", scripts).output().unwrap();
    assert!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stderr));
}

#[test]
#[ignore = "needs services, systemd, root"]
fn the_jvm_of_a_service_is_distinguished_from_that_of_a_job() {
    if !is_root() {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let mut story = machine(include_str!("origin.sh"), &folder);
    story.env("SCRIPT", include_str!("../../../../src/jvm/hsperfdata/origin.sh"));
    let ran =
        story.env("BOOT", concat!(env!("CARGO_MANIFEST_DIR"), "/src/linux/units/boot.sh")).output().unwrap();
    assert!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stderr));
}

/// Adds a metric of one port. Each sample is its day and its value, both in days from now.
fn add(memory: &mut Memory, pack: &str, metric: &str, samples: &[(i64, i64)]) {
    let (labels, _) = series(pack, &format!("{metric}{{port=\"5432\"}} 0\n")).remove(0);
    memory.add(
        labels,
        samples.iter().map(|(day, value)| ((NOW + day * DAY) * 1000, (NOW + value * DAY) as f64)),
    );
}

fn alerts(trigger: &str, memory: &Memory) -> usize {
    let documents = packs::named("certificates").unwrap().documents();
    let trigger = documents.iter().find(|document| document["name"] == trigger).unwrap();
    let query = Query::parse(trigger["expr"].as_str().unwrap()).unwrap();
    let answer = query.instant(memory, NOW * 1000, &Options::default()).unwrap();
    let Value::Vector(_, found) = answer.value else { panic!("{trigger}") };
    found.len()
}

#[test]
fn a_certificate_is_judged_by_its_days_and_by_the_share_of_its_life() {
    for (case, start, earlier_end, end, expected) in [
        ("long, with weeks left", Some(-350), 15, 15, 0),
        ("long, with days left", Some(-77), 13, 13, 1),
        ("short and new", Some(0), 6, 6, 0),
        ("short and old", Some(-5), 1, 1, 1),
        ("replaced with an old one", Some(-85), 2, 5, 1),
        ("unknown start", None, 5, 5, 1),
        ("unknown start, renewed", None, 1, 5, 0),
        ("unknown start, renewed, last day", None, -2, 1, 1),
    ] {
        let mut memory = Memory::default();
        add(&mut memory, "certificates", "ssl_cert_not_after", &[(-5, earlier_end), (0, end)]);
        if let Some(start) = start {
            add(&mut memory, "certificates", "ssl_cert_not_before", &[(0, start)]);
        }
        assert_eq!(alerts("certificates-ending", &memory), expected, "{case}");
    }
}

#[test]
fn a_certificate_that_two_packs_read_has_one_alert() {
    for (trigger, end) in [("certificates-ending", 3), ("certificates-ended", -1)] {
        let mut memory = Memory::default();
        add(&mut memory, "postgresql", "ssl_cert_not_after", &[(0, end)]);
        assert_eq!(alerts(trigger, &memory), 1, "{trigger}");
        add(&mut memory, "certificates", "ssl_cert_not_after", &[(0, end)]);
        add(&mut memory, "certificates", "probe_ssl_earliest_cert_expiry", &[(0, end)]);
        assert_eq!(alerts(trigger, &memory), 1, "{trigger}");
    }
}
