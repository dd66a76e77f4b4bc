//! Attributes of all types become samples. Huge ones keep both cores busy, so nextest runs fewer tests beside this one.

use super::*;
use rscaler_test_support::jvms::Jvm;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs java"]
async fn attributes_become_samples_and_a_bad_one_costs_only_itself() {
    let jvm = Jvm::start();
    let plane = Plane::start(1).await;
    let mut yaml = web("web01", "app") + &profile("app", jvm.port, "");
    for (name, attribute, more) in [
        ("on", "On", ""),
        ("number-text", "NumberText", ""),
        ("count", "Count", "rate: true\n"),
        ("table", "Table", "key: a.b\n"),
        ("text", "Text", ""),
        ("broken", "Broken", ""),
        ("huge", "Huge", ""),
        ("huge-text", "HugeText", ""),
        ("nothing", "Nothing", ""),
        ("none", "None", ""),
        ("slow", "Slow", ""),
    ] {
        yaml += &counter(name, THING, attribute, more);
    }
    yaml += &counter("heap", "java.lang:type=Memory", "HeapMemoryUsage", "key: used\n");
    yaml += &counter("whole", "java.lang:type=Memory", "HeapMemoryUsage", "");
    yaml += &counter("pools", "java.lang:type=MemoryPool,name=*", "Usage", "key: used\n");
    yaml += &counter("own", "fixture:type=Odd", "Own", "");
    yaml += &counter("fine", "fixture:type=Odd", "Fine", "");
    yaml += &counter("gone", "fixture:type=None", "X", "");
    // In that time the JVM creates two attributes of 50 MB, even on a busy machine.
    plane.apply(&yaml.replace("timeout: 4s", "timeout: 12s"));

    assert!(value(&plane, "heap").await > 1_000_000.0);
    assert_eq!(value(&plane, "on").await, 1.0);
    assert_eq!(value(&plane, "number-text").await, 42.5);
    assert_eq!(value(&plane, "table").await, 7.0);
    assert_eq!(value(&plane, "fine").await, 3.0, "beside an attribute that can't be read");
    until("pools by name", TIMEOUT, || async {
        let pools = series(&plane, "pools").await;
        if pools.len() >= 3 && pools.iter().any(|pool| pool.1 == "Metaspace") { Ok(()) } else { Err(pools) }
    })
    .await;
    // The attribute grows by ten with each reading, which happens about once a second, and more often while the peer finds out
    // which attribute makes the others fail.
    let rate = value(&plane, "count").await;
    assert!((1.0..300.0).contains(&rate), "{rate}");
    assert_eq!(series(&plane, "heap").await[0].0, "app", "series are the JVM's");

    for (name, code, expected) in [
        ("text", "parse", "some words"),
        ("broken", "threw", "it is broken"),
        ("huge", "too-much-output", "Huge"),
        ("huge-text", "too-much-output", "HugeText"),
        ("nothing", "parse", "null"),
        ("none", "missing", "None"),
        ("slow", "timed-out", "no answer within"),
        ("whole", "parse", "committed"),
        ("own", "parse", "Own"),
        ("gone", "missing", "no MBean"),
    ] {
        until(&format!("{name}: {expected}"), TIMEOUT, || async {
            let reason = failure(&plane, name, code).await;
            if reason.contains("jvm `app`") && reason.contains(expected) { Ok(()) } else { Err(reason) }
        })
        .await;
    }
    fresh(&plane, "heap").await;
}
