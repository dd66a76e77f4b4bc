#![allow(clippy::unwrap_used)]
use std::ffi::OsString;

use super::*;

fn environment(pairs: &[(&str, &str)]) -> impl Iterator<Item = (OsString, OsString)> {
    let pairs: Vec<_> = pairs.iter().map(|(name, value)| (name.into(), value.into())).collect();
    pairs.into_iter()
}

fn errors(layers: Layers) -> Vec<String> {
    layers.read().unwrap_err().0
}

#[test]
fn flags_win_over_the_environment_and_that_over_the_file() {
    let mut layers = Layers::default();
    layers.add_yaml("data_dir: /file\napi: 127.0.0.1:1\ngrace: 10s\ntasks_max: 3\n", "x.yaml");
    layers.add_environment(environment(&[
        ("RSCALER_SERVER_DATA_DIR", "/env"),
        ("RSCALER_SERVER_API", "127.0.0.1:2"),
        ("RSCALER_API", "http://a.client.s"),
        ("RSCALER_SERVER_CONFIG", "x.yaml"),
        ("RSCALER_SERVER_PORT", "tcp://10.0.0.9:7700"),
        ("RSCALER_SERVER_PORT_7700_TCP_ADDR", "10.0.0.9"),
        ("RSCALER_SERVER_SERVICE_HOST", "10.0.0.9"),
        ("RSCALER_SERVER_PEERS_PORT", "tcp://10.0.0.9:7701"),
        ("RSCALER_SERVER_API_SERVICE_PORT_HTTPS", "7700"),
    ]));
    let flags = Flags { data_dir: Some("/flag".to_string()), ..Flags::default() };
    layers.add_flags(&flags);
    let config = layers.read().unwrap();
    assert_eq!(config.data_dir, PathBuf::from("/flag"));
    assert_eq!(config.api, "127.0.0.1:2".parse().unwrap());
    assert_eq!((config.grace, config.tasks_max), (Duration::from_secs(10), 3));
    assert_eq!(config.start, Start::Open);
    assert_eq!(config.renew_every, Duration::from_millis(400));
}

#[test]
fn settings_are_read_as_people_type_them() {
    let mut layers = Layers::default();
    layers.add_yaml("data_dir: /x\ngrace: 1 min 30 s\nallow_unconfined: yes\nlabels:\n", "peer.yaml");
    let config = layers.read().unwrap();
    assert_eq!((config.grace, config.allow_unconfined), (Duration::from_secs(90), true));
}

#[test]
fn labels_may_be_pairs_or_a_list() {
    for labels in ["os=1.10,zone=eu-1", "{os: 1.10, zone: eu-1}", "[os=1.10, zone=eu-1]"] {
        let mut layers = Layers::default();
        layers
            .add_yaml(&format!("data_dir: /x\nlabels: {labels}\ntrusted_proxies: [10.0.0.5]\n"), "peer.yaml");
        assert_eq!(layers.read().unwrap().labels, ["os=1.10", "zone=eu-1"], "{labels}");
    }
    let mut layers = Layers::default();
    layers.add_yaml("data_dir: /x\nlabels: {zone: [a]}\n", "peer.yaml");
    assert_eq!(errors(layers), ["peer.yaml: each item of `labels` must be a single value"]);
}

#[test]
fn a_no_break_space_is_reported_with_its_line() {
    let mut layers = Layers::default();
    layers.add_yaml("data_dir: /x\nname:\u{a0}p1\ngrace: 10s\n", "peer.yaml");
    let messages = errors(layers);
    assert!(messages[0].starts_with("peer.yaml: line 2 has a no-break space"), "{messages:?}");
}

#[test]
fn all_invalid_settings_are_reported_at_once_with_their_sources() {
    let mut layers = Layers::default();
    layers.add_yaml("datadir: /x\ngrace: soon\nlog: {a: b}\n", "peer.yaml");
    layers.add_environment(environment(&[("RSCALER_SERVER_TASKS_MAX", "0")]));
    let flags = Flags {
        peer: Some("7701".to_string()),
        api_cert: Some("c.pem".to_string()),
        join: Some("10.0.0.1:7701".to_string()),
        renew_every: Some("5s".to_string()),
        ..Flags::default()
    };
    layers.add_flags(&flags);
    let messages = errors(layers);
    let expected = [
        "peer.yaml: `datadir` is not a setting; did you mean `data_dir`?",
        "peer.yaml: `log` must be a single value",
        "data_dir is missing: set the directory for this peer's data (--data-dir)",
        "--api-cert: a certificate needs its key (--api-key)",
        "--peer: `7701` is not host:port, such as 10.0.0.1:7700",
        "join needs the token that `rscaler peers token` prints on the control plane: --join-token-file, or \
         RSCALER_SERVER_JOIN_TOKEN",
        "--renew-every: `5s` is not between 50ms and 1s",
        "RSCALER_SERVER_TASKS_MAX: `0` is not a number from 1 to 10000",
        "`grace` in peer.yaml: `soon` is not a duration: use a number with ms, s, m or h, such as 90s",
    ];
    assert_eq!(messages, expected);
    assert!(InvalidSettings(messages).to_string().starts_with("9 settings are invalid:\n  - peer.yaml"));
}

#[test]
fn ways_to_start_exclude_each_other() {
    let with = |flags: Flags| {
        let mut layers = Layers::default();
        layers.add_flags(&Flags { data_dir: Some("/d".to_string()), ..flags });
        layers.read()
    };
    let join = Some("h:1".to_string());
    let token = Some("t".to_string());
    let bootstrap = Flags { bootstrap: true, ..Flags::default() };
    assert_eq!(with(bootstrap.clone()).unwrap().start, Start::Bootstrap);
    let joining = Flags { join: join.clone(), join_token: token.clone(), ..Flags::default() };
    assert!(matches!(with(joining).unwrap().start, Start::Join { .. }));
    assert!(with(Flags { join: join.clone(), ..bootstrap }).is_err());
    assert!(with(Flags { join, ..Flags::default() }).is_err());
    assert!(with(Flags { join_token: token, ..Flags::default() }).is_err());
}

#[test]
fn how_a_peer_began_does_not_matter_when_it_starts_again() {
    let dir = tempfile::tempdir().unwrap();
    let start = || {
        let mut layers = Layers::default();
        let data_dir = Some(dir.path().to_str().unwrap().to_string());
        let join_token_file = Some("/nothing/here".to_string());
        let join = Some("h:1".to_string());
        layers.add_flags(&Flags { data_dir, join, join_token_file, ..Flags::default() });
        layers.read().map(|config| config.start)
    };
    assert!(start().is_err(), "the token is needed to join");
    std::fs::write(dir.path().join("identity"), "").unwrap();
    assert_eq!(start().unwrap(), Start::Open);
}

#[test]
fn a_join_token_comes_from_a_file_or_the_environment() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("token");
    let empty = dir.path().join("empty");
    std::fs::write(&file, "hush-hush\n").unwrap();
    std::fs::write(&empty, "\n").unwrap();
    let with = |name: &str, value: &str| {
        let mut layers = Layers::default();
        layers.add_environment(environment(&[
            ("RSCALER_SERVER_DATA_DIR", "/d"),
            ("RSCALER_SERVER_JOIN", "h:1"),
            (name, value),
        ]));
        layers
    };
    for (name, value) in [
        ("RSCALER_SERVER_JOIN_TOKEN", "hush-hush"),
        ("RSCALER_SERVER_JOIN_TOKEN_FILE", file.to_str().unwrap()),
    ] {
        let joins = Start::Join { addr: "h:1".to_string(), token: Secret::new("hush-hush") };
        assert_eq!(with(name, value).read().unwrap().start, joins, "{name}");
    }
    let missing = errors(with("RSCALER_SERVER_JOIN_TOKEN_FILE", "/nonexistent/token"));
    assert!(missing[0].starts_with("RSCALER_SERVER_JOIN_TOKEN_FILE: `/nonexistent/token` can't be read"));
    let empty = errors(with("RSCALER_SERVER_JOIN_TOKEN_FILE", empty.to_str().unwrap()));
    assert!(empty[0].contains("there is no token in"), "{empty:?}");
}

#[test]
fn the_join_token_is_never_printed() {
    let flags = Flags {
        data_dir: Some("/d".to_string()),
        join: Some("h:1".to_string()),
        join_token: Some("hush-hush".to_string()),
        ..Flags::default()
    };
    let mut layers = Layers::default();
    layers.add_flags(&flags);
    let config = layers.read().unwrap();
    for shown in [format!("{flags:?}"), format!("{config:?}")] {
        assert!(shown.contains("***") && !shown.contains("hush"), "{shown}");
    }
}

#[test]
fn a_file_that_is_not_there_is_a_mistake_and_an_empty_one_is_not() {
    let mut layers = Layers::default();
    layers.add_file(std::path::Path::new("/nonexistent/rscaler.yaml"));
    assert!(errors(layers)[0].starts_with("/nonexistent/rscaler.yaml: can't be read"));
    let mut layers = Layers::default();
    layers.add_yaml("", "empty.yaml");
    layers.add_yaml("data_dir: /d\nname: Not A Name\n", "x.yaml");
    assert_eq!(errors(layers).len(), 1);
}

#[test]
fn a_peer_that_resumes_is_what_it_became() {
    let mut layers = Layers::default();
    layers.add_yaml("data_dir: /d\nbootstrap: true\njoin_token: t\n", "x.yaml");
    layers.remove_first_start_settings();
    assert_eq!(layers.read().unwrap().start, Start::Open);
}

#[test]
fn no_setting_is_taken_for_a_variable_of_kubernetes() {
    for (name, _) in SETTINGS {
        assert!(name.split('_').all(|word| word != "port" && word != "service"), "{name}");
    }
}

#[test]
fn declared_peers_need_a_long_secret_and_no_other_way_to_start() {
    let dir = tempfile::tempdir().unwrap();
    for (name, text) in [("long", "0123456789abcdef0123456789abcdef\n"), ("short", "0123456\n")] {
        std::fs::write(dir.path().join(name), text).unwrap();
    }
    let read = |settings: &str| {
        let mut layers = Layers::default();
        let yaml = format!("{{data_dir: DIR/data, name: b, {settings}}}");
        layers.add_yaml(&yaml.replace("DIR", dir.path().to_str().unwrap()), "x.yaml");
        layers.read()
    };
    let declared = "peers: ['a:1', 'b:2'], peers_secret_file: DIR/long";
    let config = read(&format!("{declared}, admin_token_file: DIR/long")).unwrap();
    assert_eq!(config.start, Start::Declared);
    assert_eq!((config.peer.as_str(), config.peer_advertise.as_deref()), ("0.0.0.0:2", Some("b:2")));
    assert!(config.admin_token.is_some() && !format!("{config:?}").contains("0123456789"));
    let table = [
        ("peers: 'a:1,b:2'".to_string(), "need a common secret"),
        ("peers_secret_file: DIR/long".to_string(), "needs the addresses of all peers"),
        ("peers: 'a:1,b:2', peers_secret_file: DIR/short".to_string(), "at least 32 characters"),
        (format!("{declared}, bootstrap: true"), "omit bootstrap"),
        (format!("{declared}, admin_token_file: DIR/short"), "at least 32 characters"),
        (format!("{declared}, admin_password_file: DIR/short"), "8 to 1024 bytes"),
        (
            "join: 'a:1', join_token: t, admin_token_file: DIR/long".to_string(),
            "only for a new control plane",
        ),
    ];
    for (settings, expected) in table {
        let messages = read(&settings).unwrap_err().0;
        assert!(messages.len() == 1 && messages[0].contains(expected), "{settings}: {messages:?}");
    }
}

#[test]
fn every_flag_is_a_setting() {
    let all = Flags {
        config: None,
        data_dir: Some(String::new()),
        name: Some(String::new()),
        api: Some(String::new()),
        api_url: Some(String::new()),
        api_cert: Some(String::new()),
        api_key: Some(String::new()),
        peer: Some(String::new()),
        peer_advertise: Some(String::new()),
        bootstrap: true,
        join: Some(String::new()),
        join_token: Some(String::new()),
        join_token_file: Some(String::new()),
        peers: Some(String::new()),
        peers_secret_file: Some(String::new()),
        admin_token_file: Some(String::new()),
        admin_password_file: Some(String::new()),
        log_format: Some(String::new()),
        log: Some(String::new()),
        tasks_max: Some(String::new()),
        labels: Some("zone=eu-1".to_string()),
        grace: Some(String::new()),
        java_home: Some(String::new()),
        python: None,
        renew_every: Some(String::new()),
        resume: true,
    };
    for name in all.settings().keys() {
        assert!(SETTINGS.iter().any(|(known, _)| known == name), "{name}");
    }
}

#[test]
fn a_join_token_may_begin_with_a_hyphen() {
    use clap::{Args, FromArgMatches};
    let command = Flags::augment_args(clap::Command::new("server"));
    let matches = command.try_get_matches_from(["server", "--join-token", "-x_y", "--join", "a:1"]).unwrap();
    let flags = Flags::from_arg_matches(&matches).unwrap();
    assert_eq!((flags.join_token.as_deref(), flags.join.as_deref()), (Some("-x_y"), Some("a:1")));
}

#[test]
fn the_election_timeout_follows_a_given_heartbeat_and_leaves_room_for_four() {
    let read = |settings: &str| {
        let mut layers = Layers::default();
        layers.add_yaml(&format!("{{data_dir: /x, {settings}}}"), "x.yaml");
        let timers = layers.read().map_err(|errors| errors.0.concat())?.timers;
        Ok::<_, String>((timers.heartbeat.as_millis(), timers.election_timeout().as_millis()))
    };
    assert_eq!(read(""), Ok((50, 200)));
    assert_eq!(read("heartbeat: 100ms"), Ok((100, 900)));
    assert_eq!(read("election_timeout: 600ms"), Ok((50, 600)));
    let refused = "`election_timeout` in x.yaml: `300ms` is not between 400ms and 900ms";
    assert_eq!(read("heartbeat: 100ms, election_timeout: 300ms"), Err(refused.to_string()));
}

#[test]
fn settings_that_cannot_be_right_get_a_warning() {
    let read = |line: &str| {
        let mut layers = Layers::default();
        layers.add_yaml(&format!("data_dir: /none\n{line}"), "peer.yaml");
        layers.read().unwrap()
    };
    for (line, expected) in [
        ("log: warning", "`warning` is not a log level"),
        ("log: 'rscaler=debug,verbose'", "`verbose` is not a log level"),
        ("peer_advertise: 0.0.0.0:7701", "others can't connect"),
        ("peer_advertise: '[::]:7701'", "others can't connect"),
        ("peer_advertise: p1:0", "others can't connect"),
        ("api_url: https://0.0.0.0/", "others can't connect"),
    ] {
        assert!(read(line).warnings().concat().contains(expected), "{line}");
    }
    for line in
        ["log: WARN", "log: 'info,openraft'", "log: some::module", "log: other=trace", "peer: 0.0.0.0:7701"]
    {
        assert!(read(line).warnings().is_empty(), "{line}");
    }
    assert_eq!(read("log: warning").log, "warn,warning", "an unknown word must not silence the log");
    assert_eq!(read("log: 'debug,verbose'").log, "debug,verbose");
}

#[test]
fn declared_peers_need_no_data_directory() {
    let mut layers = Layers::default();
    layers.add_yaml("{peers: 'a:1,b:1', name: a, peers_secret_file: /none}", "peer.yaml");
    layers.remove_first_start_settings();
    assert!(layers.read().unwrap().data_dir.is_absolute());
}
