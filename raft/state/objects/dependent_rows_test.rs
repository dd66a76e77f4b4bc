//! What an undo gives back, and what no other object inherits.
#![allow(clippy::unwrap_used)]

use std::sync::Arc;

use crate::balancing::service_test::cordon;
use crate::limits::KEPT_FOR;
use crate::scaling::application_test::{cluster_of, only, start_release, work};
use crate::scaling::scaling_test::{desired, set_desired};
use crate::testing::*;
use crate::{Absence, scaling_place};
use rscaler_command::{Command, NewVersion, ProjectChange, Resealed};
use rscaler_model::*;

/// Objects as they were before a change.
type Earlier = Vec<(String, Arc<Object>)>;

fn earlier(driver: &Driver, objects: &[(Kind, &str)]) -> Earlier {
    let of = |(kind, object): &(Kind, &str)| {
        (object.to_string(), Arc::clone(driver.state.object(*kind, &name(object)).unwrap()))
    };
    objects.iter().map(of).collect()
}

fn remove(driver: &mut Driver, objects: &[(Kind, &str)]) -> Earlier {
    let all = earlier(driver, objects);
    driver.configure(objects.iter().map(|(kind, object)| delete(*kind, object)).collect()).unwrap();
    driver.restart();
    all
}

fn undo(driver: &mut Driver, all: &Earlier) {
    undo_as(driver, Actor::User(name("ada")), all);
}

fn undo_as(driver: &mut Driver, actor: Actor, all: &Earlier) {
    let changes = all.iter().map(|(object, was)| put(object, was.spec.clone())).collect();
    let uids = all.iter().map(|(_, was)| Some(was.meta.uid)).collect();
    let command = Command::Undo { changes, uids };
    driver.propose(rscaler_command::Proposal { request: None, origin: actor.into(), command }).unwrap();
    driver.restart();
}

fn settle(driver: &mut Driver) {
    while driver.state.has_work_left() {
        driver.pass(100);
        driver.restart();
    }
}

fn fleet(nodes: &[&str]) -> Driver {
    let mut driver = Driver::with_peers(1);
    driver.fleet(nodes);
    driver
}

/// A cluster with one machine, which has version 1.
fn released() -> Driver {
    let mut driver = cluster_of(1, |_| ());
    start_release(&mut driver, "1");
    work(&mut driver, "nothing");
    driver
}

/// The installations after the cluster was asked to have so many machines.
fn installed(driver: &mut Driver, machines: u32) -> Vec<String> {
    set_desired(driver, machines);
    only(&work(driver, "nothing"), "install")
}

fn set_key(driver: &mut Driver, node: &str, key: &str) {
    driver.apply(Command::SetHostKeys { node: name(node), keys: vec![key.to_string()] }).unwrap();
}

#[test]
fn a_job_comes_back_with_its_release_which_also_reaches_the_machines_that_came_meanwhile() {
    for is_deleted in [true, false] {
        let mut driver = released();
        let job = earlier(&driver, &[(Kind::Job, "release")]);
        if is_deleted {
            remove(&mut driver, &[(Kind::Job, "release")]);
        } else {
            let edited = Job { is_release: false, ..job[0].1.spec.get::<Job>().unwrap().clone() };
            driver.put("release", Spec::Job(Box::new(edited)));
        }
        driver.pass(1_000);
        assert_eq!(installed(&mut driver, 2), [""; 0]);
        undo(&mut driver, &job);
        assert_eq!(installed(&mut driver, 2), ["web-2: install 1"]);
        assert_eq!(installed(&mut driver, 3), ["web-3: install 1"]);
        assert!(driver.state.releases_on(&name("web-1"))[&name("release")].is_whole);
        assert!(driver.state.differing_releases(&name("web")).is_empty());
    }
}

#[test]
fn a_job_with_a_secret_in_its_webhook_comes_back_with_its_release() {
    let mut driver = released();
    let webhook = JobWebhook {
        secret: Some(Credential::Sealed(sealed())),
        events: Vec::new(),
        conditions: Default::default(),
        with: Default::default(),
        reference: None,
    };
    let with_secret = Job { webhook: Some(webhook), ..driver.state.job(&name("release")).unwrap().clone() };
    driver.put("release", Spec::Job(Box::new(with_secret)));
    let job = remove(&mut driver, &[(Kind::Job, "release")]);
    undo(&mut driver, &job);
    assert_eq!(installed(&mut driver, 2), ["web-2: install 1"]);
}

#[test]
fn a_new_object_of_the_same_name_inherits_nothing_and_does_not_spoil_the_undo() {
    let mut driver = released();
    let job = remove(&mut driver, &[(Kind::Job, "release")]);
    driver.pass(1_000);
    driver.put("release", job[0].1.spec.clone());
    assert_eq!(driver.state.releases_of(&name("web")), []);
    remove(&mut driver, &[(Kind::Job, "release")]);
    undo(&mut driver, &job);
    assert_eq!(installed(&mut driver, 2), ["web-2: install 1"]);
    let meta = &driver.state.object(Kind::Job, &name("release")).unwrap().meta;
    assert!(meta.created > job[0].1.meta.created, "its viewers must not see the events of the other job");
}

#[test]
fn nothing_is_kept_for_longer_than_its_time() {
    let mut driver = released();
    let job = remove(&mut driver, &[(Kind::Job, "release")]);
    let is_lost = |driver: &Driver| {
        driver.state.has_lost_dependent_rows(&name("release"), job[0].1.meta.uid, &job[0].1.spec)
    };
    driver.pass(KEPT_FOR.as_millis() as i64 - 1_000);
    assert!(!is_lost(&driver));
    driver.pass(1_000);
    assert!(is_lost(&driver) && driver.state.objects.kept.is_empty());
    assert_eq!(driver.state.deleted_releases(&name("release")).count(), 0);
    undo(&mut driver, &job);
    assert_eq!(installed(&mut driver, 2), [""; 0]);
}

#[test]
fn a_pruned_cluster_comes_back_whole_and_its_hosts_go_on_serving() {
    let mut driver = cluster_of(0, |_| ());
    driver.put("a", node("web"));
    driver.put("b", node("web"));
    start_release(&mut driver, "1");
    work(&mut driver, "nothing");
    cordon(&mut driver, "b", None);
    driver.apply(Command::HoldDesired { cluster: name("web"), nodes: 1, length: secs(3600) }).unwrap();
    driver.pass(20_000);
    let sizes = |driver: &Driver| driver.state.series().count_of_node(&scaling_place(&name("web")));
    let before = (
        driver.state.releases_of(&name("web")).to_vec(),
        driver.state.scaling(&name("web")).unwrap().hold,
        sizes(&driver),
    );
    assert!(before.0.len() == 1 && before.2 > 0);
    let all = [
        (Kind::Cluster, "web"),
        (Kind::Node, "a"),
        (Kind::Node, "b"),
        (Kind::Counter, "load1"),
        (Kind::Job, "release"),
        (Kind::ScalingPolicy, "web"),
    ];
    let all = remove(&mut driver, &all);
    driver.pass(5_000);
    undo(&mut driver, &all);
    let after = (
        driver.state.releases_of(&name("web")).to_vec(),
        driver.state.scaling(&name("web")).unwrap().hold,
        sizes(&driver),
    );
    assert_eq!((after, desired(&driver)), (before, 1));
    assert_eq!(driver.state.absences(&name("a")), []);
    assert!(matches!(driver.state.absences(&name("b"))[..], [Absence::Cordoned(_)]));
    assert_eq!(work(&mut driver, "nothing"), [""; 0]);
    for (object, was) in &all {
        let now = &driver.state.object(was.spec.kind(), &name(object)).unwrap().meta;
        assert_eq!(
            (now.uid, now.created, now.version),
            (was.meta.uid, was.meta.created, was.meta.version + 1)
        );
    }

    let keys: Vec<_> = all.iter().map(|(object, was)| (was.spec.kind(), object.as_str())).collect();
    remove(&mut driver, &keys);
    driver.put("web", cluster());
    assert_eq!(sizes(&driver), 0, "another cluster does not get its series");
}

#[test]
fn a_host_that_has_missed_a_release_gets_it_before_it_serves() {
    let mut driver = released();
    driver.put("a", node("web"));
    let host = remove(&mut driver, &[(Kind::Node, "a")]);
    start_release(&mut driver, "2");
    work(&mut driver, "nothing");
    undo(&mut driver, &host);
    assert!(!driver.state.is_in_service(&name("a")));
    assert_eq!(only(&work(&mut driver, "nothing"), "a: install"), ["a: install 2"]);
    assert!(driver.state.is_in_service(&name("a")));
}

#[test]
fn a_host_that_an_inventory_brings_back_is_not_believed_to_have_the_release() {
    let mut driver = cluster_of(0, |_| ());
    driver.put("a", node("web"));
    start_release(&mut driver, "1");
    work(&mut driver, "nothing");
    assert!(!driver.state.releases_on(&name("a")).is_empty());
    let host = remove(&mut driver, &[(Kind::Node, "a")]);
    undo_as(&mut driver, Actor::System, &host);
    assert!(driver.state.releases_on(&name("a")).is_empty());
}

#[test]
fn a_host_gets_its_keys_back_unless_newer_ones_are_known() {
    let mut driver = fleet(&["web01"]);
    set_key(&mut driver, "web01", "old");
    let host = remove(&mut driver, &[(Kind::Node, "web01")]);
    undo(&mut driver, &host);
    assert_eq!(driver.state.host_keys(&name("web01")), ["old"]);

    let elsewhere =
        Node { hostname: "192.0.2.9".to_string(), ..host[0].1.spec.get::<Node>().unwrap().clone() };
    driver.put("web01", Spec::Node(elsewhere));
    set_key(&mut driver, "web01", "of another host");
    undo(&mut driver, &host);
    assert_eq!(driver.state.host_keys(&name("web01")), ["old"]);

    remove(&mut driver, &[(Kind::Node, "web01")]);
    driver.put("twin", host[0].1.spec.clone());
    assert_eq!(driver.state.host_keys(&name("twin")), [""; 0]);
    set_key(&mut driver, "twin", "new");
    undo(&mut driver, &host);
    assert_eq!(driver.state.host_keys(&name("web01")), ["new"]);
}

#[test]
fn hosts_continue_their_series_however_far_these_were_renamed() {
    let names: Vec<String> = (0..40).map(|number| format!("web{number:02}")).collect();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let samples = |at| Vec::from_iter(names.iter().map(|node| (*node, at, 1.0)));
    let objects: Vec<_> = names.iter().map(|node| (Kind::Node, *node)).collect();
    for ticks in 0..6 {
        let mut driver = fleet(&names);
        driver.push(&samples(0));
        let series = driver.state.series().of_counter("load1");
        // The second deletion comes while some series are still on their way back.
        for _ in 0..2 {
            let hosts = remove(&mut driver, &objects);
            (0..ticks + 1).for_each(|_| driver.pass(100));
            while driver.state.objects.pending_deletions().len() > 8 {
                driver.pass(100);
            }
            undo(&mut driver, &hosts);
            driver.push(&samples(1));
        }
        settle(&mut driver);
        assert_eq!(driver.push(&samples(2)), 40);
        assert_eq!(
            (driver.state.series().of_counter("load1"), driver.state.former_node_count()),
            (series, 0)
        );
    }
}

#[test]
fn a_host_that_moves_back_continues_its_series_and_leaves_the_others_behind() {
    let mut driver = fleet(&["web01"]);
    driver.put("db", cluster());
    let everywhere =
        Counter { clusters: vec![ClusterSelector::All], ..counter(10).get::<Counter>().unwrap().clone() };
    driver.put("load1", Spec::Counter(everywhere.into()));
    driver.push(&[("web01", 0, 1.0)]);
    let series = driver.state.series().of_counter("load1");
    let host = earlier(&driver, &[(Kind::Node, "web01")]);
    driver.put("web01", node("db"));
    assert_eq!(driver.push(&[("web01", 1, 2.0)]), 1);
    undo(&mut driver, &host);
    assert_eq!(driver.push(&[("web01", 2, 3.0)]), 1);
    assert!(!driver.state.series().is_former(series[0]));
    let former: Vec<_> =
        driver.state.former_nodes_named(&name("web01")).map(|former| former.cluster.as_str()).collect();
    assert_eq!(former, ["db"]);
}

#[test]
fn a_trigger_comes_back_in_its_cooldown() {
    let mut driver = fleet(&["web01"]);
    driver.put("busy", trigger(|trigger| (trigger.cooldown, trigger.steps) = (secs(60), Vec::new())));
    let fire = |driver: &mut Driver, at| {
        driver.until(at);
        driver.push(&[("web01", at, 9.0)]);
        driver.events(|kind| matches!(kind, EventKind::TriggerFired { .. })).len()
    };
    assert_eq!(fire(&mut driver, 10), 1);
    let trigger = remove(&mut driver, &[(Kind::Trigger, "busy")]);
    undo(&mut driver, &trigger);
    assert_eq!([fire(&mut driver, 69), fire(&mut driver, 70)], [1, 2]);
}

#[test]
fn a_project_comes_back_with_its_files_unless_their_room_is_needed() {
    let mut driver = fleet(&[]);
    driver.put("shop", Spec::Project(Box::default()));
    let piece = Piece::digest(b"files");
    driver.apply(Command::Project(ProjectChange::AddPiece(Arc::from(&b"files"[..])))).unwrap();
    let version = NewVersion { project: name("shop"), pieces: vec![piece], files: 1, bytes: 1, commit: None };
    driver.apply(Command::Project(ProjectChange::AddVersion(version))).unwrap();
    let project = remove(&mut driver, &[(Kind::Project, "shop")]);
    driver.pass(5_000);
    undo(&mut driver, &project);
    driver.pass(5_000);
    assert_eq!(driver.state.current_version(&name("shop")).map(|version| version.number), Some(1));
    assert!(driver.state.project_piece(&piece).is_some());

    remove(&mut driver, &[(Kind::Project, "shop")]);
    for file in ["a", "b", "c", "d"] {
        driver.put(file, Spec::File(File { content: Arc::from(vec![0; 7 * MIB]) }));
    }
    driver.pass(5_000);
    assert!(driver.state.project_piece(&piece).is_none());
}

fn with_password(password: Option<u8>) -> Spec {
    let password = password.map(|byte| Credential::Sealed(Sealed { ciphertext: vec![byte], ..sealed() }));
    let key = Some(Credential::Secret(name("key")));
    Spec::SshProfile(Box::new(SshProfile {
        key,
        password,
        ..profile(None).get::<SshProfile>().unwrap().clone()
    }))
}

/// The number of each holder of a password of profile `own`, with the number of its key and its text.
fn passwords(driver: &Driver) -> (Vec<u64>, Vec<(u32, u8)>) {
    let own = name("own");
    let of = |(number, object): (u64, &Arc<Object>)| {
        let sealed = object.spec.sealed(&own)[0].1;
        (number, (sealed.key_id, sealed.ciphertext[0]))
    };
    driver.state.holders_of_sealed_values(Kind::SshProfile, &own).map(of).unzip()
}

#[test]
fn a_removed_password_is_kept_under_the_newest_key_until_its_time_is_over() {
    let mut driver = fleet(&[]);
    driver.put("key", Spec::Secret(Secret { sealed: sealed() }));
    for password in [Some(1), Some(2), None] {
        driver.put("own", with_password(password));
    }
    assert_eq!(passwords(&driver).1, [(1, 2)], "the overwritten one is gone");
    for password in [3, 4] {
        driver.put("own", with_password(Some(password)));
        remove(&mut driver, &[(Kind::SshProfile, "own")]);
    }
    let version = passwords(&driver).0[1];
    let values = vec![Sealed { key_id: 2, ciphertext: vec![3], ..sealed() }];
    let resealed = Resealed { kind: Kind::SshProfile, name: name("own"), version, values };
    driver.apply(Command::Reseal(vec![resealed])).unwrap();
    driver.restart();
    assert_eq!(passwords(&driver).1, [(1, 4), (2, 3), (1, 2)]);
    driver.pass(KEPT_FOR.as_millis() as i64);
    assert_eq!(passwords(&driver).1, []);
}

#[test]
fn overwriting_a_password_erases_the_one_that_was_kept_of_it() {
    let mut driver = fleet(&[]);
    driver.put("key", Spec::Secret(Secret { sealed: sealed() }));
    for password in [Some(1), None, Some(1), Some(2)] {
        driver.put("own", with_password(password));
    }
    assert_eq!(passwords(&driver).1, [(1, 2)]);
}

#[test]
fn the_oldest_objects_make_room_and_a_secret_is_kept_until_it_is_erased() {
    let mut driver = fleet(&[]);
    let at = driver.state.clock().wall;
    for file in ["a", "b", "c"] {
        driver.put(file, Spec::File(File { content: Arc::from(vec![0; 6 * MIB]) }));
        driver.try_delete(Kind::File, file).unwrap();
    }
    let is_kept =
        |driver: &Driver, kind, object| driver.state.deleted_object(kind, &name(object), at).is_some();
    assert_eq!(["a", "b", "c"].map(|file| is_kept(&driver, Kind::File, file)), [false, true, true]);
    let secret = testing::specs().into_iter().find(|spec| spec.kind() == Kind::Secret).unwrap();
    driver.put("leaked", secret);
    driver.try_delete(Kind::Secret, "leaked").unwrap();
    assert!(is_kept(&driver, Kind::Secret, "leaked"));
    driver.apply(Command::EraseSecret(name("leaked"))).unwrap();
    assert!(!is_kept(&driver, Kind::Secret, "leaked"));
}
