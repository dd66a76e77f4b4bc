//! A new machine at an old address, for each way in which the list of hosts can change. The hosts are those of [`site`].
#![allow(clippy::unwrap_used)]

use rscaler_command::{Change, Command};
use rscaler_model::*;

use super::identity_test::*;
use crate::balancing::service_test::cordon;
use crate::scaling::application_test::{only, start_release, work};
use crate::testing::*;

type Editor = fn(&mut Driver, &[Change]);
const EDITORS: [(&str, Editor); 2] = [("a person", by_person), ("an inventory", by_inventory)];

/// A [`site`] in which both hosts serve.
fn serving_site() -> Driver {
    let mut driver = site();
    driver.apply(Command::Uncordon(name("a"))).unwrap();
    assert_eq!(last_list(&mut driver), ["a", "b"]);
    driver
}

fn installations(driver: &mut Driver) -> Vec<String> {
    only(&work(driver, "nothing"), "install")
}

fn instance(host: &str, address: u8, id: &str) -> Change {
    let mut change = listed(host, address);
    if let Change::Put { labels, .. } = &mut change {
        *labels = [(FollowedTag::INSTANCE.to_string(), id.to_string())].into();
    }
    change
}

#[test]
fn another_key_means_a_new_host_that_inherits_nothing() {
    let orders: [&[&[Change]]; 3] = [
        &[&[dropped("a"), listed("c", 1)]],
        &[&[dropped("a")], &[listed("c", 1)]],
        &[&[listed("c", 1)], &[dropped("a")]],
    ];
    for (editor, edit) in EDITORS {
        for (order, requests) in orders.iter().enumerate() {
            let case = format!("{editor}, order {order}");
            let mut driver = site();
            for changes in *requests {
                edit(&mut driver, changes);
            }
            assert!(facts(&driver, "c").starts_with(ORDERS), "{case}");
            shows(&mut driver, "c", "k9");
            assert_eq!(facts(&driver, "c"), "", "{case}");
            assert_eq!(driver.state.members_of(&name("web")), [&name("b")].into(), "{case}");
            // In the last order, a first installation has begun before the key check, and does not count.
            let installs = if order == 2 { 2 } else { 1 };
            assert_eq!(installations(&mut driver), vec!["c: install 1"; installs], "{case}");
            assert_eq!(last_list(&mut driver), ["b", "c"], "{case}");
        }
    }
}

#[test]
fn a_host_that_got_other_keys_inherits_no_cordon_when_the_old_host_is_deleted_later() {
    let mut driver = site();
    driver.pass(1000);
    by_person(&mut driver, &[listed("c", 1)]);
    trust(&mut driver, "c", "k9");
    by_person(&mut driver, &[dropped("a")]);
    assert!(driver.state.cordon(&name("c")).is_none());
}

#[test]
fn the_balancers_learn_a_new_name_only_after_its_key_check() {
    for (editor, edit) in EDITORS {
        for (key, installs) in [("k2", 0), ("k9", 1)] {
            let mut driver = serving_site();
            edit(&mut driver, &[dropped("b"), listed("c", 2)]);
            assert_eq!(last_list(&mut driver), ["a", "b"], "{editor}, {key}");
            shows(&mut driver, "c", key);
            assert_eq!(driver.state.is_in_service(&name("c")), key == "k2", "{editor}, {key}");
            assert_eq!(installations(&mut driver).len(), installs, "{editor}, {key}");
            assert_eq!(last_list(&mut driver), ["a", "c"], "{editor}, {key}");
        }
    }
}

#[test]
fn a_renamed_host_that_does_not_answer_keeps_its_requests_and_delays_no_cordon() {
    let mut driver = serving_site();
    by_person(&mut driver, &[dropped("b"), listed("c", 2)]);
    cordon(&mut driver, "a", None);
    assert_eq!(last_list(&mut driver), ["c"]);

    let mut driver = serving_site();
    by_person(&mut driver, &[dropped("b"), listed("c", 2)]);
    driver.pass(61_000);
    assert_eq!(last_list(&mut driver), ["a", "c"]);
    assert!(!is_confirmed(&driver, "c"));
    assert_eq!(Vec::from_iter(super::hosts_to_probe(&driver.state)), [&name("c")]);
    shows(&mut driver, "c", "k9");
    assert_eq!(installations(&mut driver), ["c: install 1"]);
}

#[test]
fn without_proof_a_host_keeps_its_cordon_and_installs_the_release_again() {
    for (editor, edit) in EDITORS {
        for is_clone in [true, false] {
            let case = format!("{editor}, clone: {is_clone}");
            let mut driver = site();
            let keys = if is_clone { vec!["k2".to_string()] } else { Vec::new() };
            driver.apply(Command::SetHostKeys { node: name("a"), keys }).unwrap();
            work(&mut driver, "nothing");
            edit(&mut driver, &[dropped("a"), listed("c", 1)]);
            shows(&mut driver, "c", "k2");
            assert!(facts(&driver, "c").starts_with(ORDERS), "{case}");
            driver.apply(Command::Uncordon(name("c"))).unwrap();
            assert_eq!(installations(&mut driver), ["c: install 1"], "{case}");
        }
    }
}

#[test]
fn renamed_clones_install_the_release_in_turn() {
    let mut driver = serving_site();
    driver.apply(Command::SetHostKeys { node: name("a"), keys: vec!["k1".into(), "k2".into()] }).unwrap();
    by_person(&mut driver, &[dropped("a"), dropped("b"), listed("c", 1), listed("d", 2)]);
    shows(&mut driver, "c", "k2");
    shows(&mut driver, "d", "k2");
    assert_eq!(driver.state.members_of(&name("web")), [&name("d")].into());
    assert_eq!(installations(&mut driver), ["c: install 1", "d: install 1"]);
}

#[test]
fn pinned_keys_prove_a_rename_only_if_they_stay_the_same() {
    let pinning = |driver: &Driver, key: &str| {
        let mut profile = driver.state.ssh_profile(&name("ops")).unwrap().clone();
        profile.host_key =
            HostKeyPolicy::Pinned(vec![format!("ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI{}", key.repeat(43))]);
        put("ops", Spec::SshProfile(Box::new(profile)))
    };
    for (pinned, installs) in [("A", 0), ("Q", 1)] {
        let mut driver = serving_site();
        driver.apply(Command::SetHostKeys { node: name("b"), keys: Vec::new() }).unwrap();
        let before = pinning(&driver, "A");
        by_person(&mut driver, &[before]);
        let after = pinning(&driver, pinned);
        by_person(&mut driver, &[after, dropped("b"), listed("c", 2)]);
        assert_eq!(installations(&mut driver).len(), installs, "{pinned}");
    }
}

#[test]
fn a_host_whose_address_is_edited_keeps_its_own_cordon_under_another_key() {
    for (editor, edit) in EDITORS {
        let mut driver = site();
        edit(&mut driver, &[listed("a", 3)]);
        shows(&mut driver, "a", "k9");
        assert_eq!(facts(&driver, "a"), ORDERS, "{editor}");
    }
}

#[test]
fn the_key_finds_a_machine_that_a_person_has_renamed_and_moved() {
    let mut driver = site();
    by_person(&mut driver, &[dropped("a"), listed("c", 3)]);
    assert_eq!(last_list(&mut driver), ["b"]);
    shows(&mut driver, "c", "k1");
    assert_eq!(facts(&driver, "c"), "cordon mute release");
}

#[test]
fn forgetting_the_old_key_does_not_end_the_key_check() {
    let mut driver = site();
    by_person(&mut driver, &[dropped("a"), listed("c", 1)]);
    driver.apply(Command::SetHostKeys { node: name("c"), keys: Vec::new() }).unwrap();
    shows(&mut driver, "c", "k9");
    assert_eq!(facts(&driver, "c"), "");
}

#[test]
fn a_new_instance_is_not_locked_out_by_the_key_of_its_address() {
    let changes = [instance("c", 1, "i-2"), dropped("a")];
    for changes_at_once in [1, 2] {
        let mut driver = site();
        by_inventory(&mut driver, &[instance("a", 1, "i-1")]);
        for request in changes.chunks(changes_at_once) {
            by_inventory(&mut driver, request);
        }
        assert_eq!(facts(&driver, "c"), "trust", "{changes_at_once}");
        shows(&mut driver, "c", "k9");
        assert_eq!(facts(&driver, "c"), "", "{changes_at_once}");
    }
}

#[test]
fn the_key_of_an_address_stays_for_another_host_that_still_has_it() {
    let mut driver = site();
    by_person(&mut driver, &[listed("alias", 2)]);
    by_person(&mut driver, &[dropped("b"), listed("c", 2)]);
    shows(&mut driver, "c", "k9");
    assert_eq!(driver.state.host_keys(&name("alias")), ["k2"]);
}

#[test]
fn a_new_machine_does_not_continue_the_incident_of_the_old_one() {
    let cases: [(Editor, &[&[Change]], &str); 2] = [
        (by_person, &[&[dropped("a"), listed("c", 1)]], "c"),
        (by_inventory, &[&[dropped("a")], &[listed("a", 1)]], "a"),
    ];
    for (edit, requests, host) in cases {
        let mut driver = alerting();
        trust(&mut driver, "a", "k1");
        for changes in requests {
            edit(&mut driver, changes);
        }
        shows(&mut driver, host, "k9");
        assert_eq!(messages(&mut driver, 20), [(Status::Recovered, Occasion::Unwatched)], "{host}");
        let incident = driver.state.incident(1).unwrap();
        assert_eq!(incident.end.unwrap().1, IncidentEnd::Removed, "{host}");
        assert_eq!(incident.alert.node, Some(name("a")), "{host}");
        assert_eq!(messages_while(&mut driver, host, 9.0), [(Status::Firing, Occasion::Change)], "{host}");
    }
}

#[test]
fn a_mute_that_a_person_sets_for_the_new_machine_stays() {
    let mut driver = site();
    by_person(&mut driver, &[dropped("a"), listed("c", 1)]);
    driver.put("mute-node-c", window(WindowScope::Node(name("c")), 0, 200_000));
    shows(&mut driver, "c", "k9");
    assert_eq!(facts(&driver, "c"), "mute");
}

#[test]
fn a_new_clone_does_not_wait_for_a_cordoned_host_that_lacks_the_release() {
    let mut driver = site();
    by_person(&mut driver, &[listed("d", 4)]);
    trust(&mut driver, "d", "k2");
    work(&mut driver, "nothing");
    start_release(&mut driver, "2");
    work(&mut driver, "nothing");
    by_person(&mut driver, &[dropped("b"), listed("c", 2)]);
    shows(&mut driver, "c", "k2");
    assert_eq!(installations(&mut driver), ["c: install 2"]);
}

#[test]
fn a_silent_host_that_may_be_a_cordoned_machine_gets_no_release_before_its_key_check() {
    for (key, installs) in [("k1", 0), ("k9", 1)] {
        let mut driver = site();
        by_inventory(&mut driver, &[dropped("a"), listed("c", 3)]);
        driver.pass(61_000);
        assert_eq!(installations(&mut driver), [""; 0], "{key}");
        shows(&mut driver, "c", key);
        assert_eq!(installations(&mut driver).len(), installs, "{key}");
    }
}
