//! Machine `n` has the address `10.0.0.n` and the key `kn`, unless a test says otherwise.
#![allow(clippy::unwrap_used)]

use rscaler_command::{Change, Command, Expect, Proposal};
use rscaler_model::*;
use rscaler_series::labelled::{write_set, write_target};
use rscaler_series::{At, KeyRef};

use crate::balancing::service_test::{cordon, log_in};
use crate::limits::KEPT_FOR;
use crate::scaling::application_test::{cluster_of, fail, only, start_release, work};
use crate::testing::*;

pub(super) const ALL: &str = "cordon mute trust release";
pub(super) const ORDERS: &str = "cordon mute";
pub(super) const SERVING: &str = "trust release";

pub(super) fn listed(host: &str, address: u8) -> Change {
    let node = Node { hostname: format!("10.0.0.{address}"), ..node("web").get::<Node>().unwrap().clone() };
    Change::Put {
        name: name(host),
        spec: Spec::Node(node),
        labels: [(FollowedInventory::HOST.to_string(), host.to_string())].into(),
        description: String::new(),
        expect: Expect::Any,
    }
}

pub(super) fn dropped(host: &str) -> Change {
    delete(Kind::Node, host)
}

pub(super) fn by_inventory(driver: &mut Driver, changes: &[Change]) {
    driver.configure(changes.to_vec()).unwrap();
    driver.restart();
}

pub(super) fn by_person(driver: &mut Driver, changes: &[Change]) {
    let command = Command::Configure(changes.to_vec());
    driver.propose(Proposal { request: None, origin: Actor::User(name("ada")).into(), command }).unwrap();
    driver.restart();
}

pub(super) fn shows(driver: &mut Driver, host: &str, key: &str) {
    let path = driver.state.host_path(&name(host)).unwrap();
    driver.apply(Command::IdentifyHost { node: name(host), path, key: key.to_string() }).unwrap();
    driver.restart();
}

pub(super) fn trust(driver: &mut Driver, host: &str, key: &str) {
    driver.apply(Command::SetHostKeys { node: name(host), keys: vec![key.to_string()] }).unwrap();
}

/// Hosts `a` and `b` have a release, and `a` is cordoned and muted.
pub(super) fn site() -> Driver {
    let mut driver = cluster_of(0, |_| ());
    driver.try_delete(Kind::ScalingPolicy, "web").unwrap();
    by_inventory(&mut driver, &[listed("a", 1), listed("b", 2)]);
    let balancers = vec![step("balance", Target::Named(name("lb")), |_| ())];
    driver.put("web", Spec::Cluster(Cluster { balancers, ..Cluster::default() }));
    trust(&mut driver, "a", "k1");
    trust(&mut driver, "b", "k2");
    start_release(&mut driver, "1");
    work(&mut driver, "nothing");
    cordon(&mut driver, "a", None);
    driver.put("mute-node-a", window(WindowScope::Node(name("a")), 0, 100_000));
    driver
}

pub(super) fn facts(driver: &Driver, host: &str) -> String {
    let state = &driver.state;
    let host = name(host);
    let mute =
        state.maintenance_windows().find(|(_, window)| window.scope == WindowScope::Node(host.clone()));
    let all = [
        ("cordon", state.cordon(&host).is_some()),
        ("mute", mute.is_some_and(|(window, _)| window.as_str() == format!("mute-node-{host}"))),
        ("trust", !state.host_keys(&host).is_empty()),
        ("release", !state.releases_on(&host).is_empty()),
    ];
    Vec::from_iter(all.into_iter().filter_map(|(fact, holds)| holds.then_some(fact))).join(" ")
}

#[test]
fn the_host_key_decides_what_a_returning_host_gets() {
    for (case, host, address, key, before, after) in [
        ("unchanged", "a", 1, "k1", ORDERS, ALL),
        ("installed anew", "a", 1, "k9", ORDERS, ""),
        ("renamed", "c", 1, "k1", ORDERS, ALL),
        ("its address is reused", "c", 1, "k9", ORDERS, ""),
        ("renamed and moved", "c", 3, "k1", "", ALL),
        ("a new machine", "c", 3, "k9", "", ""),
    ] {
        let mut driver = site();
        by_inventory(&mut driver, &[dropped("a")]);
        assert_eq!(facts(&driver, "a"), "", "{case}");
        by_inventory(&mut driver, &[listed(host, address)]);
        assert_eq!(only(&work(&mut driver, "nothing"), "install"), [""; 0], "{case}");
        assert_eq!(facts(&driver, host), before, "{case}");
        shows(&mut driver, host, key);
        assert_eq!(facts(&driver, host), after, "{case}");
        let installed = only(&work(&mut driver, "nothing"), "install");
        assert_eq!(installed.len(), usize::from(after.is_empty()), "{case}");
    }
}

#[test]
fn another_machine_under_an_old_name_gets_the_release_before_it_serves() {
    for (has_moved, key) in [(true, "k2"), (true, "k9"), (false, "k2"), (false, "k9")] {
        let mut driver = site();
        driver.apply(Command::Uncordon(name("a"))).unwrap();
        if has_moved {
            by_inventory(&mut driver, &[listed("b", 3)]);
            shows(&mut driver, "b", key);
        } else {
            driver.apply(Command::SetHostKeys { node: name("b"), keys: Vec::new() }).unwrap();
            trust(&mut driver, "b", key);
        }
        assert_eq!(driver.state.is_in_service(&name("b")), key == "k2");
        assert_eq!(only(&work(&mut driver, "nothing"), "b: install 1").len(), usize::from(key == "k9"));
        assert!(driver.state.is_in_service(&name("b")));
    }
}

pub(super) fn is_confirmed(driver: &Driver, host: &str) -> bool {
    crate::releases::unconfirmed(&driver.state, &name(host), &name("release")).is_none()
}

/// A reading of the counter `linux` on `b`.
fn read_uptime(driver: &mut Driver, booted: f64, sent: f64) {
    driver.pass(1000);
    let at = At { index: driver.index, now_ms: driver.state.clock().wall.0 };
    let mut target = String::new();
    write_target(&mut [("job", "linux")], &mut target);
    for (metric, value) in [("node_boot_time_seconds", booted), ("node_network_transmit_bytes_total", sent)] {
        let mut set = String::new();
        write_set(metric, &mut [], &mut set);
        driver.change_outside_log(|state| {
            let id = state.series.intern(at, KeyRef::labelled("linux", "b", &target, &set)).unwrap();
            state.series.push(at, id, at.now_ms, value).unwrap();
        });
    }
    driver.pass(1000);
}

#[test]
fn the_uptime_tells_rotated_keys_from_a_rebuild() {
    for (case, booted, sent, installs) in [
        ("rotated", 1001.0, 600.0, 0),
        ("a new machine", 5000.0, 600.0, 1),
        ("a new container", 1000.0, 20.0, 1),
    ] {
        let mut driver = site();
        driver.apply(Command::Uncordon(name("a"))).unwrap();
        let source =
            CounterSource::Linux(LinuxCounter { collect: Vec::new(), filter: MetricFilter::default() });
        let linux = Counter { source, unit: String::new(), ..counter(10).get::<Counter>().unwrap().clone() };
        driver.put("linux", Spec::Counter(linux.into()));
        read_uptime(&mut driver, 1000.0, 500.0);
        trust(&mut driver, "b", "k9");
        assert!(driver.state.is_in_service(&name("b")) && !is_confirmed(&driver, "b"), "{case}");
        read_uptime(&mut driver, booted, sent);
        assert_eq!(only(&work(&mut driver, "nothing"), "install").len(), installs, "{case}");
        assert!(driver.state.is_in_service(&name("b")) && is_confirmed(&driver, "b"), "{case}");
    }
}

#[test]
fn a_host_that_has_answered_until_its_keys_were_replaced_installs_nothing() {
    let mut driver = site();
    driver.apply(Command::Uncordon(name("a"))).unwrap();
    log_in(&mut driver, "b", "login", true);
    trust(&mut driver, "b", "k9");
    assert_eq!(only(&work(&mut driver, "nothing"), "install"), [""; 0]);
    assert!(driver.state.is_in_service(&name("b")) && !is_confirmed(&driver, "b"));
    start_release(&mut driver, "2");
    work(&mut driver, "nothing");
    assert!(is_confirmed(&driver, "b"));
}

#[test]
fn rebuilt_hosts_take_turns() {
    let mut driver = site();
    driver.apply(Command::Uncordon(name("a"))).unwrap();
    trust(&mut driver, "a", "k8");
    trust(&mut driver, "b", "k9");
    assert_eq!(driver.state.members_of(&name("web")), [&name("b")].into());
    assert_eq!(only(&work(&mut driver, "nothing"), "install"), ["a: install 1", "b: install 1"]);
}

#[test]
fn a_moved_host_waits_a_minute_for_its_key_unless_no_other_serves() {
    let mut driver = site();
    by_inventory(&mut driver, &[listed("b", 3)]);
    assert_eq!(driver.state.members_of(&name("web")), [&name("b")].into());
    driver.apply(Command::Uncordon(name("a"))).unwrap();
    assert_eq!(driver.state.members_of(&name("web")), [&name("a")].into());
    for _ in 0..=super::KEY_WAIT.as_secs() {
        driver.pass(1000);
    }
    assert!(driver.state.is_in_service(&name("b")));
}

#[test]
fn a_host_that_is_dropped_twice_installs_only_the_release_that_it_has_missed() {
    let mut driver = site();
    driver.apply(Command::Uncordon(name("a"))).unwrap();
    for change in [dropped("b"), listed("b", 2), dropped("b"), listed("b", 2)] {
        by_inventory(&mut driver, &[change]);
    }
    shows(&mut driver, "b", "k2");
    assert_eq!(only(&work(&mut driver, "nothing"), "install"), [""; 0]);
    assert!(driver.state.is_in_service(&name("b")));
    by_inventory(&mut driver, &[dropped("b")]);
    start_release(&mut driver, "2");
    work(&mut driver, "nothing");
    by_inventory(&mut driver, &[listed("b", 2)]);
    shows(&mut driver, "b", "k2");
    assert_eq!(only(&work(&mut driver, "nothing"), "install"), ["b: install 2"]);
}

#[test]
fn renamed_hosts_go_on_as_they_were() {
    for rename in [by_inventory, by_person] {
        let mut driver = site();
        rename(&mut driver, &[dropped("a"), dropped("b"), listed("c", 1), listed("d", 2)]);
        assert_eq!(driver.state.members_of(&name("web")), [&name("d")].into());
        shows(&mut driver, "c", "k1");
        shows(&mut driver, "d", "k2");
        assert_eq!([facts(&driver, "c"), facts(&driver, "d")], [ALL, SERVING]);
    }
}

#[test]
fn a_rename_in_two_requests_keeps_the_cordon_and_a_reset_does_not() {
    for (first, second, host, expected) in [
        (dropped("a"), listed("c", 1), "c", "cordon mute release"),
        (listed("c", 1), dropped("a"), "c", "cordon mute trust"),
        (dropped("a"), listed("a", 1), "a", ""),
    ] {
        let mut driver = site();
        by_person(&mut driver, &[first]);
        by_person(&mut driver, &[second]);
        shows(&mut driver, host, "k1");
        assert_eq!(facts(&driver, host), expected);
    }
}

#[test]
fn the_keys_tell_swapped_names_from_swapped_addresses() {
    for (keys, expected) in [(["k2", "k1"], [SERVING, ALL]), (["k1", "k2"], [ALL, SERVING])] {
        let mut driver = site();
        by_inventory(&mut driver, &[listed("a", 2), listed("b", 1)]);
        assert_eq!([facts(&driver, "a"), facts(&driver, "b")], [SERVING, ALL]);
        shows(&mut driver, "a", keys[0]);
        shows(&mut driver, "b", keys[1]);
        assert_eq!([facts(&driver, "a"), facts(&driver, "b")], expected);
        assert_eq!(["a", "b"].map(|host| driver.state.host_keys(&name(host)).concat()), keys);
    }
}

#[test]
fn a_key_is_trusted_at_a_new_address_unless_a_person_has_revoked_it() {
    let mut driver = site();
    by_inventory(&mut driver, &[listed("a", 3), listed("b", 4)]);
    driver.apply(Command::SetHostKeys { node: name("b"), keys: Vec::new() }).unwrap();
    shows(&mut driver, "a", "k1");
    shows(&mut driver, "b", "k2");
    assert_eq!([facts(&driver, "a"), facts(&driver, "b")], [ALL, "release"]);
}

#[test]
fn a_key_that_several_machines_share_identifies_none() {
    let mut driver = site();
    trust(&mut driver, "b", "k1");
    by_inventory(&mut driver, &[dropped("a"), listed("c", 3)]);
    shows(&mut driver, "c", "k1");
    assert_eq!(facts(&driver, "c"), "");
}

/// Host `a` has incident 1, of which the receiver was told.
pub(super) fn alerting() -> Driver {
    let mut driver = Driver::with_peers(1);
    driver.fleet(&[]);
    by_inventory(&mut driver, &[listed("a", 1), listed("b", 2)]);
    driver.put("tell", webhook());
    let hot = trigger(|trigger| {
        trigger.per = Per::Node;
        trigger.steps = Vec::new();
        trigger.notify.to = Some(vec![name("tell")]);
        trigger.notify.repeat = Some(secs(300));
    });
    driver.put("hot", hot);
    driver.pass(1000);
    assert_eq!(messages_while(&mut driver, "a", 9.0), [(Status::Firing, Occasion::Change)]);
    driver
}

pub(super) fn messages(driver: &mut Driver, seconds: u64) -> Vec<(Status, Occasion)> {
    driver.deliver(seconds).iter().map(|(_, message, _)| (message.status, message.occasion)).collect()
}

/// The messages of 50 seconds in which a host has this value.
pub(super) fn messages_while(driver: &mut Driver, host: &str, value: f64) -> Vec<(Status, Occasion)> {
    let mut all = Vec::new();
    for _ in 0..5 {
        driver.push_instances(&[(host, "/", value)]);
        all.extend(messages(driver, 10));
    }
    all
}

#[test]
fn an_acknowledged_incident_follows_its_machine_without_a_message() {
    let mut driver = alerting();
    driver.apply(Command::AcknowledgeIncidents { ids: vec![1], note: String::new() }).unwrap();
    by_inventory(&mut driver, &[dropped("a")]);
    assert_eq!(messages(&mut driver, 20), []);
    for (changes, host) in [
        (vec![listed("a", 1)], "a"),
        (vec![dropped("a"), listed("c", 1)], "c"),
        (vec![listed("b", 1), listed("c", 2)], "b"),
    ] {
        by_inventory(&mut driver, &changes);
        assert_eq!(messages_while(&mut driver, host, 9.0), [], "{host}");
        let incident = driver.state.incident(1).unwrap();
        assert_eq!(incident.alert.node, Some(name(host)));
        assert!(incident.end.is_none() && incident.acknowledged.is_some(), "{incident:?}");
    }
    assert_eq!(messages_while(&mut driver, "b", 1.0), [(Status::Recovered, Occasion::Change)]);
    assert!(driver.state.incident(2).is_none());
}

#[test]
fn a_returning_host_recovers_only_on_readings() {
    let mut driver = alerting();
    by_inventory(&mut driver, &[dropped("a")]);
    by_inventory(&mut driver, &[listed("a", 1)]);
    assert_eq!(messages(&mut driver, 60), []);
    assert_eq!(messages_while(&mut driver, "a", 1.0), [(Status::Recovered, Occasion::Change)]);
    assert_eq!(driver.state.incident(1).unwrap().end.unwrap().1, IncidentEnd::Recovered);
}

#[test]
fn a_host_that_stays_away_reminds_nobody_and_is_forgotten_after_a_day() {
    let mut driver = alerting();
    by_inventory(&mut driver, &[dropped("a"), dropped("b")]);
    assert_eq!(messages(&mut driver, KEPT_FOR.as_secs() - 1), []);
    assert_eq!(messages(&mut driver, 10), [(Status::Recovered, Occasion::Unwatched)]);
    assert_eq!(driver.state.incident(1).unwrap().end.unwrap().1, IncidentEnd::Removed);
    assert!(driver.state.identity.departures.is_empty() && driver.state.identity.index.is_empty());
}

#[test]
fn a_person_can_close_the_incident_of_a_dropped_host() {
    let mut driver = alerting();
    by_inventory(&mut driver, &[dropped("a")]);
    driver.apply(Command::CloseIncident { id: 1, note: String::new() }).unwrap();
    assert_eq!(messages(&mut driver, 10).len(), 1);
    assert!(driver.state.incident(1).unwrap().is_final);
}

#[test]
fn a_host_that_a_job_has_not_finished_stays_out_under_its_new_name() {
    for has_failed in [true, false] {
        let mut driver = site();
        driver.apply(Command::Uncordon(name("a"))).unwrap();
        let pace = Pace {
            batch: Some(HostCount::Hosts(1)),
            canary: 0,
            max_failures: HostCount::Hosts(0),
            drains: true,
            stops_on_alert: false,
        };
        driver.put(
            "patch",
            job(|job| {
                job.steps = vec![step("migrate", Target::Cluster, |_| ())];
                job.pace = Some(pace);
            }),
        );
        driver.apply(start_job("patch", |_| ())).unwrap();
        work(&mut driver, "migrate");
        if has_failed {
            fail(&mut driver, "a: migrate");
            work(&mut driver, "nothing");
        }
        by_person(&mut driver, &[dropped("a"), listed("c", 1)]);
        let absences = driver.state.absences(&name("c"));
        assert!(matches!(absences[..], [crate::Absence::Stranded(..), ..]), "{has_failed}: {absences:?}");
    }
}

#[test]
fn a_balancer_that_has_not_dropped_a_host_lists_it_under_its_new_name_too() {
    let mut driver = site();
    by_inventory(&mut driver, &[dropped("a"), listed("c", 1)]);
    assert!(driver.state.is_listed(&name("web"), &name("c")));
    work(&mut driver, "nothing");
    assert!(!driver.state.is_listed(&name("web"), &name("c")));
}

#[test]
fn the_history_has_the_fields_that_an_inventory_has_changed() {
    for (level, is_kept) in [(level::FACTS - 1, false), (level::FACTS, true)] {
        let mut driver = Driver::at_level(level, 1);
        driver.fleet(&["a"]);
        let id = EventId(driver.state.globals.next_event + 1);
        by_inventory(&mut driver, &[listed("a", 7)]);
        let revision = &driver.state.event(id).unwrap().revision;
        assert_eq!(matches!(revision, Some(Revision::Object(Some(_), Some(_)))), is_kept);
    }
}

#[test]
fn a_host_that_may_be_a_cordoned_machine_serves_only_with_another_key() {
    for (key, serves) in [("k1", false), ("k9", true)] {
        let mut driver = Driver::with_peers(1);
        driver.fleet(&[]);
        by_inventory(&mut driver, &[listed("a", 1), listed("b", 2)]);
        trust(&mut driver, "a", "k1");
        cordon(&mut driver, "a", None);
        by_inventory(&mut driver, &[dropped("a"), listed("c", 3)]);
        assert_eq!(driver.state.members_of(&name("web")), [&name("b")].into());
        shows(&mut driver, "c", key);
        assert_eq!(driver.state.is_in_service(&name("c")), serves);
    }
}

fn note_answer(driver: &mut Driver, report: FollowReport) {
    let meta = &driver.state.object(Kind::Cluster, &name("web")).unwrap().meta;
    let version = (meta.uid, meta.version);
    driver.apply(Command::NoteFollow { cluster: name("web"), version, report: Box::new(report) }).unwrap();
}

/// A [`site`] whose hosts a person has pruned, because its inventory lists only so many `others`.
fn pruned_site(others: u32) -> Driver {
    let mut driver = site();
    let (username, password, token, headers, ca) = Default::default();
    let url = "http://127.0.0.1:1/hosts".to_string();
    let inventory = Some(Box::new(FollowedInventory {
        source: InventorySource::Url { url, username, password, token, headers, ca },
        group: None,
        keep_labels: Vec::new(),
        ssh_profile: None,
        interval: secs(60),
        timeout: secs(60),
    }));
    let balancers = vec![step("balance", Target::Named(name("lb")), |_| ())];
    driver.put("web", Spec::Cluster(Cluster { balancers, inventory, ..Cluster::default() }));
    assert_eq!(last_list(&mut driver), ["b"]);
    let missing = vec![name("a"), name("b")];
    note_answer(&mut driver, FollowReport { listed: Some(others), missing, ..FollowReport::default() });
    by_person(&mut driver, &[delete(Kind::MaintenanceWindow, "mute-node-a"), dropped("a"), dropped("b")]);
    driver
}

pub(super) fn last_list(driver: &mut Driver) -> Vec<String> {
    work(driver, "nothing");
    let records = crate::balancing::balancers::records(&driver.state, &name("web"));
    records.flat_map(|record| record.sent.keys()).map(Name::to_string).collect()
}

#[test]
fn the_balancers_keep_pruned_hosts_until_their_machines_serve_under_new_names() {
    for shows_key in [true, false] {
        let mut driver = pruned_site(2);
        assert_eq!(last_list(&mut driver), ["b"]);
        by_inventory(&mut driver, &[listed("c", 3), listed("d", 4)]);
        note_answer(&mut driver, FollowReport { listed: Some(2), ..FollowReport::default() });
        shows(&mut driver, "c", "k1");
        assert_eq!(last_list(&mut driver), ["b"]);
        if shows_key {
            shows(&mut driver, "d", "k2");
        } else {
            driver.pass(61_000);
        }
        assert_eq!(last_list(&mut driver), ["d"]);
    }
}

#[test]
fn pruned_hosts_leave_the_balancers_if_no_others_come() {
    assert_eq!(last_list(&mut pruned_site(0)), [""; 0]);
    let mut driver = pruned_site(2);
    let failure = Some("timeout".to_string());
    note_answer(&mut driver, FollowReport { listed: Some(2), failure, ..FollowReport::default() });
    assert_eq!(last_list(&mut driver), [""; 0]);
}

#[test]
fn all_checks_of_a_dropped_host_reach_a_pager_that_was_down() {
    let mut driver = Driver::with_peers(1);
    driver.fleet(&[]);
    driver.configure(vec![listed("a", 1)]).unwrap();
    driver.put("key", Spec::Secret(Secret { sealed: sealed() }));
    let Spec::Action(mut action) = pager() else { panic!("it is an action") };
    std::sync::Arc::make_mut(&mut action).retry =
        Retry { attempts: 2, backoff: secs(1), on: vec![RetryOn::TimedOut] };
    driver.put("page", Spec::Action(action));
    driver.put("down", expression(|trigger| trigger.notify.to = Some(vec![name("page")])));
    driver.evaluate("down", &[("node=a job=app", 0.0), ("node=a job=db", 0.0)]);
    driver.pass(1000);
    driver.carry_out(1, rscaler_command::EndingResult::Failed);
    driver.configure(vec![dropped("a")]).unwrap();
    let sent = driver.deliver(45).into_iter().map(|(_, message, _)| (message.status, message.details.len()));
    assert_eq!(Vec::from_iter(sent), [(Status::Firing, 2)]);
}
