//! Feature levels: numbers that say which commands a version of rscaler can apply.
//!
//! A control plane is upgraded one peer after the other, and a peer that can't read an entry of the log has to stop. So a
//! new kind of entry gets the next level, and is refused until every peer supports that level
//! (`rscaler_state::State::check_level`). Only for [`PREVIOUS_RELEASE`], a majority of the voters is enough.

pub(crate) mod leveled;

/// The highest level that this version supports. Increase it by one in each release that puts something new into the log.
pub const FEATURE_LEVEL: u16 = 14;
/// The level of the previous release. A rolling upgrade starts from it, and a peer does no work until the log has it.
pub const PREVIOUS_RELEASE: u16 = 13;
/// The version number of the release that has the level [`PREVIOUS_RELEASE`].
pub const PREVIOUS_VERSION: &str = "0.5.0";
/// The level that every version supports.
pub const FIRST: u16 = 1;
/// Samples may be compressed, and proposals may wait at the leader for its next write.
pub const COMPACT: u16 = 2;
/// The host name of a node may end with a dot. Older peers can read such an entry, but refuse it.
pub const FINAL_DOT: u16 = 3;
/// An SSH profile may have a certificate, host authorities and old algorithms.
pub(crate) const SSH_OPTIONS: u16 = 3;
/// The samples of a node stay when it is removed. Samples can be deleted, and their disk space can be limited.
pub const PAST: u16 = 4;
/// A session outlasts a stall of its peer, and a command whose peer is lost is resumed by another one.
pub const STALLS: u16 = 4;
/// A person can test the script of an action, in a run that has no nodes.
pub const SCRIPT_TESTS: u16 = 4;
/// Adds projects, and actions that run in them.
pub const PROJECTS: u16 = 4;
/// An EC2 profile may have a role, a share of on-demand machines, and further settings for addresses, disks and health.
pub(crate) const EC2_OPTIONS: u16 = 5;
/// A maintenance window may hold back only messages, or only steps.
pub const WINDOW_PARTS: u16 = 5;
/// The state stores a machine's zone, its market (spot or on-demand), its load balancers, and what it waits for.
pub const MACHINE_FACTS: u16 = 5;
/// A receiver can refuse a message permanently or postpone it, its failures are recorded, and alerts are resent to Alertmanagers.
pub const DELIVERIES: u16 = 5;
/// A task can wait for the result of the first task of its step.
pub const FOLLOWERS: u16 = 5;
/// Projects must leave some storage for other objects, and the pieces of a refused upload are deleted sooner.
pub const PROJECT_ROOM: u16 = 5;
/// Series may have labels, or belong to a cluster. Counters may be of the types linux, scrape, remote-write and query.
pub const LABELS: u16 = 6;
/// Adds dashboards, and counters that store the peers' own metrics.
pub const DASHBOARDS: u16 = 7;
/// A person can run the steps of a schedule now.
pub const SCHEDULES_BY_HAND: u16 = 7;
/// A trigger may have neither steps nor receivers of its own. Older peers can read such an entry, but refuse it.
pub const BARE_TRIGGERS: u16 = 7;
/// Series can be forwarded to other stores.
pub const REMOTE_STORES: u16 = 8;
/// Series have the quotas of `rscaler_series::Rules::Large`.
pub const MANY_SERIES: u16 = 9;
/// Fields may have tags. `keep_bytes` is stored with the other settings, and a machine has a single row.
pub const TAGS: u16 = 10;
/// The time for which a stalled peer keeps its tasks is a setting.
pub const STALL_SETTING: u16 = 10;
/// A deleted counter keeps its samples, a shorter retention takes effect only after a delay, and the events of one `apply` are grouped.
pub const SLIPS: u16 = 10;
/// Samples can be deleted while full disks keep the clock from advancing, and peers report disks that are filling up.
pub const FULL_DISKS: u16 = 10;
/// Adds backup plans, the status of the last backups, and restoring a control plane in a paused state.
pub const BACKUPS: u16 = 10;
/// All series get rollups, with their first and last samples, and can end with a stale marker.
pub const ROLLUPS: u16 = 10;
/// Only live series count for quotas, which are settings. A client's backlog may come in any order.
pub const LIVE_SERIES: u16 = 10;
/// Pushed samples may have labels, or belong to a cluster.
pub const PUSHED_LABELS: u16 = 10;
/// Adds counters of type `jvm`, scripts with labelled series, relabelling, and more settings for `linux` and `scrape`.
pub const SERVICES: u16 = 10;
/// An alert is a series. Adds triggers with expressions and rate limits, recording rules, routes, and recurring windows.
pub const ALERTS: u16 = 10;
/// Adds jobs, steps that clean up after a cancellation, and further fields of actions. In a rollout, Fabric still goes host by
/// host and stops at the first failure.
pub const JOBS: u16 = 10;
/// Adds machine profiles, releases, balancers, and expressions in scaling policies. Target rules smooth their load, and orders for
/// machines that are no longer needed are withdrawn.
pub const SCALING: u16 = 10;
/// Outside jobs, a playbook runs despite fields that have no effect on it, and a retry may mix results. Older peers refuse both.
pub const FEWER_REFUSALS: u16 = 11;
/// Adds incidents, default settings for reminders, and selectors with patterns. An alert ends only if a reading shows a recovery.
pub const INCIDENTS: u16 = 11;
/// A host is in service or out of it. Scaling deletes only on evidence, and each host's release is known.
pub const ROTATION: u16 = 11;
/// Adds jobs that run host by host, steps with an inline action, and starting a job on only some of its hosts. Scripts get the values of
/// all parameters of their job.
pub const ROLLOUTS: u16 = 11;
/// Adds steps that collect evidence, counting the lines of logs, and more ways to read a JVM.
pub const EVIDENCE: u16 = 11;
/// A cluster can follow an inventory, and the result of reading the inventory is stored.
pub const INVENTORIES: u16 = 11;
/// The data of a removed object is kept so that the removal can be undone, and a restored control plane can reclaim the machines of the
/// original one.
pub const BELONGINGS: u16 = 11;
/// The state can store the public half of a recovery key. Backups then contain the keyring, encrypted for that key.
pub const RECOVERY_KEY: u16 = 11;
/// The API checks whether scripts need the parameters that a start leaves empty, and `apply` no longer does.
pub const PARSED_SCRIPTS: u16 = 12;
/// An object can follow the pack that it was made from.
pub const PACKS: u16 = 12;
/// A backup gets its expiry when it is made.
pub const BACKUP_EXPIRY: u16 = 12;
/// Events, failures, stages and holds are stored as typed facts.
pub const FACTS: u16 = 12;
/// The leader's planners propose changes, and `apply` no longer looks for troubles.
pub const PLANS: u16 = 12;
/// A cluster can name servers, with their addresses and secrets, and policies can follow the measures of an application.
pub const SERVERS: u16 = 12;
/// An incident keeps the last runs on its host, and its entries refer to steps by their short titles.
pub const HOST_HISTORY: u16 = 12;
/// An incident keeps the condition that its trigger had when it fired.
pub const KEPT_CRITERIA: u16 = 12;
/// If no sample has expired yet, a longer retention also applies to the past.
pub const OLDEST_SAMPLE: u16 = 12;
/// The leader remembers which instances were in an Auto Scaling group, and which of them the group may replace.
pub const GROUP_HISTORY: u16 = 13;
/// Only its SSH host key makes a host the same machine as a former one, regardless of who has changed the list of hosts.
pub const HOST_IDENTITY: u16 = 13;
/// The planner decides which hosts stay in the balancers although they are out of service, and keeps a record of each host.
pub const GUARD: u16 = 13;
/// A release records its inputs, a rollback changes the wanted release when it begins, and a run that only waits holds no host back.
pub const RECORDS: u16 = 13;
/// Each attempt at a message passes one check, peers count a site's answers, and maintenance follows the host that a step touches.
pub const ONE_CHECK: u16 = 13;
/// A named server has a time limit, an authority and an owner, and a container's alert explains those of the servers in it.
pub const SERVER_OPTIONS: u16 = 13;
/// A run can bring its own files, which belong to no project.
pub const SENT_FILES: u16 = 13;
/// The state records whether a series without labels has ended because it is gone, or because it was not measured.
pub const UNMEASURED_SERIES: u16 = 13;
/// A remembered refusal counts with a fixed size, so its sentence can be reworded.
pub const FREE_WORDING: u16 = 14;
/// A copy can keep a file's mode and write a secret, and Puppet shows differences only on request.
pub const PRIVATE_FILES: u16 = 14;
/// The identity file of a data directory has the level of the log as its schema, so that an older program refuses the directory.
pub const MARKED_DIRECTORIES: u16 = 14;

/// Adds the roles that only push or only query, and a token names its creator.
pub const NARROW_ROLES: u16 = 14;

/// The earlier value of a deleted or overwritten secret is kept for an undo, and can be erased.
pub const KEPT_SECRETS: u16 = 14;

/// The peers can hold a recovery key until a person confirms it, and `keep_bytes` follows the disks until a person sets it.
pub const HELD_KEYS: u16 = 14;

/// A recovered control plane begins paused, and people can start runs during a pause.
pub const WORKING_PAUSE: u16 = 14;

/// A saved action can be strict, and knows whether its timeout is the default. A playbook follows `max_failures`, and a schedule can
/// skip a run that is too late.
pub const STRICT_ACTIONS: u16 = 14;

/// A selector stays in the cluster of its run.
pub const CONFINED_SELECTORS: u16 = 14;

/// A release checks each changed host, fetches its projects, and gives new hosts its recorded inputs. A cluster has one queue for its
/// releases, and its health check can be a URL. A step repairs a host only if it says so.
pub const SAFE_RELEASES: u16 = 14;

/// A reading reports the hop at which its login failed, and whether it had a `null`. The health check reports the hosts without its series.
pub const READING_FACTS: u16 = 14;

/// Scaling keeps a machine that a person has launched, or whose removal step has failed. A job waits for a catch-up, a standby is
/// remembered until a read shows it, and a machine with new keys inherits nothing from an older host at its address. A pool's check
/// names each address.
pub const KEPT_MACHINES: u16 = 14;
