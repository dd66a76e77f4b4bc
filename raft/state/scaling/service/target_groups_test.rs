#![allow(clippy::unwrap_used)]

use rscaler_command::{Attachment, Change, Command};
use rscaler_decide::observed_targets::Want::{self, Drained, Serving, Unchanged};
use rscaler_model::testing::{ec2_profile_with_options, machines};
use rscaler_model::{Ec2Profile, FollowedTag, Kind, Spec};

use super::{hosts_by_profile, withdrawals};
use crate::scaling::application_test::{cluster_of, only, start_release, work};
use crate::testing::*;

/// A cluster with a target group, whose host `a` has a release.
fn released() -> Driver {
    let mut driver = cluster_of(0, |_| ());
    driver.try_delete(Kind::ScalingPolicy, "web").unwrap();
    let profile = Ec2Profile {
        launch_template: None,
        launch_template_version: None,
        user_data: None,
        target_groups: Vec::new(),
        credentials: None,
        options: Default::default(),
        ..ec2_profile_with_options()
    };
    driver.put("aws", Spec::Ec2Profile(Box::new(profile)));
    driver.put("web", Spec::Cluster(machines::cluster_with_target_group()));
    add_instance(&mut driver, "a");
    start_release(&mut driver, "1");
    work(&mut driver, "nothing");
    driver
}

fn add_instance(driver: &mut Driver, host: &str) {
    let mut change = put(host, node("web"));
    if let Change::Put { labels, .. } = &mut change {
        labels.insert(FollowedTag::INSTANCE.to_string(), format!("i-{host}"));
    }
    driver.configure(vec![change]).unwrap();
}

fn note(driver: &mut Driver, host: &str, attachment: Attachment) {
    driver
        .apply(Command::NoteAttachment { node: name(host), instance: format!("i-{host}"), attachment })
        .unwrap();
}

fn wants(driver: &Driver) -> Vec<Want> {
    hosts_by_profile(&driver.state)[&name("aws")].iter().map(|host| host.want).collect()
}

#[test]
fn new_instances_leave_for_their_release_as_far_as_others_serve() {
    let mut driver = released();
    add_instance(&mut driver, "b");
    add_instance(&mut driver, "c");
    assert!(only(&work(&mut driver, "nothing"), "install").is_empty());
    assert_eq!(wants(&driver), [Serving, Drained, Unchanged]);
    note(&mut driver, "b", Attachment::Detached);
    assert_eq!(only(&work(&mut driver, "nothing"), "install"), ["b: install 1"]);
    assert_eq!(wants(&driver), [Serving, Serving, Drained]);
}

#[test]
fn the_only_instance_that_serves_gets_its_release_in_place() {
    let mut driver = released();
    note(&mut driver, "a", Attachment::Withheld(None));
    add_instance(&mut driver, "b");
    assert_eq!(wants(&driver), [Serving, Unchanged]);
    assert_eq!(only(&work(&mut driver, "nothing"), "install"), ["b: install 1"]);
}

#[test]
fn withdrawals_survive_a_restart_and_refuse_a_stale_write() {
    let mut driver = released();
    let mut row = machines::withdrawals();
    row.revision = 0;
    let command = Command::NoteWithdrawals {
        profile: name("aws"),
        withdrawals: Box::new(row.clone()),
        registrations: Default::default(),
    };
    driver.apply(command.clone()).unwrap();
    driver.restart();
    driver.apply(command).unwrap_err();
    assert_eq!(withdrawals(&driver.state, &name("aws")).instances, row.instances);
}
