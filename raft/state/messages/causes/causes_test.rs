//! Which alerts inhibit which, and which checks get incidents of their own.
#![allow(clippy::unwrap_used)]
use std::collections::BTreeMap;
use std::sync::Arc;

use rscaler_command::{Change, CheckBatch, CheckReport, Command};
use rscaler_model::*;

use super::CheckCauses;
use crate::testing::*;

const NOTHING: [&str; 0] = [];
const ALL_DOWN: [(&str, f64); 3] = [("node=bastion", 0.0), ("node=web01", 0.0), ("node=web02", 0.0)];

/// `web01` and `web02` are behind `bastion`. All have the scripts `raid` and `updates`, and the pager is the default receiver.
fn fleet(level: u16) -> Driver {
    let mut driver = Driver::at_level(level, 1);
    driver.fleet(&[]);
    let usual = node_with("web", Some("ops")).get::<Node>().unwrap().clone();
    driver.put("bastion", Spec::Node(Node { hostname: "gate".to_string(), ..usual }));
    driver.put("inner", profile(Some("bastion")));
    for host in ["web01", "web02"] {
        driver.put(host, node_with("web", Some("inner")));
    }
    for script in ["raid", "updates"] {
        let source = SshCounter { script: Value::Inline("check".to_string()), parse: Parse::Nagios };
        put_counter(&mut driver, script, CounterSource::Ssh(source));
    }
    driver.put("key", Spec::Secret(Secret { sealed: sealed() }));
    driver.put("page", pager());
    driver.put("tell", webhook());
    driver.change_settings(|settings| settings.notify = vec![name("page")]).unwrap();
    offer(&mut driver, "host-down", |_| ());
    driver.put("own", expression(|_| ()));
    driver.pass(1000);
    driver
}

fn put_counter(driver: &mut Driver, counter_name: &str, source: CounterSource) {
    let usual = counter(10).get::<Counter>().unwrap().clone();
    driver.put(counter_name, Spec::Counter(Arc::new(Counter { source, unit: String::new(), ..usual })));
}

/// Stores an offered trigger. Those that begin with `redis` or `containers` belong to that pack.
fn offer(driver: &mut Driver, trigger: &str, change: impl FnOnce(&mut Trigger)) {
    let mut change = put(trigger, expression(change));
    let Change::Put { labels, .. } = &mut change else { panic!("it puts") };
    labels.insert("suggestion".into(), trigger.into());
    if let Some(pack) = ["redis", "containers"].into_iter().find(|pack| trigger.starts_with(pack)) {
        labels.insert("pack".into(), pack.into());
    }
    driver.configure(vec![change]).unwrap();
}

fn read(driver: &mut Driver, host: &str, counter: &str, failure: Option<FailureKind>) {
    report(driver, host, counter, failure.map(|kind| (kind, "no".to_string())), CheckFacts::default());
}

/// The connection to a host fails at this jump host, or else at the host itself.
fn fail_at(driver: &mut Driver, host: &str, failed_jump: Option<u8>) {
    let failure = Some((FailureKind::Unreachable, "no".to_string()));
    report(driver, host, "raid", failure, CheckFacts { failed_jump, has_nulls: false });
}

fn report(
    driver: &mut Driver,
    host: &str,
    counter: &str,
    failure: Option<(FailureKind, String)>,
    facts: CheckFacts,
) {
    let node = name(host);
    let epoch = driver.state.assignment(&node).unwrap().epoch;
    let report = CheckReport {
        counter: name(counter),
        at: driver.state.clock().wall,
        failures: u32::from(failure.is_some()),
        failure,
        output: None,
        facts,
    };
    driver.apply(Command::Checks(CheckBatch { node, epoch, reports: vec![report] })).unwrap();
}

/// Evaluates `own` as if its expression were `up == 0`.
fn evaluate_status(driver: &mut Driver, results: &[&str]) {
    evaluate_status_of(driver, "own", results);
}

fn evaluate_status_of(driver: &mut Driver, trigger: &str, results: &[&str]) {
    driver.pass(1000);
    let results = Vec::from_iter(results.iter().map(|labels| (*labels, 0.0)));
    let mut evaluation = driver.evaluation(trigger, &results);
    for (_, alert) in &mut evaluation.present {
        Arc::make_mut(alert).signal = Some(Signal::Check(None));
    }
    driver.apply(Command::Evaluated(vec![evaluation])).unwrap();
}

fn titles(driver: &mut Driver, seconds: u64) -> Vec<String> {
    driver.deliver(seconds).into_iter().map(|(_, message, _)| message.title()).collect()
}

fn keys(driver: &mut Driver) -> Vec<u64> {
    let delivered = driver.deliver(7);
    delivered.iter().map(|(.., run)| driver.state.key_of_message(driver.state.run(*run).unwrap())).collect()
}

fn cause(driver: &Driver, counter: &str, host: Option<&str>) -> Option<Name> {
    let causes = CheckCauses::new(&driver.state, &BTreeMap::new());
    let found = causes.of(&name(counter), None, host.map(name).as_ref(), &name("web"));
    found.map(|cause| cause.trigger)
}

#[test]
fn a_dead_jump_host_stands_for_the_hosts_behind_it_until_they_could_have_recovered() {
    let mut driver = fleet(level::FEATURE_LEVEL);
    read(&mut driver, "bastion", "raid", Some(FailureKind::Unreachable));
    driver.evaluate("host-down", &ALL_DOWN);
    assert_eq!(titles(&mut driver, 7), ["host-down fires on bastion"]);
    assert_eq!(super::of_incidents(&driver.state).len(), 2);
    read(&mut driver, "bastion", "raid", None);
    driver.evaluate("host-down", &ALL_DOWN[1..]);
    assert_eq!(titles(&mut driver, 20), ["host-down has recovered on bastion"]);
    driver.restart();
    driver.evaluate("host-down", &ALL_DOWN[2..]);
    assert_eq!(titles(&mut driver, 60), ["host-down fires on web02"]);
}

#[test]
fn a_muted_jump_host_inhibits_only_if_ssh_to_it_fails() {
    for (level, failure, pages) in [
        (level::FEATURE_LEVEL, FailureKind::Unreachable, 0),
        (level::FEATURE_LEVEL, FailureKind::Exit, 1),
        (level::PLANS - 1, FailureKind::Unreachable, 1),
    ] {
        let mut driver = fleet(level);
        driver.put("mute", window(WindowScope::Node(name("bastion")), 0, 200));
        read(&mut driver, "bastion", "raid", Some(failure));
        driver.evaluate("host-down", &ALL_DOWN);
        assert_eq!(titles(&mut driver, 7).len(), pages, "{level} {failure:?}");
    }
}

#[test]
fn a_check_depends_on_its_host_unless_somebody_would_hear_nothing() {
    for (receiver, depends_on, expected) in [
        ("page", None, vec!["host-down fires on web01"]),
        ("tell", None, vec!["host-down fires on web01", "own fires on web01"]),
        ("page", Some("own"), vec!["host-down fires on web01", "own fires on web01"]),
    ] {
        let mut driver = fleet(level::FEATURE_LEVEL);
        offer(&mut driver, "host-down", |trigger| {
            trigger.notify.to = Some(vec![name(receiver)]);
            trigger.notify.depends_on.extend(depends_on.map(name));
        });
        read(&mut driver, "web01", "raid", Some(FailureKind::Unreachable));
        driver.evaluate("host-down", &[("node=web01", 0.0)]);
        let mut messages = titles(&mut driver, 3);
        evaluate_status(&mut driver, &["node=web01 job=raid"]);
        messages.extend(titles(&mut driver, 3));
        assert_eq!(messages, expected);
    }
}

#[test]
fn an_alert_explains_only_the_check_that_it_names() {
    let mut driver = fleet(level::FEATURE_LEVEL);
    for site in ["blog", "shop"] {
        let probe = ScrapeCounter {
            url: format!("https://{site}.test/"),
            via: Via::Peer,
            probe: true,
            filter: MetricFilter::default(),
            username: None,
            password: None,
            token: None,
            ca: None,
            insecure: false,
        };
        put_counter(&mut driver, site, CounterSource::Scrape(Box::new(probe)));
    }
    for script in ["raid", "updates"] {
        read(&mut driver, "web01", script, Some(FailureKind::Exit));
    }
    evaluate_status(&mut driver, &["instance=https://blog.test/", "node=web01 job=updates", ""]);
    assert_eq!(cause(&driver, "blog", None), Some(name("own")));
    assert_eq!(cause(&driver, "updates", Some("web01")), Some(name("own")));
    assert_eq!(cause(&driver, "shop", None), None);
    assert_eq!(cause(&driver, "raid", Some("web01")), None);

    // An old alert about one check does not hide that its host dies later.
    driver.deliver(300);
    read(&mut driver, "web01", "raid", None);
    for script in ["raid", "updates"] {
        read(&mut driver, "web01", script, Some(FailureKind::Unreachable));
    }
    assert_eq!(cause(&driver, "raid", Some("web01")), None);
    driver.evaluate("host-down", &[("node=web01", 0.0)]);
    assert_eq!(cause(&driver, "raid", Some("web01")), Some(name("host-down")));
}

#[test]
fn a_dead_server_stands_for_its_unit_and_the_other_alerts_of_its_pack() {
    let mut driver = fleet(level::FEATURE_LEVEL);
    for trigger in ["redis-down", "redis-memory", "failed-unit", "stopped-unit"] {
        offer(&mut driver, trigger, |_| ());
    }
    driver.evaluate("redis-down", &[("node=web01 job=redis server=a name=redis", 1.0)]);
    assert_eq!(titles(&mut driver, 3), ["redis-down fires on web01"]);
    driver.evaluate("redis-memory", &[("node=web01 job=redis server=a", 1.0)]);
    driver.evaluate("failed-unit", &[("node=web01 name=redis", 1.0), ("node=web02 name=redis", 1.0)]);
    assert_eq!(titles(&mut driver, 3), ["failed-unit fires on web02"]);
    driver.evaluate("stopped-unit", &[("node=web02 name=redis", 1.0)]);
    assert_eq!(titles(&mut driver, 7), NOTHING);
}

#[test]
fn a_container_stands_for_the_unit_that_runs_it() {
    for (trigger, of_unit) in [("containers-stopped", "failed-unit"), ("containers-restarting", "crash-loop")]
    {
        let mut driver = fleet(level::FEATURE_LEVEL);
        offer(&mut driver, trigger, |_| ());
        offer(&mut driver, of_unit, |_| ());
        driver.evaluate(trigger, &[("node=web01 job=containers name=db unit=shop", 1.0)]);
        assert_eq!(titles(&mut driver, 3), [format!("{trigger} fires on web01")]);
        driver.evaluate(of_unit, &[("node=web01 name=shop", 1.0)]);
        assert_eq!(titles(&mut driver, 7), NOTHING);
        driver.evaluate(of_unit, &[("node=web01 name=shop", 1.0), ("node=web01 name=db", 1.0)]);
        assert_eq!(titles(&mut driver, 7).len(), 1, "a unit with the container's name is another thing");
    }
}

#[test]
fn a_container_stands_for_the_servers_in_it() {
    let inside = ("node=web01 job=redis server=a container=cache", 1.0);
    let beside = ("node=web01 job=redis server=b container=queue", 1.0);
    for (level, about_server) in [(level::FEATURE_LEVEL, 0), (level::SERVER_OPTIONS - 1, 1)] {
        let mut driver = fleet(level);
        offer(&mut driver, "containers-stopped", |_| ());
        offer(&mut driver, "redis-down", |_| ());
        driver.evaluate("containers-stopped", &[("node=web01 job=containers name=cache", 1.0)]);
        assert_eq!(titles(&mut driver, 3), ["containers-stopped fires on web01"]);
        driver.evaluate("redis-down", &[inside]);
        assert_eq!(titles(&mut driver, 7).len(), about_server);
        driver.evaluate("redis-down", &[inside, beside]);
        assert_eq!(titles(&mut driver, 7).len(), 1, "the server in another container is another problem");
    }
}

#[test]
fn each_server_has_its_own_incident_and_does_not_recover_by_being_ignored() {
    let mut driver = fleet(level::FEATURE_LEVEL);
    let source =
        CounterSource::Ssh(SshCounter { script: Value::Inline("read".into()), parse: Parse::Metrics });
    put_counter(&mut driver, "redis", source);
    let mut labelled = put("redis", driver.state.spec(Kind::Counter, &name("redis")).unwrap().clone());
    let Change::Put { labels, .. } = &mut labelled else { panic!("it puts") };
    labels.insert("pack".into(), "redis".into());
    driver.configure(vec![labelled]).unwrap();
    offer(&mut driver, "redis-down", |_| ());
    let both = [("node=web01 job=redis server=a", 1.0), ("node=web01 job=redis server=b", 1.0)];
    driver.evaluate("redis-down", &both[..1]);
    assert_eq!(keys(&mut driver), [1]);
    let causes = CheckCauses::new(&driver.state, &BTreeMap::new());
    let is_told =
        |server| causes.of(&name("redis"), Some(server), Some(&name("web01")), &name("web")).is_some();
    assert_eq!(["a", "b"].map(is_told), [true, false]);
    driver.restart();
    driver.evaluate("redis-down", &both);
    assert_eq!(keys(&mut driver), [2]);

    let ignored = NamedServer {
        pack: name("redis"),
        server: Some("a".to_string()),
        node: None,
        is_ignored: true,
        user: None,
        password: None,
        tls: false,
        ca: None,
        timeout: None,
        owner: None,
    };
    driver.put("web", Spec::Cluster(Cluster { services: vec![ignored], ..Cluster::default() }));
    driver.evaluate("redis-down", &both[1..]);
    driver.deliver(30);
    assert_eq!(
        driver.state.incident(1).unwrap().end.as_ref().map(|(_, end)| end),
        Some(&IncidentEnd::Removed)
    );
    assert!(driver.state.incident(2).unwrap().end.is_none());
}

#[test]
fn a_later_check_has_its_own_incident_and_key_unless_it_fails_with_its_host() {
    for (failure, key) in [(FailureKind::Exit, 2), (FailureKind::Unreachable, 1)] {
        let mut driver = fleet(level::FEATURE_LEVEL);
        read(&mut driver, "web01", "updates", Some(failure));
        evaluate_status(&mut driver, &["node=web01 job=updates"]);
        assert_eq!(keys(&mut driver), [1]);
        driver.restart();
        read(&mut driver, "web01", "raid", Some(failure));
        evaluate_status(&mut driver, &["node=web01 job=updates", "node=web01 job=raid"]);
        assert_eq!(keys(&mut driver), [key]);
    }
}

#[test]
fn an_incident_from_before_the_upgrade_keeps_its_key_and_is_headed_by_what_fires() {
    let mut driver = fleet(level::PLANS - 1);
    driver.evaluate("own", &[("job=blog", 0.0), ("job=shop", 0.0)]);
    assert_eq!(keys(&mut driver), [1]);
    driver.use_level();
    evaluate_status(&mut driver, &["job=blog", "job=shop", "job=wiki", "job=mail"]);
    assert_eq!(keys(&mut driver), [2], "what begins together is one message");
    assert_eq!(driver.state.current_incidents_of(&name("own")).count(), 3);
    evaluate_status(&mut driver, &["job=shop", "job=wiki", "job=mail"]);
    assert_eq!(keys(&mut driver), [1]);
    assert_eq!(driver.state.incident(1).unwrap().alert.label("job"), "shop");
}

#[test]
fn a_cause_inhibits_only_if_it_escalates_as_far_and_as_soon() {
    for (cause_after, is_inhibited) in [(None, false), (Some(600), false), (Some(300), true)] {
        let mut driver = fleet(level::FEATURE_LEVEL);
        for (trigger, after) in [("redis-down", cause_after), ("redis-memory", Some(300))] {
            let escalation = after.map(|after| Escalation { after: secs(after), to: vec![name("tell")] });
            offer(&mut driver, trigger, |spec| spec.notify.escalate = escalation);
        }
        driver.evaluate("redis-down", &[("node=web01 job=redis server=a", 1.0)]);
        driver.deliver(3);
        driver.evaluate("redis-memory", &[("node=web01 job=redis server=a", 1.0)]);
        assert_eq!(titles(&mut driver, 3).is_empty(), is_inhibited, "{cause_after:?}");
    }
}

#[test]
fn a_jump_host_hides_no_failing_check_from_a_receiver_that_does_not_hear_of_it() {
    for (route, is_explained) in [("severity=critical", false), ("node=web01", false), ("cluster=web", true)]
    {
        let mut driver = fleet(level::FEATURE_LEVEL);
        driver.change_settings(|settings| settings.notify.push(name("tell"))).unwrap();
        driver
            .change_settings(|settings| settings.routes = [(name("page"), route.parse().unwrap())].into())
            .unwrap();
        for host in ["bastion", "web01"] {
            read(&mut driver, host, "raid", Some(FailureKind::Unreachable));
        }
        driver.evaluate("host-down", &[("node=bastion severity=warning", 0.0)]);
        assert_eq!(cause(&driver, "raid", Some("web01")).is_some(), is_explained, "{route}");
    }
}

#[test]
fn a_jump_host_without_readings_is_known_by_the_readings_of_the_hosts_behind_it() {
    for (what, failed_jump, is_muted, seconds_between, pages) in [
        ("it fails", Some(0), false, 7, 1),
        ("it fails while it is muted", Some(0), true, 7, 0),
        ("the hosts die while it is muted", None, true, 7, 2),
        ("the first host was dead before", Some(0), false, 130, 2),
    ] {
        let mut driver = fleet(level::FEATURE_LEVEL);
        if is_muted {
            driver.put("mute", window(WindowScope::Node(name("bastion")), 0, 200));
        }
        fail_at(&mut driver, "web01", failed_jump);
        driver.evaluate("host-down", &ALL_DOWN[1..2]);
        let mut messages = titles(&mut driver, seconds_between);
        fail_at(&mut driver, "web02", failed_jump);
        driver.evaluate("host-down", &ALL_DOWN[1..]);
        messages.extend(titles(&mut driver, 7));
        assert_eq!(messages.len(), pages, "{what}: {messages:?}");
    }
}

#[test]
fn a_full_disk_stands_for_its_milder_alerts_also_while_its_host_is_not_measured() {
    let mut driver = fleet(level::FEATURE_LEVEL);
    let root = [("node=web01 mountpoint=/", 99.0)];
    let triggers = ["disk-full", "disk-filling", "disk-trend"];
    for trigger in triggers {
        offer(&mut driver, trigger, |_| ());
        driver.evaluate(trigger, &root);
    }
    assert_eq!(titles(&mut driver, 7), ["disk-full fires on web01"]);
    for trigger in triggers {
        let mut evaluation = driver.evaluation(trigger, &root);
        Arc::make_mut(&mut evaluation.present[0].1).unmeasured_since = Some(evaluation.at);
        driver.apply(Command::Evaluated(vec![evaluation])).unwrap();
    }
    assert_eq!(titles(&mut driver, 130), NOTHING);
    driver.evaluate("disk-full", &root);
    driver.evaluate("disk-filling", &[root[0], ("node=web01 mountpoint=/var", 91.0)]);
    assert_eq!(titles(&mut driver, 7), ["disk-filling fires on web01"]);
}

#[test]
fn a_second_trigger_is_silent_only_if_it_repeats_a_message() {
    for (what, labels, is_muted, seconds_between, is_sent) in [
        ("the same site", "instance=https://a.test/", false, 7, false),
        ("another site", "instance=https://b.test/", false, 7, true),
        ("another probe of the site", "job=other instance=https://a.test/", false, 7, true),
        ("the first trigger is muted", "instance=https://a.test/", true, 7, true),
        ("much later", "instance=https://a.test/", false, 130, true),
    ] {
        let mut driver = fleet(level::FEATURE_LEVEL);
        driver.put("second", expression(|_| ()));
        if is_muted {
            driver.put("mute", window(WindowScope::Trigger(name("own")), 0, 200));
        }
        evaluate_status(&mut driver, &["job=shop instance=https://a.test/"]);
        driver.deliver(seconds_between);
        evaluate_status_of(&mut driver, "second", &[labels]);
        assert_eq!(titles(&mut driver, 7).len(), usize::from(is_sent), "{what}");
    }
}

#[test]
fn the_search_for_causes_counts_towards_the_work_of_a_tick() {
    let [few, many] = [1, 4].map(|triggers: usize| {
        let mut driver = fleet(level::FEATURE_LEVEL);
        let sites = Vec::from_iter((0..200).map(|number| format!("instance=https://site{number}.test/")));
        evaluate_status(&mut driver, &Vec::from_iter(sites.iter().map(String::as_str)));
        driver.deliver(2);
        let mut evaluations = Vec::new();
        for number in 0..triggers {
            let trigger = format!("probe{number}");
            driver.put(&trigger, expression(|_| ()));
            let mut evaluation = driver.evaluation(&trigger, &[(&format!("job={trigger}"), 0.0)]);
            Arc::make_mut(&mut evaluation.present[0].1).signal = Some(Signal::Check(None));
            evaluations.push(evaluation);
        }
        driver.apply(Command::Evaluated(evaluations)).unwrap();
        let ((), rows) = rscaler_util::work::count_rows(|| driver.state.send_alerts());
        rows
    });
    assert!(many < 2 * few, "{few} and {many} rows");
}

#[test]
fn a_built_in_alert_repeats_by_the_setting_and_does_not_recover_by_the_deletion_of_its_check() {
    let mut driver = fleet(level::FEATURE_LEVEL);
    driver.change_settings(|settings| settings.repeat = Some(secs(60))).unwrap();
    let mut evaluation = driver.evaluation("own", &[("node=web01 counter=raid", 1.0)]);
    evaluation.rule.1 = name("rscaler.check-fails");
    for wait in [181_000, 0] {
        driver.apply(Command::Evaluated(vec![evaluation.clone()])).unwrap();
        driver.pass(wait);
    }
    let mut messages = driver.deliver(100);
    driver.configure(vec![delete(Kind::Counter, "raid")]).unwrap();
    evaluation.absent = evaluation.present.drain(..).map(|(id, _)| id).collect();
    driver.apply(Command::Evaluated(vec![evaluation])).unwrap();
    messages.extend(driver.deliver(60));
    let occasions = Vec::from_iter(messages.iter().map(|(_, message, _)| message.occasion));
    assert_eq!(occasions, [Occasion::Change, Occasion::Repeat, Occasion::Unwatched]);
}

#[test]
fn an_old_outage_of_ssh_does_not_hide_a_site_that_fails_later() {
    let before = level::ONE_CHECK - 1;
    for (level, later, is_inhibited) in [
        (level::FEATURE_LEVEL, 10, true),
        (level::FEATURE_LEVEL, 25, false),
        (before, 25, true),
        (before, 1000, false),
    ] {
        let mut driver = fleet(level);
        let probe = ScrapeCounter {
            url: format!("https://{}/", ScrapeCounter::HOST),
            via: Via::Peer,
            probe: true,
            filter: MetricFilter::default(),
            username: None,
            password: None,
            token: None,
            ca: None,
            insecure: false,
        };
        put_counter(&mut driver, "shop", CounterSource::Scrape(Box::new(probe)));
        read(&mut driver, "bastion", "shop", None);
        read(&mut driver, "bastion", "raid", Some(FailureKind::Unreachable));
        driver.evaluate("host-down", &[("node=bastion", 0.0)]);
        driver.deliver(later);
        read(&mut driver, "bastion", "shop", Some(FailureKind::Incomplete));
        evaluate_status(&mut driver, &["node=bastion job=shop"]);
        assert_eq!(titles(&mut driver, 7).is_empty(), is_inhibited, "{later}");
    }
}

#[test]
fn an_alert_about_the_linux_counter_stands_for_its_host() {
    for (level, pages) in [(level::FEATURE_LEVEL, 1), (level::ONE_CHECK - 1, 2)] {
        let mut driver = fleet(level);
        put_counter(
            &mut driver,
            "linux",
            CounterSource::Linux(LinuxCounter { collect: Vec::new(), filter: MetricFilter::default() }),
        );
        driver.put("node-down", expression(|_| ()));
        for counter in ["linux", "raid"] {
            read(&mut driver, "bastion", counter, Some(FailureKind::Unreachable));
        }
        evaluate_status_of(&mut driver, "node-down", &["node=bastion job=linux"]);
        let mut sent = titles(&mut driver, 3);
        evaluate_status(&mut driver, &["node=bastion job=raid"]);
        sent.extend(titles(&mut driver, 7));
        assert_eq!(sent.len(), pages, "{sent:?}");
    }
}
