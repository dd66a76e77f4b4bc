//! Row `year`: the dashboard of one host over a year and over a day, and the memory of series that have rollups.
//!
//! The number of rollups does not depend on the number of their samples. So only the last two days have a sample every 15 s.

use std::time::Duration;

use crate::Asked;
use crate::process::{checkpoint, cpu_ms_of, load_average, metric, settle};
use crate::sample_load::HOUR_MS;
use crate::table::Table;
use rscaler_test_support::plane::Plane;
use rscaler_test_support::prometheus::{Api, Dashboard, SCRAPE_MS, Series, remote_write};
use rscaler_test_support::wait::until;

const ROW: &str = "year";
const CORES: usize = 4;
const DAY_MS: i64 = 24 * HOUR_MS;
/// With longer gaps between samples, a selector would find nothing at some steps.
const LOOKBACK_MS: i64 = 5 * 60_000;
/// Both graphs have as many steps as Grafana chooses for a day on 1,000 pixels.
const STEPS: i64 = 1440;

pub(crate) async fn measure(asked: &Asked, table: &mut Table) {
    let dashboard = match Dashboard::read() {
        Ok(dashboard) => dashboard,
        Err(why) => return table.skipped(ROW, "dashboard", why),
    };
    let plane = Plane::start(1).await;
    plane.apply("{kind: counter, name: agents, type: remote-write}");
    plane.cli_ok(&["settings", "set", "keep_raw=400d", "keep_five_minutes=400d"]);
    let api = Api::of_peer(&plane, 0);
    let end = jiff::Timestamp::now().as_second() / 60 * 60 - 60;
    let mut all = Series::of_host(0, CORES, &dashboard.metrics());
    for days_ago in (1..=366).rev() {
        let interval = if days_ago <= 2 { SCRAPE_MS } else { LOOKBACK_MS };
        let from = end * 1000 - days_ago * DAY_MS;
        let scrapes = (from..from + DAY_MS).step_by(interval as usize);
        api.write(&remote_write(&mut all, |series| scrapes.clone().map(|at| series.scrape(at)).collect()))
            .await;
        if days_ago % 60 == 0 {
            println!("   {days_ago} days are left");
        }
    }
    plane.cli_ok(&["settings", "set", "--now", "keep_raw=15d", "keep_five_minutes=90d"]);
    // As many steps as in row B.
    for _ in 0..4 {
        checkpoint(&plane).await;
        settle(&plane.pids()).await;
    }

    let pass = async |days: i64| {
        let step = days * 86_400 / STEPS;
        let mut points = 0;
        for target in dashboard.targets(0, step).iter().filter(|it| !it.is_hidden && !it.is_instant) {
            points += api
                .range(&target.query, end - days * 86_400, end, step)
                .await
                .unwrap()
                .matches("],[")
                .count();
        }
        points
    };
    let of_day = pass(1).await;
    let of_year = pass(365).await;
    assert!(of_year * 100 >= of_day * 95, "the year has {of_year} points, and the day {of_day}");
    let mut day = Vec::new();
    let mut year = Vec::new();
    for _ in 0..asked.runs {
        day.push(cpu_ms_of(plane.pids()[0], async || _ = pass(1).await).await);
        year.push(cpu_ms_of(plane.pids()[0], async || _ = pass(365).await).await);
    }
    table.note(ROW, "dashboard over a day: CPU", &day, "ms");
    table.note(ROW, "dashboard over a year: CPU", &year, "ms");
    let ratios: Vec<_> = year.iter().zip(&day).map(|(year, day)| year / day).collect();
    table.at_most(ROW, "a year to a day", &ratios, "×", 2.0);

    // Queries no longer read the expired blocks, but it takes some minutes to delete them.
    let series = all.len() as f64;
    let blocks = std::cell::Cell::new(0.0);
    until("the expired blocks to be deleted", Duration::from_secs(3600), || async {
        // A peer counts the blocks of a large store every five minutes.
        tokio::time::sleep(Duration::from_secs(305)).await;
        checkpoint(&plane).await;
        let now = metric(&plane, 0, "series_blocks").await;
        println!("   {now} blocks");
        if blocks.replace(now) == now { Ok(()) } else { Err(now) }
    })
    .await;
    table.note(ROW, "blocks of a series", &[blocks.get() / series], "");
    for name in ["series_index_bytes", "storage_catalog_bytes"] {
        table.note(
            ROW,
            &format!("rscaler_{name} of a series"),
            &[metric(&plane, 0, name).await / series],
            "B",
        );
    }
    println!("   {series} series, load average {}", load_average());
}
