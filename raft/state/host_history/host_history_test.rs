//! Which runs a host's history has, and which of them an incident keeps.
#![allow(clippy::unwrap_used)]

use crate::host_history;
use crate::testing::*;
use rscaler_command::EndingResult;
use rscaler_model::*;

fn history(driver: &Driver, host: &str) -> Vec<(u64, RunState, bool)> {
    let host = name(host);
    let runs = host_history::runs_on(&driver.state, &host, Timestamp(0));
    let described = runs.iter().map(|run| run.describe(&driver.state));
    described.map(|described| (described.run.0, described.state, described.has_failed_elsewhere)).collect()
}

#[test]
fn a_run_belongs_to_the_hosts_on_which_it_has_begun_also_after_a_restart() {
    let mut driver = Driver::with_peers(1);
    driver.fleet(&["web01", "web02"]);
    driver.run_on_web(command(|_| ()));
    assert_eq!(history(&driver, "web01"), []);
    driver.carry_out(1, EndingResult::Succeeded);
    driver.carry_out(2, EndingResult::Failed);
    driver.put("web03", node("web"));
    for _ in 0..2 {
        assert_eq!(history(&driver, "web01"), [(1, RunState::Succeeded, true)]);
        assert_eq!(history(&driver, "web02"), [(1, RunState::Failed, false)]);
        assert_eq!(history(&driver, "web03"), []);
        driver.restart();
    }
}

#[test]
fn the_clusters_of_a_host_without_series_are_known_after_its_move_and_removal() {
    let mut driver = Driver::with_peers(1);
    driver.fleet(&["web01"]);
    driver.put("db", cluster());
    let mut times = Vec::new();
    for next in [Some("db"), None, Some("web")] {
        driver.pass(1000);
        times.push(driver.state.clock().wall);
        driver.pass(1000);
        match next {
            Some(cluster) => driver.put("web01", node(cluster)),
            None => _ = driver.configure(vec![delete(Kind::Node, "web01")]).unwrap(),
        }
    }
    times.push(driver.state.clock().wall);
    driver.restart();
    let stays = host_history::Stays::of(&driver.state, &name("web01"));
    let clusters = Vec::from_iter(times.iter().map(|at| Some(stays.at(*at)?.cluster.as_str())));
    assert_eq!(clusters, [Some("web"), Some("db"), None, Some("web")]);
}

#[test]
fn an_incident_keeps_the_runs_before_it_without_repeats() {
    for (level, kept) in
        [(level::FEATURE_LEVEL, vec![RunId(3), RunId(1)]), (level::HOST_HISTORY - 1, Vec::new())]
    {
        let mut driver = Driver::at_level(level, 1);
        driver.fleet(&["web01"]);
        let hot = trigger(|trigger| {
            trigger.per = Per::Node;
            trigger.steps = Vec::new();
        });
        driver.put("hot", hot);
        for (task, result) in
            (1..).zip([EndingResult::Failed, EndingResult::Succeeded, EndingResult::Succeeded])
        {
            driver.run_on_web(command(|_| ()));
            driver.carry_out(task, result);
        }
        driver.pass(1000);
        driver.push_instances(&[("web01", "/a", 9.0)]);
        let runs = &driver.state.incident(1).unwrap().earlier_runs;
        assert_eq!(Vec::from_iter(runs.iter().map(|earlier| earlier.run)), kept);
    }
}

#[test]
fn an_incident_keeps_different_runs_that_have_the_same_title() {
    let mut driver = Driver::with_peers(1);
    driver.fleet(&["web01"]);
    let hot = trigger(|trigger| {
        trigger.per = Per::Node;
        trigger.steps = Vec::new();
    });
    driver.put("hot", hot);
    for (task, script) in (1..).zip(["# Tidy up\ntrue", "# Tidy up\nreboot"]) {
        driver.run_on_web(command(|action| {
            let ActionKind::Command(command) = &mut action.kind else { unreachable!() };
            command.script = Value::Inline(script.to_string());
        }));
        driver.carry_out(task, EndingResult::Succeeded);
    }
    driver.pass(1000);
    driver.push_instances(&[("web01", "/a", 9.0)]);
    let runs = &driver.state.incident(1).unwrap().earlier_runs;
    assert_eq!(Vec::from_iter(runs.iter().map(|earlier| earlier.title.as_str())), ["Tidy up"; 2]);
}

#[test]
fn a_title_keeps_the_version_among_many_or_long_values() {
    for (values, named) in [
        ("app=shop region=eu version=2", "shop eu 2"),
        ("a=1 b=2 c=3 d=4 version=5", "1 2 3 5 …"),
        ("empty= image=registry.example.com/team/shop:1.4.2", "registry.ex…m/shop:1.4.2"),
    ] {
        let pairs = values.split(' ').map(|pair| pair.split_once('=').unwrap());
        let mut with = Arguments::from_iter(
            pairs.map(|(name, text)| (name.to_string(), Argument::Text(text.to_string()))),
        );
        with.insert("key".to_string(), Argument::Erased);
        assert_eq!(host_history::named_values(&with).join(" "), named);
    }
}
