//! RMI and Jolokia give the same value for the same attribute, whatever is read beside it.

use super::*;
use rscaler_test_support::jvms::{JmxAccess, Jvm};

const SAMPLES: &str = "samples:type=Samples";

/// The attribute, the key, and the sample or the code of the failure.
const VALUES: &[(&str, &str, Result<f64, &str>)] = &[
    ("Byte", "", Ok(-3.0)),
    ("Long", "", Ok(1_099_511_627_776.0)),
    ("Float", "", Ok(0.1)),
    ("Double", "", Ok(1e-7)),
    ("NaN", "", Err("parse")),
    ("Infinite", "", Err("parse")),
    ("Char", "", Ok(7.0)),
    ("BigInteger", "", Ok(1e20)),
    ("BigDecimal", "", Ok(1.25)),
    ("AtomicLong", "", Ok(11.0)),
    ("AtomicBoolean", "", Ok(1.0)),
    ("Adder", "", Ok(12.0)),
    ("Date", "", Ok(1_700_000_000_123.0)),
    ("Day", "", Ok(1_700_000_000_123.0)),
    ("Reference", "", Ok(2.5)),
    ("Dates", "a/b", Ok(1234.0)),
    ("Texts", "0", Ok(-150.0)),
    ("Texts", "1", Ok(1.0)),
    ("Texts", "12", Err("missing")),
    ("Set", "1", Ok(5.0)),
    ("ByNumber", "200", Ok(11.0)),
    ("ByNumber", "500", Err("missing")),
    ("Sorted", "404", Ok(13.0)),
    ("ByFlag", "true", Ok(14.0)),
    ("Dotted", "a.b.c", Ok(15.0)),
    ("Table", "db,5432.open", Ok(16.0)),
    ("Table", "db.5432.open", Ok(16.0)),
    ("Unsendable", "a", Err("threw")),
];

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs java"]
async fn rmi_and_jolokia_agree_and_a_bad_mbean_costs_only_itself() {
    // Nothing listens at the address that this JVM reports.
    let rmi = Jvm::start_as(&JmxAccess { hostname: Some("127.0.0.99".to_string()), ..JmxAccess::default() });
    let jolokia = Jvm::jolokia();
    let plane = Plane::start(1).await;
    let mut cases: Vec<_> = VALUES
        .iter()
        .map(|(attribute, key, read)| (SAMPLES.to_string(), *attribute, key.to_string(), *read))
        .collect();
    // Texts that only look like numbers.
    cases.extend((2..12).map(|at| (SAMPLES.to_string(), "Texts", at.to_string(), Err("parse"))));
    for mistake in ["BARE_VALUES", "NULL_LIST", "THROWS", "NO_DESCRIPTION"] {
        cases.push((format!("sloppy:type={mistake}"), "Count", String::new(), Ok(21.0)));
    }
    cases.push(("a:context=/a:b".to_string(), "Count", String::new(), Err("configuration")));
    cases.push(("sloppy:type=NON?".to_string(), "None", String::new(), Err("missing")));
    let mut yaml = web("web01", "rmi") + &profile("rmi", rmi.port, "");
    yaml += &profile("jolokia", jolokia.port, "transport: jolokia\n");
    yaml += "---\n{kind: node, name: web02, cluster: web, hostname: 127.0.0.1, jvms: [jolokia]}\n";
    for (at, (mbean, attribute, key, _)) in cases.iter().enumerate() {
        let key = if key.is_empty() { String::new() } else { format!("key: \"{key}\"\n") };
        yaml += &counter(&format!("c{at}"), mbean, &format!("\"{attribute}\""), &key);
    }
    yaml += &counter("all", "sloppy:type=*", "Count", "");
    plane.apply(&yaml.replace("timeout: 4s", "timeout: 12s"));

    for (at, (mbean, attribute, key, expected)) in cases.iter().enumerate() {
        let name = format!("c{at}");
        until(&format!("{mbean} {attribute} {key}: {expected:?}"), TIMEOUT, || async {
            let values: Vec<f64> = series(&plane, &name).await.iter().map(|series| series.2).collect();
            let checks = [check(&plane, "web01", &name).await, check(&plane, "web02", &name).await];
            let is_right = match expected {
                Ok(value) => values == [*value; 2],
                Err(code) => {
                    values.is_empty() && checks.iter().all(|check| check["failure"]["code"] == *code)
                }
            };
            if is_right { Ok(()) } else { Err((values, checks)) }
        })
        .await;
    }
    until("all five MBeans of both JVMs", TIMEOUT, || async {
        let all = series(&plane, "all").await;
        if all.len() == 10 && all.iter().all(|series| series.2 == 21.0) { Ok(()) } else { Err(all) }
    })
    .await;
    for jvm in ["web01/rmi", "web02/jolokia"] {
        let shown = plane.cli_ok(&["jmx", "browse", jvm, "sloppy:*"]);
        assert!(
            shown.contains("sloppy:type=NO_DESCRIPTION") && shown.matches("21").count() >= 4,
            "{jvm}: {shown}"
        );
    }
}
