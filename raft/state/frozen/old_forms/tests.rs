//! `scaling/zones_test.rs` has the conversion of machines.

use rscaler_command::Command;
use rscaler_model::level::FIRST;
use rscaler_model::{DAY, Settings};

use crate::testing::Driver;

const LIMIT: Option<u64> = Some(1 << 30);

fn limit_in_an_old_log() -> Driver {
    let mut driver = Driver::at_level(FIRST, 1);
    let settings = Settings::default();
    driver.apply(Command::ChangeSettingsAndLimit { settings, keep_bytes: LIMIT, version: None }).unwrap();
    driver.restart();
    assert_eq!(driver.state.settings().keep_bytes, LIMIT);
    driver
}

#[test]
fn the_limit_for_samples_joins_the_settings_once_all_peers_know_tags() {
    let mut driver = limit_in_an_old_log();
    let settings = Settings { keep_raw: DAY, ..Settings::default() };
    driver.apply(Command::ChangeSettings { settings: settings.clone(), version: None }).unwrap();
    driver.restart();
    assert_eq!(driver.state.settings().clone(), Settings { keep_bytes: LIMIT, ..settings });
    driver.pass(1000);
    assert_eq!(driver.state.room_row().keep_bytes, LIMIT);

    driver.use_level();
    driver.pass(1000);
    driver.restart();
    assert_eq!(driver.state.room_row().keep_bytes, None);
    assert_eq!(driver.state.globals.settings.keep_bytes, LIMIT);
    assert_eq!(driver.state.settings_version(), 2, "the conversion is no change");

    driver.apply(Command::ChangeSettings { settings: Settings::default(), version: None }).unwrap();
    assert_eq!(driver.state.sample_room().keep_bytes, LIMIT);
}

#[test]
fn a_limit_that_is_removed_before_its_conversion_stays_removed() {
    let mut driver = limit_in_an_old_log();
    driver.use_level();
    driver.apply(Command::PutSettings { settings: Box::default(), version: None }).unwrap();
    driver.restart();
    driver.pass(1000);
    assert_eq!(driver.state.keep_bytes(), None);
}
