//! Each time of a schedule gets exactly one run, whichever peers die.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::{Value, json};

use crate::first_path::nodes;
use rscaler_test_support::hosts::Host;
use rscaler_test_support::plane::{Plane, STARTING};
use rscaler_test_support::wait::until;

fn seconds(time: &Value) -> i64 {
    time.as_str().unwrap().parse::<jiff::Timestamp>().unwrap().as_second()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_schedule_runs_its_steps_and_shows_its_next_times() {
    let hosts = [Host::start()];
    let plane = Plane::start(1).await;
    plane.apply(&nodes(&hosts));
    plane.apply(
        r#"
{kind: action, name: note, type: command, script: 'echo "$RSCALER_CAUSE $RSCALER_SCHEDULE $what" >"$RSCALER_DIR/note"', parameters: [{name: what}]}
---
{kind: schedule, name: often, every: 2s, steps: [{action: note, target: {cluster: web}, with: {what: tidy}}]}
---
{kind: schedule, name: nightly, cron: "30 3 * * *", time_zone: Asia/Tokyo, cluster: web, steps: [{action: note, target: cluster}], enabled: false}
"#,
    );
    until("a run", STARTING, || async {
        let note = hosts[0].read("note");
        if note.as_deref() == Some("schedule often tidy\n") { Ok(()) } else { Err(note) }
    })
    .await;
    let next = plane.cli_json(&["schedules", "next", "nightly"]);
    let times: Vec<i64> = next["times"].as_array().unwrap().iter().map(seconds).collect();
    assert_eq!((times.len(), times[0] % 86_400, times[4] - times[0]), (5, 18 * 3600 + 1800, 4 * 86_400));
    assert!(plane.cli_ok(&["schedules", "list"]).contains("disabled"));
    assert!(plane.cli_ok(&["runs", "list", "--schedule", "often"]).contains("schedule often"));
    plane.apply("{kind: action, name: fail, type: command, script: exit 7}");
    plane.apply("{kind: schedule, name: bad, every: 1h, steps: [{action: fail, target: {node: web00}}], enabled: false}");
    assert_eq!(plane.cli(&["schedules", "run", "bad", "--wait"]).status.code(), Some(7));
    let never = json!({"name": "never", "cron": "0 0 31 4 *", "steps": [{"action": "note", "target": {"node": "web00"}}]});
    assert_eq!(plane.post("schedules", never).await.unwrap_err().1["errors"][0]["pointer"], "/cron");
}

/// The times up to `end` that have got a run, by schedule.
async fn started(plane: &Plane, end: i64) -> Option<BTreeMap<String, Vec<i64>>> {
    let mut started = BTreeMap::<String, Vec<i64>>::new();
    let mut cursor = String::new();
    loop {
        let page = plane.get(&format!("runs?limit=1000{cursor}")).await.ok()?;
        for cause in page["items"]
            .as_array()?
            .iter()
            .map(|run| &run["cause"])
            .filter(|cause| seconds(&cause["at"]) <= end)
        {
            started
                .entry(cause["schedule"].as_str()?.to_string())
                .or_default()
                .insert(0, seconds(&cause["at"]));
        }
        let Some(next) = page["next"].as_str() else { return Some(started) };
        cursor = format!("&cursor={next}");
    }
}

/// It keeps both cores busy, so nextest runs fewer others beside it.
mod heavy {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "slow"]
    async fn a_thousand_schedules_lose_and_double_no_time_while_leaders_are_killed() {
        const SCHEDULES: usize = 1000;
        let mut plane = Plane::start(3).await;
        // With different intervals, some are due in nearly every second. Their runs wait for an approval, so that no task loads the peers.
        let interval = |number: usize| 10 + number as i64 % 11;
        let step = json!({"action": "nothing", "approve": true});
        let schedule = |number| {
            json!({"kind": "schedule", "name": format!("s{number}"), "every": format!("{}s", interval(number)), "steps": [step],
            "missed": "all", "overlap": "allow"})
        };
        let mut documents: Vec<Value> = (0..SCHEDULES).map(schedule).collect();
        documents.push(json!({"kind": "action", "name": "nothing", "type": "pause"}));
        plane.post("apply", documents.into()).await.unwrap();
        let created = seconds(&plane.get("schedules/s0?consistency=linearizable").await.unwrap()["created"]);

        let mut kills = 0;
        let mut every = tokio::time::interval(Duration::from_secs(2));
        every.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        while jiff::Timestamp::now().as_second() < created + 40 {
            every.tick().await;
            let leader = plane.leader().await;
            plane.peers[leader].kill();
            plane.peers[leader].restart();
            plane.ready(leader).await;
            kills += 1;
        }
        let end = created + 40;
        let expected = |number| (created + 1..=end).filter(move |second| second % interval(number) == 0);
        let expected: BTreeMap<String, Vec<i64>> =
            (0..SCHEDULES).map(|number| (format!("s{number}"), expected(number).collect())).collect();
        let total: usize = expected.values().map(Vec::len).sum();
        let started = until("all times to have a run", STARTING, || async {
            let started = started(&plane, end).await.ok_or(0_usize)?;
            let count: usize = started.values().map(Vec::len).sum();
            if count >= total { Ok(started) } else { Err(count) }
        })
        .await;
        assert!(started == expected, "{:?}", started.iter().find(|(name, times)| expected[*name] != **times));
        println!("{total} times, {total} runs, {kills} leaders killed");
    }
}
