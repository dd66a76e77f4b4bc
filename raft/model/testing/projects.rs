//! Values of projects.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::testing::name;
use crate::*;
use rscaler_codec::golden::variants;

pub fn project() -> Project {
    let git = GitSource {
        repository: "git@git.example.com:shop".to_string(),
        reference: Some("main".to_string()),
        secret: Some(name("key")),
        known_hosts: Some("git ssh-ed25519 AAAA".to_string()),
        ca: Some(name("ca.pem")),
        sync: SyncPolicy::EachRun,
    };
    Project { git: Some(git) }
}

variants!(pub sync_policies: SyncPolicy {
    SyncPolicy::OnRequest => SyncPolicy::OnRequest,
    SyncPolicy::EachRun => SyncPolicy::EachRun,
    SyncPolicy::EachRunOrFail => SyncPolicy::EachRunOrFail,
    SyncPolicy::EachRelease => SyncPolicy::EachRelease,
});

variants!(pub tools: Tool {
    Tool::Fabric(_) => Tool::Fabric(FabricAction {
        fabfile: Value::Inline(String::new()),
        tasks: vec!["deploy".to_string()],
        files: Vec::new(),
        network: true,
    fab: None, }),
    Tool::Ansible(_) => Tool::Ansible(AnsibleAction {
        playbook: Value::Inline(String::new()),
        files: Vec::new(),
        variables: BTreeMap::new(),
        tags: vec!["config".to_string()],
        skip_tags: Vec::new(),
        check: true,
        diff: false,
        vault_password: None,
        network: false,
    extra_vars: None, }),
    Tool::Puppet(_) => Tool::Puppet(PuppetAction {
        manifest: Value::Inline(String::new()),
        modules: Vec::new(),
        hiera: None,
        facts: BTreeMap::new(),
        noop: true,
        install: false,
        sudo: true,
        diff: false,
    }),
});

pub fn action() -> ProjectAction {
    ProjectAction {
        project: name("shop"),
        path: "ops/site.yml".to_string(),
        directory: "ops".to_string(),
        inventory: vec!["ops/hosts".to_string()],
        requirements: Some("dev.txt".to_string()),
        tool: tools().remove(1),
    }
}

pub fn commit() -> Commit {
    Commit {
        repository: "git@git.example.com:shop".to_string(),
        reference: Some("main".to_string()),
        hash: "ab12".to_string(),
        subject: "Add a page".to_string(),
    }
}

pub fn rows() -> (ProjectHistory, Piece, UsedVersion) {
    let version = ProjectVersion {
        number: 3,
        content: [4; 32],
        at: Timestamp(1),
        by: Actor::Peer(PeerId(3)),
        files: 2,
        bytes: 300,
        commit: Some(commit()),
    };
    let history = ProjectHistory {
        versions: vec![version.clone()],
        last_sync: Some((Timestamp(2), Some("why".to_string()))),
        known_hosts: "git ssh-ed25519 AAAA".to_string(),
    };
    let piece = Piece { added: Elapsed(300), content: Arc::from(&b"piece"[..]) };
    (history, piece, UsedVersion { version, stale: Some("why".to_string()) })
}
