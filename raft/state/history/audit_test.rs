#![allow(clippy::unwrap_used)]
use std::sync::Arc;

use crate::limits::AUDIT_BYTES;
use crate::testing::*;
use rscaler_codec::encode_plain;
use rscaler_command::{Activity, Change, Command, Expect, FilePut, Proposal, Refusals};
use rscaler_model::*;

fn by(driver: &mut Driver, user: &str, command: Command) {
    driver.propose(Proposal { request: None, origin: Actor::User(name(user)).into(), command }).unwrap();
}

fn trail(driver: &Driver) -> Vec<Arc<Event>> {
    driver.state.events_after(EventId(0)).filter(|event| event.link.is_some()).cloned().collect()
}

fn numbers(driver: &Driver) -> Vec<u64> {
    trail(driver).iter().map(|event| event.link.as_ref().unwrap().number).collect()
}

#[test]
fn what_people_do_is_one_chain_across_restarts() {
    let mut driver = Driver::with_peers(2);
    by(&mut driver, "ada", Command::Configure(vec![put("db", cluster())]));
    driver.put("web", cluster());
    driver.restart();
    by(&mut driver, "bob", Command::RecordActivity(Activity::Backup));
    let all = trail(&driver);
    assert_eq!(numbers(&driver), [1, 2], "what the control plane does is not part of it");
    let mut link = Link::default();
    for event in &all {
        let changed = Event { message: "something else".to_string(), ..(**event).clone() };
        assert_ne!(link.next(&changed).hash, link.next(event).hash);
        link = link.next(event);
        assert_eq!(event.link.as_deref(), Some(&link));
    }
}

#[test]
fn the_trail_keeps_no_sealed_value_but_shows_that_one_has_changed() {
    let secret = |byte: u8| {
        let sealed = Sealed { key_id: 1, wrapped_key: vec![byte; 40], ciphertext: vec![byte; 40] };
        put("key", Spec::Secret(Secret { sealed }))
    };
    let mut driver = Driver::new();
    let mut described = secret(0xbb);
    if let Change::Put { description, .. } = &mut described {
        *description = "the same value".to_string();
    }
    for change in [secret(0xaa), secret(0xbb), described, delete(Kind::Secret, "key")] {
        by(&mut driver, "ada", Command::Configure(vec![change]));
    }
    let all = trail(&driver);
    assert!(!encode_plain(&all).windows(8).any(|bytes| bytes == [0xaa; 8] || bytes == [0xbb; 8]));
    let differs = |event: &Arc<Event>| match &event.revision {
        Some(Revision::Object(Some(before), Some(after))) => Some(before.spec != after.spec),
        _ => None,
    };
    assert_eq!(all.iter().map(differs).collect::<Vec<_>>(), [None, Some(true), Some(false), None]);
}

#[test]
fn a_change_of_a_file_never_hides_behind_that_of_somebody_else() {
    let mut driver = Driver::new();
    for (user, content) in [("ci", "1"), ("ci", "2"), ("eve", "3"), ("ci", "4"), ("ci", "5")] {
        let file = File { content: content.as_bytes().into() };
        by(
            &mut driver,
            user,
            Command::PutFiles(vec![FilePut { name: name("f"), file, expect: Expect::Any }]),
        );
    }
    let who: Vec<String> = trail(&driver).iter().map(|event| event.origin.actor.to_string()).collect();
    assert_eq!(who, ["user/ci", "user/eve", "user/ci"]);
}

#[test]
fn the_trail_is_kept_as_long_as_the_settings_say_and_its_numbers_go_on() {
    let mut driver = Driver::new();
    let settings = Settings { keep_audit: DAY, ..Settings::default() };
    by(&mut driver, "ada", Command::ChangeSettings { settings, version: None });
    driver.pass(20 * 3_600_000);
    by(&mut driver, "ada", Command::RecordActivity(Activity::Backup));
    assert_eq!(numbers(&driver), [1, 2]);
    driver.pass(5 * 3_600_000);
    by(&mut driver, "ada", Command::RecordActivity(Activity::Backup));
    assert_eq!(numbers(&driver), [2, 3]);
}

#[test]
fn a_flood_of_events_pushes_out_only_those_of_its_sender() {
    let mut driver = Driver::new();
    by(&mut driver, "ada", Command::RecordActivity(Activity::Backup));
    by(&mut driver, "ada", Command::RecordActivity(Activity::Backup));
    let refusals =
        Refusals { origin: Actor::User(name("eve")).into(), count: 1, text: Some("x".repeat(9_000)) };
    for _ in 0..20 {
        driver.apply(Command::RecordRefusals(vec![refusals.clone(); 1_000])).unwrap();
    }
    let numbers = numbers(&driver);
    assert_eq!(numbers[..2], [1, 2]);
    assert!(numbers[2] > 1_000, "the gap shows");
    assert_eq!(numbers.last(), Some(&(2 + 20 * Refusals::ITEMS_MAX as u64)));
    assert!(driver.state.usage().iter().any(|usage| usage.what == "audit" && usage.bytes <= AUDIT_BYTES));
}

#[test]
fn a_flood_of_large_changes_pushes_out_their_fields_and_no_event() {
    let mut driver = Driver::new();
    by(&mut driver, "eve", Command::Configure(vec![put("db", cluster())]));
    for number in 0..200 {
        let file = File { content: vec![number; 16_000].into() };
        by(&mut driver, "eve", Command::Configure(vec![put("f", Spec::File(file))]));
        if number == 100 {
            driver.restart();
        }
    }
    let all = trail(&driver);
    assert_eq!(all.len(), 201);
    assert_eq!([0, 1, 200].map(|at| all[at].revision.is_some()), [true, false, true]);
    assert!(driver.state.usage().iter().any(|usage| usage.what == "audit" && usage.bytes <= AUDIT_BYTES));
}

#[test]
fn the_last_admin_cannot_lose_the_role_through_a_group() {
    let group = |rights| Spec::Group(Box::new(Group { rights }));
    let mut driver = Driver::new();
    driver.put("web", cluster());
    driver.put("admins", group(Role::Admin.into()));
    let Spec::User(mut ada) = user(Role::Viewer) else { panic!("not a user") };
    ada.rights.groups.push(name("admins"));
    driver.put("ada", Spec::User(ada));
    let limited = vec![Grant { clusters: vec![name("web")], ..Role::Admin.into() }];
    let refused = driver.try_put("admins", group(Rights { limited, ..Rights::default() })).unwrap_err();
    assert!(refused.message.contains("nobody could manage"), "{refused}");
}
