//! PyScaler's data as Django writes it with `manage.py dumpdata`: a list of records, each with its model, its id, and its
//! fields. The names of models and fields are those of PyScaler's `models.py`.
//!
//! PyScaler has several types of counters and actions. What they have in common is a record of its own, with the same id.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

/// The task of PyScaler that reads all counters.
const READ_COUNTERS: &str = "apps.control.tasks.getTriggerCounters";
/// How often PyScaler reads counters, unless its fixture has another schedule.
const MINUTE: Duration = Duration::from_secs(60);

/// The records of one model, by their ids.
pub(super) type Table<T> = BTreeMap<Number, T>;

/// All records, by their models.
#[derive(Default)]
pub(super) struct Fixture {
    pub(super) clusters: Table<Cluster>,
    pub(super) nodes: Table<Node>,
    pub(super) ssh_profiles: Table<SshProfile>,
    pub(super) jvm_profiles: Table<JvmProfile>,
    pub(super) ec2_profiles: Table<Ec2Profile>,
    pub(super) counters: Table<Counter>,
    pub(super) ssh_counters: Table<SshCounter>,
    pub(super) jmx_counters: Table<JmxCounter>,
    pub(super) triggers: Table<Trigger>,
    pub(super) steps: Table<TriggerAction>,
    pub(super) actions: Table<Action>,
    pub(super) local_scripts: Table<LocalScript>,
    pub(super) distributed_scripts: Table<DistributedScript>,
    pub(super) os_configurations: Table<OsConfiguration>,
    pub(super) emails: Table<Email>,
    pub(super) deployments: Table<DeployEc2Node>,
    periodic_tasks: Table<PeriodicTask>,
    crontabs: Table<Crontab>,
    intervals: Table<Interval>,
    /// How many records there are of each other model.
    pub(super) others: BTreeMap<String, usize>,
}

/// Why a text is not a dump of PyScaler.
#[derive(Debug, thiserror::Error)]
pub(super) enum FixtureError {
    #[error("this is XML: write it with `manage.py dumpdata --format json`")]
    Xml,
    #[error("this is not a fixture of Django: {0}")]
    Json(serde_json::Error),
    #[error("this is not a fixture of Django: {0}")]
    Yaml(serde_norway::Error),
    #[error("{model} {id}: {cause}")]
    Record { model: String, id: Value, cause: RecordError },
}

/// What is wrong with one record.
#[derive(Debug, thiserror::Error)]
pub(super) enum RecordError {
    #[error(transparent)]
    Fields(#[from] serde_json::Error),
    #[error("{0} is not a whole number")]
    NotAWholeNumber(Value),
}

/// A whole number. Hand-written fixtures, such as the one that comes with PyScaler, may give it as a string.
#[derive(Deserialize, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[serde(try_from = "Value")]
pub(super) struct Number(pub(super) i64);

impl TryFrom<Value> for Number {
    type Error = RecordError;

    fn try_from(value: Value) -> Result<Number, RecordError> {
        let number = value.as_i64().or_else(|| value.as_str()?.trim().parse().ok());
        number.map(Number).ok_or(RecordError::NotAWholeNumber(value))
    }
}

#[derive(Deserialize)]
pub(super) struct Cluster {
    pub(super) name: String,
}

#[derive(Deserialize)]
pub(super) struct Node {
    pub(super) name: String,
    pub(super) hostname: String,
    pub(super) cluster: Number,
    pub(super) sshprofile: Number,
    #[serde(default)]
    pub(super) jvmprofiles: Vec<Number>,
}

#[derive(Deserialize)]
pub(super) struct SshProfile {
    pub(super) name: String,
    #[serde(default)]
    pub(super) user: String,
    /// The path of the private key on PyScaler's host.
    #[serde(default)]
    pub(super) keyfile: String,
}

#[derive(Deserialize)]
pub(super) struct JvmProfile {
    pub(super) name: String,
    pub(super) port: Number,
    #[serde(default)]
    pub(super) user: String,
    #[serde(default)]
    pub(super) password: String,
}

#[derive(Deserialize)]
pub(super) struct Ec2Profile {
    pub(super) name: String,
    #[serde(default)]
    pub(super) region: String,
    #[serde(default)]
    pub(super) image_id: String,
    #[serde(default)]
    pub(super) instance_type: String,
    #[serde(default)]
    pub(super) key_name: String,
    /// Names or ids, separated by commas.
    #[serde(default)]
    pub(super) security_groups: String,
    #[serde(default)]
    pub(super) user_data: String,
    /// The name of an Elastic Load Balancer that new nodes are added to.
    #[serde(default)]
    pub(super) load_balancer: String,
}

/// What counters of all types have in common.
#[derive(Deserialize)]
pub(super) struct Counter {
    pub(super) name: String,
    /// `<`, `=` or `>`.
    pub(super) comparison: String,
    pub(super) threshold: Number,
}

#[derive(Deserialize)]
pub(super) struct SshCounter {
    pub(super) script: String,
}

#[derive(Deserialize)]
pub(super) struct JmxCounter {
    pub(super) mbean: String,
    pub(super) attribute: String,
    #[serde(default)]
    pub(super) key: String,
}

#[derive(Deserialize)]
pub(super) struct Trigger {
    pub(super) name: String,
    pub(super) cluster: Number,
    #[serde(default)]
    pub(super) counters: Vec<Number>,
    /// The trigger fires when a value was beyond its threshold in more than this many readings.
    pub(super) timing: Option<Number>,
    pub(super) enabled: bool,
}

/// A step of a trigger.
#[derive(Deserialize)]
pub(super) struct TriggerAction {
    pub(super) trigger: Number,
    pub(super) action: Number,
    /// `cluster`, `lastnode` or `none`.
    pub(super) target: String,
    pub(super) order: Number,
}

/// What actions of all types have in common.
#[derive(Deserialize)]
pub(super) struct Action {
    pub(super) name: String,
    /// In seconds.
    #[serde(default = "default_timeout")]
    pub(super) timeout: Number,
}

fn default_timeout() -> Number {
    Number(60)
}

/// A command line that runs on nodes.
#[derive(Deserialize)]
pub(super) struct LocalScript {
    pub(super) script: String,
}

/// A Fabric script.
#[derive(Deserialize)]
pub(super) struct DistributedScript {
    /// The path of the script on PyScaler's host.
    pub(super) fabfile: String,
    /// The arguments for `fab`.
    #[serde(default, rename = "commandLine")]
    pub(super) command_line: String,
}

/// A Puppet manifest.
#[derive(Deserialize)]
pub(super) struct OsConfiguration {
    /// The path of the manifest on PyScaler's host.
    pub(super) puppetfile: String,
}

#[derive(Deserialize)]
pub(super) struct Email {
    /// One or several email addresses, separated by commas.
    pub(super) address: String,
    #[serde(default)]
    pub(super) title: String,
    #[serde(default)]
    pub(super) content: String,
}

/// Starts an instance for a new node.
#[derive(Deserialize)]
pub(super) struct DeployEc2Node {
    pub(super) ec2profile: Number,
    pub(super) sshprofile: Number,
    #[serde(default)]
    pub(super) jvmprofiles: Vec<Number>,
}

/// A task that Celery starts by a schedule.
#[derive(Deserialize)]
struct PeriodicTask {
    task: String,
    crontab: Option<Number>,
    interval: Option<Number>,
}

#[derive(Deserialize)]
struct Crontab {
    minute: String,
}

#[derive(Deserialize)]
struct Interval {
    every: Number,
    /// `seconds`, `minutes`, `hours` or `days`.
    period: String,
}

/// A record of any model.
#[derive(Deserialize)]
struct Record {
    model: String,
    pk: Value,
    fields: Map<String, Value>,
}

impl Fixture {
    /// Reads a fixture in JSON or YAML.
    ///
    /// # Errors
    /// What is wrong, with the line or the record.
    pub(super) fn read(text: &str) -> Result<Fixture, FixtureError> {
        let text = text.trim_start();
        let records: Vec<Record> = if text.starts_with('<') {
            return Err(FixtureError::Xml);
        } else if text.starts_with('[') {
            serde_json::from_str(text).map_err(FixtureError::Json)?
        } else {
            serde_norway::from_str(text).map_err(FixtureError::Yaml)?
        };
        let mut fixture = Fixture::default();
        for record in records {
            let model = record.model.clone();
            let id = record.pk.clone();
            fixture.add(record).map_err(|cause| FixtureError::Record { model, id, cause })?;
        }
        Ok(fixture)
    }

    fn add(&mut self, record: Record) -> Result<(), RecordError> {
        match record.model.as_str() {
            "control.cluster" => insert(&mut self.clusters, record),
            "control.node" => insert(&mut self.nodes, record),
            "control.sshprofile" => insert(&mut self.ssh_profiles, record),
            "control.jvmprofile" => insert(&mut self.jvm_profiles, record),
            "control.ec2profile" => insert(&mut self.ec2_profiles, record),
            "control.trigger" => insert(&mut self.triggers, record),
            "monitoring.counter" => insert(&mut self.counters, record),
            "ssh.sshcounter" => insert(&mut self.ssh_counters, record),
            "jmx.jmxcounter" => insert(&mut self.jmx_counters, record),
            "actions.action" => insert(&mut self.actions, record),
            "actions.triggeraction" => insert(&mut self.steps, record),
            "actions.localscript" => insert(&mut self.local_scripts, record),
            "actions.distributedscript" => insert(&mut self.distributed_scripts, record),
            "actions.osconfiguration" => insert(&mut self.os_configurations, record),
            "actions.email" => insert(&mut self.emails, record),
            "actions.deployec2node" => insert(&mut self.deployments, record),
            "djcelery.periodictask" => insert(&mut self.periodic_tasks, record),
            "djcelery.crontabschedule" => insert(&mut self.crontabs, record),
            "djcelery.intervalschedule" => insert(&mut self.intervals, record),
            _ => {
                *self.others.entry(record.model).or_default() += 1;
                Ok(())
            }
        }
    }

    /// How often PyScaler reads its counters: every minute, unless Celery's schedule says something else.
    pub(super) fn reading_interval(&self) -> Duration {
        let task = self.periodic_tasks.values().find(|task| task.task == READ_COUNTERS);
        let every = task.and_then(|task| match (task.crontab, task.interval) {
            (Some(crontab), _) => {
                let minutes: u32 = self.crontabs.get(&crontab)?.minute.strip_prefix("*/")?.parse().ok()?;
                Some(MINUTE * minutes)
            }
            (None, interval) => {
                let Interval { every, period } = self.intervals.get(&interval?)?;
                let seconds = match period.as_str() {
                    "seconds" => 1,
                    "minutes" => 60,
                    "hours" => 3600,
                    _ => return None,
                };
                Some(Duration::from_secs(u64::try_from(every.0).ok()?.checked_mul(seconds)?))
            }
        });
        every.filter(|every| !every.is_zero()).unwrap_or(MINUTE)
    }
}

fn insert<T: DeserializeOwned>(table: &mut Table<T>, record: Record) -> Result<(), RecordError> {
    let row = serde_json::from_value(Value::Object(record.fields))?;
    table.insert(Number::try_from(record.pk)?, row);
    Ok(())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_fixture_is_read_from_json_and_from_yaml() {
        for text in [
            r#"[{"pk": 1, "model": "control.cluster", "fields": {"name": "shop"}}, {"pk": 2, "model": "a.b", "fields": {}}]"#,
            "- fields: {name: shop}\n  model: control.cluster\n  pk: 1\n- {pk: 2, model: a.b, fields: {}}\n",
        ] {
            let fixture = Fixture::read(text).unwrap();
            assert_eq!(fixture.clusters[&Number(1)].name, "shop");
            assert_eq!(fixture.others["a.b"], 1);
        }
    }

    #[test]
    fn an_error_names_the_record_or_the_format() {
        for (text, message_part) in [
            ("<?xml version=\"1.0\"?>", "--format json"),
            ("[{\"pk\": 1}]", "missing field `model`"),
            (
                "[{\"pk\": 7, \"model\": \"control.cluster\", \"fields\": {}}]",
                "control.cluster 7: missing field `name`",
            ),
            (
                r#"[{"pk": 7, "model": "control.jvmprofile", "fields": {"name": "a", "port": "x"}}]"#,
                "\"x\" is not a whole number",
            ),
        ] {
            let error = Fixture::read(text).err().unwrap().to_string();
            assert!(error.contains(message_part), "{error}");
        }
    }

    #[test]
    fn counters_are_read_as_often_as_celery_did() {
        for (schedule, seconds) in [
            ("", 60),
            (r#", {"pk": 1, "model": "djcelery.crontabschedule", "fields": {"minute": "*"}}"#, 60),
            (r#", {"pk": 1, "model": "djcelery.crontabschedule", "fields": {"minute": "*/5"}}"#, 300),
        ] {
            let task = format!(
                r#"[{{"pk": 1, "model": "djcelery.periodictask", "fields": {{"task": "{READ_COUNTERS}", "crontab": 1, "interval": null}}}}{schedule}]"#
            );
            assert_eq!(Fixture::read(&task).unwrap().reading_interval().as_secs(), seconds, "{schedule}");
        }
        let text = r#"[{"pk": 1, "model": "djcelery.periodictask",
                        "fields": {"task": "apps.control.tasks.getTriggerCounters", "crontab": null, "interval": 3}},
                       {"pk": 3, "model": "djcelery.intervalschedule", "fields": {"every": 30, "period": "seconds"}}]"#;
        assert_eq!(Fixture::read(text).unwrap().reading_interval().as_secs(), 30);
    }
}
