#![allow(clippy::unwrap_used)]

use std::sync::Arc;

use crate::limits::KEPT_FOR;
use crate::testing::*;
use rscaler_command::{Command, Effect, EndingResult, NewVersion, ProjectChange, Rejection, Reply};
use rscaler_model::*;

fn git(reference: &str, sync: SyncPolicy) -> Spec {
    let repository = "git@git.example.com:shop".to_string();
    let reference = Some(reference.to_string());
    let git = GitSource { repository, reference, secret: None, known_hosts: None, ca: None, sync };
    Spec::Project(Box::new(Project { git: Some(git) }))
}

fn commit(reference: &str, hash: &str) -> Option<Commit> {
    let repository = "git@git.example.com:shop".to_string();
    let reference = Some(reference.to_string());
    Some(Commit { repository, reference, hash: hash.to_string(), subject: String::new() })
}

fn add(driver: &mut Driver, pieces: &[&[u8]], commit: Option<Commit>) -> Result<(Effect, u64), Rejection> {
    for piece in pieces {
        driver.apply(Command::Project(ProjectChange::AddPiece(Arc::from(*piece))))?;
    }
    let pieces = pieces.iter().map(|piece| Piece::digest(piece)).collect();
    let version = NewVersion { project: name("shop"), pieces, files: 1, bytes: 1, commit };
    match driver.apply(Command::Project(ProjectChange::AddVersion(version)))? {
        Reply::Configured(changed) => Ok((changed[0].effect, changed[0].version)),
        other => panic!("{other:?}"),
    }
}

fn start(driver: &mut Driver) -> RunId {
    driver.run_on_web(command(|action| action.kind = manifest_in_project()))
}

fn used(driver: &Driver, run: RunId) -> Option<u64> {
    driver.state.used_versions(run).first().map(|(_, used)| used.version.number)
}

fn has(driver: &Driver, piece: &[u8]) -> bool {
    driver.state.project_piece(&Piece::digest(piece)).is_some()
}

fn with_project(project: Spec) -> Driver {
    let mut driver = Driver::with_peers(1);
    driver.fleet(&["web01"]);
    driver.put("shop", project);
    driver
}

#[test]
fn in_an_older_log_the_files_of_a_project_go_with_it() {
    let mut driver = Driver::at_level(level::BELONGINGS - 1, 1);
    driver.put("shop", Spec::Project(Box::default()));
    add(&mut driver, &[b"first"], None).unwrap();
    driver.try_delete(Kind::Project, "shop").unwrap();
    driver.pass(15_000);
    assert_eq!(driver.state.project_bytes(), 0);
}

#[test]
fn a_run_keeps_its_version_while_it_lasts_even_if_the_project_is_deleted() {
    let mut driver = with_project(Spec::Project(Box::default()));
    assert_eq!(add(&mut driver, &[b"shared", b"first"], None), Ok((Effect::Updated, 1)));
    assert_eq!(add(&mut driver, &[b"shared", b"first"], None), Ok((Effect::Unchanged, 1)));
    let run = start(&mut driver);
    for number in 2..=12 {
        assert_eq!(add(&mut driver, &[b"shared", &[number]], None), Ok((Effect::Updated, number.into())));
    }
    driver.restart();
    let versions = driver.state.project_history(&name("shop")).unwrap().versions.clone();
    assert_eq!((versions.len(), versions[0].number), (10, 3));
    assert!(versions.windows(2).all(|pair| pair[1].at.0 >= pair[0].at.0 + 1000));
    assert_eq!([has(&driver, b"first"), has(&driver, &[2]), has(&driver, &[3])], [true, false, true]);

    driver.try_delete(Kind::Project, "shop").unwrap();
    driver.pass(15_000);
    assert!(has(&driver, &[12]), "the deletion can still be undone");
    driver.pass(KEPT_FOR.as_millis() as i64);
    assert_eq!([has(&driver, b"shared"), has(&driver, b"first"), has(&driver, &[12])], [true, true, false]);
    driver.carry_out(1, EndingResult::Succeeded);
    assert_eq!((used(&driver, run), driver.state.project_bytes()), (Some(1), 0));
}

#[test]
fn a_run_gets_no_version_of_another_ref_and_only_one_of_its_own() {
    let mut driver = with_project(git("main", SyncPolicy::OnRequest));
    assert!(add(&mut driver, &[b"pushed"], None).unwrap_err().message.contains("projects sync shop"));
    add(&mut driver, &[b"a"], commit("main", "a")).unwrap();
    assert_eq!(add(&mut driver, &[b"a again"], commit("main", "a")), Ok((Effect::Unchanged, 1)));
    let first = start(&mut driver);
    driver.put("shop", git("next", SyncPolicy::OnRequest));
    let second = start(&mut driver);
    assert_eq!([used(&driver, first), used(&driver, second)], [Some(1), None]);

    let using = |run| Command::Project(ProjectChange::Use { run, project: name("shop"), stale: None });
    assert!(driver.apply(using(second)).is_err());
    assert!(add(&mut driver, &[b"b"], commit("main", "b")).is_err());
    for hash in ["c", "d"] {
        add(&mut driver, &[hash.as_bytes()], commit("next", hash)).unwrap();
        driver.apply(using(second)).unwrap();
    }
    driver.put("shop", git("next", SyncPolicy::EachRun));
    let third = start(&mut driver);
    assert_eq!([used(&driver, second), used(&driver, third)], [Some(2), None]);
}

#[test]
fn earlier_versions_make_room_and_a_refused_one_blocks_nothing() {
    let mut driver = with_project(Spec::Project(Box::default()));
    let pieces: Vec<Vec<u8>> = (0..17).map(|fill| vec![fill; Piece::BYTES_MAX]).collect();
    let pieces: Vec<&[u8]> = pieces.iter().map(Vec::as_slice).collect();
    for version in pieces[..15].chunks(5) {
        add(&mut driver, version, None).unwrap();
    }
    assert_eq!(driver.state.project_history(&name("shop")).unwrap().versions.len(), 2, "24 of 32 MiB");
    let refused = add(&mut driver, &pieces, None).unwrap_err();
    assert!(refused.message.contains("all projects together may take 29 MiB"), "{refused}");
    driver.put("notes", Spec::File(File { content: Arc::from(vec![0; Piece::BYTES_MAX]) }));
    driver.pass(60_000);
    assert!(has(&driver, pieces[0]), "it may be sent again");
    driver.pass(70_000);
    assert_eq!([has(&driver, pieces[0]), has(&driver, pieces[14])], [false, true]);
    add(&mut driver, &pieces[15..], None).unwrap();
}

#[test]
fn a_piece_without_a_version_expires() {
    let mut driver = with_project(Spec::Project(Box::default()));
    add(&mut driver, &[b"used"], None).unwrap();
    driver.apply(Command::Project(ProjectChange::AddPiece(Arc::from(&b"loose"[..])))).unwrap();
    driver.restart();
    driver.pass(3_590_000);
    assert!(has(&driver, b"loose"));
    driver.pass(20_000);
    assert_eq!([has(&driver, b"used"), has(&driver, b"loose")], [true, false]);
}

#[test]
fn a_rollback_takes_its_commit_from_the_stored_versions() {
    let mut driver = with_project(git("main", SyncPolicy::OnRequest));
    driver.put("install", Spec::Action(Arc::new(command(|action| action.kind = manifest_in_project()))));
    driver.put(
        "release",
        job(|job| (job.is_release, job.steps) = (true, vec![step("install", Target::Cluster, |_| ())])),
    );
    for (task, hash) in [(1, "good"), (2, "bad")] {
        add(&mut driver, &[hash.as_bytes()], commit("main", hash)).unwrap();
        driver.apply(start_job("release", |_| ())).unwrap();
        driver.carry_out(task, EndingResult::Succeeded);
    }
    let source = ReleaseSource { cluster: name("web"), number: 1, kind: SourceKind::Rollback };
    let started = driver.apply(start_job("release", |start| start.choices.source = Some(source)));
    let Ok(Reply::Run(run)) = started else { panic!("{started:?}") };
    assert_eq!(driver.state.used_versions(run)[0].1.version.commit, commit("main", "good"));
}

#[test]
fn sent_files_serve_one_run_and_touch_no_project_of_their_name() {
    let mut driver = with_project(Spec::Project(Box::default()));
    add(&mut driver, &[b"stored"], None).unwrap();
    let send = |driver: &mut Driver, start| {
        driver.apply(Command::Project(ProjectChange::AddPiece(b"sent"[..].into()))).unwrap();
        let pieces = vec![Piece::digest(b"sent")];
        let files = NewVersion { project: name("shop"), pieces, files: 1, bytes: 4, commit: None };
        driver.apply(Command::StartRunWithFiles { start, files })
    };
    let mut nowhere = start_in_project();
    nowhere.scope.cluster = Some(name("missing"));
    send(&mut driver, nowhere).unwrap_err();
    driver.pass(1000);
    assert!(!has(&driver, b"sent"), "a refused run keeps nothing");

    let Ok(Reply::Run(run)) = send(&mut driver, start_in_project()) else { panic!("no run") };
    driver.restart();
    driver.pass(1000);
    let content = driver.state.used_versions(run)[0].1.version.content;
    assert_eq!(driver.state.project_pieces(&content).unwrap().concat(), b"sent");
    assert_eq!(driver.state.project_history(&name("shop")).unwrap().versions.len(), 1);

    driver.carry_out(1, EndingResult::Failed);
    driver.pass(1000);
    assert_eq!([has(&driver, b"sent"), has(&driver, b"stored")], [false, true]);
    assert!(crate::retry_refusal(&driver.state, run, false).unwrap().contains("repeat the command"));
}
