//! The problems of units, with the answers of systemd 252 and 219.

use std::collections::BTreeMap;
use std::path::Path;

use tempfile::TempDir;

use crate::testing::{Peer, Shell, write};
use crate::{Log, Options};

/// Answers for the units whose properties are in the folder `units`, and notes its calls. With the file `old`, it refuses to select
/// properties, as systemd 219 does. With `slow`, it times out in the middle of the answer after that many. With `long`, lists time out.
const SYSTEMCTL: &str = r#"
echo "$1" >>calls
[ ! -e hangs ] || exit 124
if [ "$1" = list-units ]; then
    [ ! -e long ] || exit 124
    for pattern; do :; done
    case $pattern in -*) pattern='*' ;; esac
    for unit in units/$pattern; do
        while IFS== read -r key value; do
            case $key in ActiveState) state=$value ;; SubState) sub=$value ;; esac
        done <"$unit"
        echo "${unit#*/}  loaded $state  $sub A failed description"
    done
    exit
fi
[ "$2" != -p ] || [ ! -e old ] || exit 1
while [ "$1" != -- ]; do shift; done
shift
left=-1
[ ! -e slow ] || read -r left <slow
for pattern; do
    for unit in units/$pattern; do
        [ $left != 0 ] || { printf 'Id=%s\nActiveState=act' "${unit#*/}" && exit 124; }
        left=$((left - 1))
        while read -r line; do echo "$line"; done <"$unit" && echo
    done
done"#;

struct Host {
    shell: Shell,
    root: TempDir,
}

impl Host {
    fn new() -> Host {
        let shell = Shell::new("dash").unwrap().without_timeouts();
        shell.install("systemctl", SYSTEMCTL);
        let root = TempDir::new().unwrap();
        write(root.path(), "proc/stat", "cpu 1\n");
        write(root.path(), "run/systemd/system/x", "");
        Host { shell, root }
    }

    fn path(&self) -> &Path {
        self.root.path()
    }

    fn peer(&self) -> Peer<'_> {
        Peer::new(
            &self.shell,
            self.path(),
            Options { without: vec!["cgroups", "programs"], ..Options::default() },
        )
    }

    fn peer_of(&self, units: &[&str]) -> Peer<'_> {
        let units = units.iter().map(ToString::to_string).collect();
        let without = vec!["cgroups", "programs"];
        Peer::new(&self.shell, self.path(), Options { units, without, ..Options::default() })
    }

    /// Lists `shop.service`, and also searches its journal.
    fn peer_of_shop(&self) -> Peer<'_> {
        self.shell.install("journalctl", "exit 0");
        let unit = "shop.service".to_string();
        let log =
            Log { name: "shop".to_string(), unit: unit.clone(), pattern: "x".to_string(), ..Log::default() };
        let without = vec!["cgroups", "programs"];
        Peer::new(
            &self.shell,
            self.path(),
            Options { units: vec![unit], logs: vec![log], without, ..Options::default() },
        )
    }

    fn remove_shop(&self) {
        self.unit(
            "shop.service",
            "inactive/dead",
            "LoadState=not-found Type= ExecMainStartTimestampMonotonic=0",
        );
    }

    /// An enabled service in a state such as `inactive/dead`. The words of `more` replace its usual properties.
    fn unit(&self, name: &str, state: &str, more: &str) {
        let (state, sub) = state.split_once('/').unwrap();
        let usual = "LoadState=loaded Type=simple Restart=no Result=success UnitFileState=enabled \
                     WantedBy=multi-user.target ConditionResult=yes ExecMainStartTimestampMonotonic=1";
        let all = format!("Id={name} ActiveState={state} SubState={sub} {usual} {more}");
        let properties: BTreeMap<_, _> =
            all.split(' ').filter_map(|property| property.split_once('=')).collect();
        let text: String = properties.iter().map(|(key, value)| format!("{key}={value}\n")).collect();
        write(self.path(), &format!("units/{name}"), text);
    }
}

/// The names of the units that have a problem after this many readings.
fn units_with_problems(peer: &mut Peer<'_>, readings: usize) -> Vec<String> {
    let last =
        (0..readings).map(|_| peer.read("systemd_unit_problem")).fold(BTreeMap::new(), |_, latest| latest);
    let holding = last.into_iter().filter(|(_, value)| *value == 1.0);
    holding.map(|(labels, _)| labels.split('"').nth(1).unwrap().to_string()).collect()
}

#[test]
#[ignore = "needs dash"]
fn only_an_inactive_unit_that_is_meant_to_run_has_a_problem() {
    let host = Host::new();
    let never_started = "ConditionResult=no ConditionTimestampMonotonic=0 ExecMainStartTimestampMonotonic=0";
    let ended = "ExecMainCode=1 ExecMainStatus=0 ExecMainExitTimestampMonotonic=9";
    let units = [
        ("exited.service", format!("{ended} FragmentPath=/etc/systemd/system/exited.service")),
        ("orphan.service", never_started.to_string()),
        ("orphan-job.service", format!("{never_started} Type=oneshot Requires=db.service")),
        ("stopped.timer", "Type=".to_string()),
        ("boot-job.service", format!("{ended} FragmentPath=/lib/systemd/system/boot-job.service")),
        ("bus.service", "Type=dbus".to_string()),
        ("disabled.service", "UnitFileState=disabled".to_string()),
        ("done.service", "Type=oneshot".to_string()),
        ("new-job.service", format!("{never_started} Type=oneshot")),
        ("queued.service", "Job=17".to_string()),
        ("skipped.service", "ConditionResult=no ConditionTimestampMonotonic=5".to_string()),
        ("sleep.target", String::new()),
        ("socket.service", "TriggeredBy=socket.socket".to_string()),
        ("unwanted.service", "WantedBy=sleep.target".to_string()),
    ];
    units.iter().for_each(|(name, more)| host.unit(name, "inactive/dead", more));
    host.unit("db.service", "failed/failed", "");
    let mut peer = host.peer();
    assert_eq!(
        units_with_problems(&mut peer, 2),
        ["exited.service", "orphan-job.service", "orphan.service", "stopped.timer"]
    );
    let states = peer.read("systemd_unit_state");
    assert!(states.len() == 5 && states.keys().all(|series| series.contains("db.service")), "{states:?}");

    write(host.path(), "hangs", "");
    assert!(peer.read("systemd").is_empty() && peer.warning().contains("did not answer"));
    std::fs::remove_file(host.path().join("hangs")).unwrap();
    assert_eq!(units_with_problems(&mut peer, 1).len(), 4);
    peer.fail_over();
    host.unit("exited.service", "active/running", "");
    assert_eq!(units_with_problems(&mut peer, 1), ["orphan-job.service", "orphan.service", "stopped.timer"]);
    assert_eq!(peer.read("systemd_unit_problem")[r#"{name="exited.service", problem="stopped"}"#], 0.0);
}

#[test]
#[ignore = "needs dash"]
fn an_unlisted_unit_that_runs_again_says_that_it_has_not_failed() {
    for fails_over in [false, true] {
        let host = Host::new();
        host.unit("shop.service", "failed/failed", "");
        let mut peer = host.peer();
        assert_eq!(peer.read("systemd_unit_state").len(), 5);
        fails_over.then(|| peer.fail_over());
        host.unit("shop.service", "active/running", "");
        let ended = (r#"{name="shop.service", state="failed", type="simple"}"#.to_string(), 0.0);
        assert_eq!(peer.read("systemd_unit_state"), BTreeMap::from([ended]));
    }
}

#[test]
#[ignore = "needs dash"]
fn a_job_has_failed_until_it_succeeds() {
    let host = Host::new();
    let mut peer = host.peer();
    for (state, has_failed) in [
        ("activating/start", false),
        ("failed/failed", true),
        ("activating/start", true),
        ("inactive/dead", false),
    ] {
        host.unit("backup.service", state, "Type=oneshot TriggeredBy=backup.timer");
        assert_eq!(units_with_problems(&mut peer, 1).len(), usize::from(has_failed), "{state}");
        peer.fail_over();
    }
}

#[test]
#[ignore = "needs dash"]
fn a_service_that_always_seems_to_run_is_found_in_its_loop_also_by_systemd_219() {
    for is_old in [false, true] {
        let host = Host::new();
        is_old.then(|| write(host.path(), "old", ""));
        let mut peer = host.peer();
        let restart = |count: u32| {
            let counted = if is_old { String::new() } else { format!("NRestarts={}", 400 + count) };
            let more = format!("Restart=always ExecMainStartTimestampMonotonic={count} {counted}");
            host.unit("shop.service", "active/running", &more);
            let list = "sys/fs/cgroup/systemd/system.slice/shop.service/cgroup.procs";
            write(host.path(), list, format!("{count}\n"));
        };
        for count in 1..=5 {
            restart(count);
            assert_eq!(units_with_problems(&mut peer, 2).len(), usize::from(count == 5), "{is_old}, {count}");
        }
        assert_eq!(units_with_problems(&mut peer, 7), ["shop.service"]);
        assert!(units_with_problems(&mut peer, 1).is_empty(), "it has run for two minutes");
    }
}

#[test]
#[ignore = "needs dash"]
fn a_worker_that_ends_well_and_is_started_again_is_in_no_loop() {
    for (result, problems) in [("success", 0), ("exit-code", 1)] {
        let host = Host::new();
        let mut peer = host.peer();
        for count in 1..=5 {
            let more = format!("Restart=always NRestarts={count} Result={result}");
            host.unit("poll.service", "activating/auto-restart", &more);
            units_with_problems(&mut peer, 1);
        }
        assert_eq!(units_with_problems(&mut peer, 1).len(), problems, "{result}");
    }
}

#[test]
#[ignore = "needs dash"]
fn systemd_is_left_alone_while_no_unit_starts_or_stops() {
    let host = Host::new();
    host.unit("done.service", "inactive/dead", "Type=oneshot");
    write(host.path(), "run/systemd/units/x", "");
    let changed_at = |seconds| {
        let folder = std::fs::File::open(host.path().join("run/systemd/units")).unwrap();
        folder.set_modified(std::time::UNIX_EPOCH + std::time::Duration::from_secs(seconds)).unwrap();
    };
    changed_at(1);
    let mut peer = host.peer();
    assert!(units_with_problems(&mut peer, 6).is_empty());
    assert_eq!(std::fs::read_to_string(host.path().join("calls")).unwrap(), "list-units\nshow\n");
    host.unit("done.service", "failed/failed", "");
    changed_at(2);
    for _ in 0..2 {
        assert_eq!(peer.read("systemd_units")[r#"{state="failed"}"#], 1.0);
    }
}

/// The state of each unit that has one in the next reading, and the count of the failed units.
fn states(peer: &mut Peer<'_>) -> (BTreeMap<String, String>, Option<f64>) {
    let series = peer.read("systemd_unit");
    let mut states = BTreeMap::new();
    for (labels, _) in series.iter().filter(|(labels, value)| labels.starts_with("_state") && **value == 1.0)
    {
        let parts: Vec<_> = labels.split('"').collect();
        states.insert(parts[1].to_string(), parts[3].to_string());
    }
    (states, series.get(r#"s{state="failed"}"#).copied())
}

#[test]
#[ignore = "needs dash"]
fn a_crowd_of_failed_units_is_counted_and_hides_no_other_unit() {
    let host = Host::new();
    (0..900).for_each(|number| host.unit(&format!("agent@{number}.service"), "failed/failed", ""));
    host.unit("shop.service", "inactive/dead", "");
    host.unit("store.service", "failed/failed", "");
    let mut peer = host.peer_of(&["shop.service"]);
    let (shown, failed) = states(&mut peer);
    assert_eq!((shown.len(), failed), (10, Some(901.0)));
    assert_eq!([&shown["shop.service"], &shown["store.service"]], ["inactive", "failed"]);
    assert!(peer.warning().starts_with("901 units have failed"), "{}", peer.warning());

    host.unit("store.service", "active/running", "");
    let ended = r#"{name="store.service", state="failed", type="simple"}"#;
    assert_eq!(peer.read("systemd_unit_state")[ended], 0.0);
}

#[test]
#[ignore = "needs dash"]
fn a_slow_systemd_costs_only_the_units_that_it_has_not_shown() {
    let host = Host::new();
    (0..20).for_each(|number| host.unit(&format!("agent@{number}.service"), "failed/failed", ""));
    host.unit("shop.service", "active/running", "");
    let mut peer = host.peer_of(&["shop.service"]);
    assert_eq!((states(&mut peer).0.len(), peer.warning()), (21, ""));

    write(host.path(), "slow", "3\n");
    let (shown, failed) = states(&mut peer);
    assert_eq!((shown.len(), shown["shop.service"].as_str(), failed), (3, "active", Some(20.0)));
    assert!(peer.warning().starts_with("some units are not watched"), "{}", peer.warning());
    assert_eq!(peer.read("systemd_unit_state").len(), 3 * 5, "no other unit is said to have recovered");

    write(host.path(), "long", "");
    let (shown, failed) = states(&mut peer);
    assert_eq!((Vec::from_iter(shown.into_keys()), failed), (vec!["shop.service".to_string()], None));
}

#[test]
#[ignore = "needs dash"]
fn of_too_many_units_that_match_a_pattern_those_that_do_not_run_are_kept() {
    let host = Host::new();
    host.unit("shop.service", "active/running", "");
    host.unit("worker@last.service", "deactivating/stop", "");
    let mut peer = host.peer_of(&["worker@*", "shop.service"]);
    for _ in 0..2 {
        assert_eq!(states(&mut peer).0.len(), 2);
    }
    let calls = std::fs::read_to_string(host.path().join("calls")).unwrap();
    assert_eq!(calls.matches("list-units").count(), 3, "a small pattern is listed once");

    (0..1000).for_each(|number| host.unit(&format!("worker@{number}.service"), "active/running", ""));
    peer.read("");
    let (shown, failed) = states(&mut peer);
    assert_eq!((shown.len(), failed), (501, Some(0.0)));
    assert_eq!([&shown["shop.service"], &shown["worker@last.service"]], ["active", "deactivating"]);
    assert!(peer.warning().contains("match 1001 units"), "{}", peer.warning());
}

#[test]
#[ignore = "needs dash"]
fn a_unit_that_stops_does_not_wait_behind_many_that_were_inactive_before() {
    let host = Host::new();
    (0..100).for_each(|number| host.unit(&format!("job{number}.service"), "inactive/dead", "Type=oneshot"));
    let mut peer = host.peer();
    peer.read("");
    host.unit("shop.service", "inactive/dead", "");
    assert_eq!(units_with_problems(&mut peer, 2), ["shop.service"]);
}

/// Whether the next reading has a unit that is not active, and no excuse.
fn misses_unit(peer: &mut Peer<'_>) -> bool {
    let series = peer.read("systemd_unit_");
    let (_, active) = series.iter().find(|(labels, _)| labels.contains(r#"state="active""#)).unwrap();
    *active == 0.0 && !series.keys().any(|labels| labels.starts_with("excused"))
}

#[test]
#[ignore = "needs dash"]
fn a_removed_unit_is_missed_where_it_has_run_until_a_label_says_that_it_is_gone() {
    for id in ["Id=shop.service", "Id=store.service Names=shop.service"] {
        let host = Host::new();
        let mut peer = host.peer_of_shop();
        host.remove_shop();
        assert!(!misses_unit(&mut peer), "{id}: the host never had it");
        host.unit("shop.service", "active/running", id);
        peer.read("");
        host.remove_shop();
        for _ in 0..2 {
            assert!(misses_unit(&mut peer), "{id}");
            peer.fail_over();
        }
        assert_eq!(
            peer.read("systemd_unit_state")[r#"{name="shop.service", state="active", type="simple"}"#],
            0.0
        );

        peer.history.note_labels(&BTreeMap::from([("unit-gone.shop".to_string(), "true".to_string())]));
        assert!(!misses_unit(&mut peer), "{id}");
        peer.fail_over();
        assert!(!misses_unit(&mut peer), "{id}: the label is needed only once");
    }
}

#[test]
#[ignore = "needs dash"]
fn a_unit_that_is_removed_during_the_upgrade_is_missed() {
    let host = Host::new();
    let mut peer = host.peer_of_shop();
    host.unit("shop.service", "active/running", "");
    assert!(!misses_unit(&mut peer));
    peer.last.as_mut().unwrap().samples.retain(|(labels, _)| labels.name() == "node_systemd_unit_state");
    peer.fail_over();
    host.remove_shop();
    assert!(misses_unit(&mut peer));
}
