//! Fetches a cluster's inventory from its URL or script, and updates the cluster's hosts to match it.

use std::collections::BTreeMap;
use std::time::Duration;

use rscaler_host_lists::followed::{self, Choice};
use rscaler_inventory::ValueError;
use rscaler_model::{Credential, FollowReport, FollowedInventory, InventorySource, Kind, Name, Value};
use rscaler_scrape::{BODY_BYTES_MAX, Credentials, Direct, Target, Trust};
use rscaler_ssh::exec::Request;
use rscaler_ssh::mask::Secrets;
use tokio::task::spawn_blocking;
use tokio::time::timeout;

use super::compare::{Fleet, Plan, compare};
use super::{Round, failure_report, one_group_each};
use crate::profile::{Runner, ScriptError, ScriptOutput};

/// Without this variable, `ansible-inventory` only warns of a source that has failed, prints the other sources, and exits with 0.
const STRICT_ANSIBLE: &str = "ANSIBLE_INVENTORY_ANY_UNPARSED_IS_FAILED";

/// Why an inventory could not be read. The message may repeat a secret, so it must be masked before it is stored.
#[derive(Debug, thiserror::Error)]
enum ReadError {
    #[error(transparent)]
    Value(#[from] ValueError),
    #[error("{}", describe_http_error(.0))]
    Http(#[from] rscaler_scrape::Error),
    #[error("it took longer than its `timeout` of {} s", .0.as_secs())]
    TimedOut(Duration),
    #[error(transparent)]
    Script(#[from] ScriptError),
    #[error("{}", reason_of_ansible(stderr).unwrap_or_else(|| Runner::reason(*code, stderr)))]
    ScriptFailed { code: i32, stderr: String },
    #[error("reading the answer was interrupted")]
    Interrupted,
    #[error("the answer is no list of hosts: {0}")]
    NotAHostList(Box<dyn std::error::Error + Send + Sync>),
}

/// Reads the inventory, changes the cluster's hosts to match it, and returns the report to store.
pub(super) async fn follow(
    round: &Round<'_>,
    inventory: &FollowedInventory,
    before: &FollowReport,
) -> FollowReport {
    let mut reader = Reader { round, inventory, secrets: Secrets::default() };
    let Plan { deletions, others, mut report } = match reader.plan(before).await {
        Ok(plan) => plan,
        Err(error) => return failure_report(before, reader.secrets.clean_text(&error.to_string())),
    };
    for remark in &mut report.remarks {
        *remark = reader.secrets.clean_text(remark);
    }
    report.refused = round.change(&one_group_each(deletions)).await;
    report.refused.extend(round.change(&others).await);
    report
}

struct Reader<'a> {
    round: &'a Round<'a>,
    inventory: &'a FollowedInventory,
    /// The secrets that were passed to the source. They are masked because the source may repeat them in an error.
    secrets: Secrets,
}

impl Reader<'_> {
    async fn plan(&mut self, before: &FollowReport) -> Result<Plan, ReadError> {
        let bytes = self.read().await?;
        let inventory = self.inventory.clone();
        let before = before.clone();
        let fleet = self.round.handle.read(|state| Fleet::of(state, self.round.name));
        let planned = spawn_blocking(move || {
            let choice = Choice {
                group: inventory.group.clone(),
                labels: inventory.keep_labels.clone(),
                has_jump_host: fleet.jump_of(inventory.ssh_profile.as_ref()).is_some(),
            };
            let answer = followed::read(&bytes, &choice);
            answer.map(|answer| compare(&fleet, &inventory, &answer, &before))
        });
        let planned = planned.await.map_err(|_| ReadError::Interrupted)?;
        planned.map_err(|error| ReadError::NotAHostList(error.into()))
    }

    async fn read(&mut self) -> Result<Vec<u8>, ReadError> {
        let inventory = self.inventory;
        match &inventory.source {
            InventorySource::Url { url, username, password, token, headers, ca } => {
                let password = self.credential(FollowedInventory::PASSWORD, password.as_ref())?;
                let token = self.credential(FollowedInventory::TOKEN, token.as_ref())?;
                let credentials = match username.clone() {
                    Some(user) => Credentials::Basic { user, password: password.unwrap_or_default() },
                    None => token.map_or(Credentials::None, Credentials::Bearer),
                };
                let ca = ca.as_ref().map(|ca| self.text(ca)).transpose()?;
                let trust = ca.map_or(Trust::System, |pem| Trust::Authority(pem.into_bytes()));
                let target = Target::new(url, credentials, &trust, inventory.timeout)?;
                self.fetch(target, headers).await
            }
            InventorySource::Script { script, env, node } => self.run(script, env, node.as_ref()).await,
        }
    }

    async fn fetch(
        &mut self,
        mut target: Target,
        headers: &BTreeMap<String, Value>,
    ) -> Result<Vec<u8>, ReadError> {
        let interval = self.inventory.interval.as_secs().to_string();
        target.set_header("accept", "application/json, */*;q=0.5")?;
        target.set_header("x-prometheus-refresh-interval-seconds", &interval)?;
        for (name, value) in headers {
            target.set_header(name, without_line_end(&self.text(value)?))?;
        }
        let limit = self.inventory.timeout;
        let fetched = timeout(limit, target.fetch(&Direct)).await;
        Ok(fetched.map_err(|_| ReadError::TimedOut(limit))??)
    }

    async fn run(
        &mut self,
        script: &Value,
        env: &BTreeMap<String, Value>,
        node: Option<&Name>,
    ) -> Result<Vec<u8>, ReadError> {
        let mut request = Request::new(self.text(script)?);
        request.args = vec!["--list".to_string()];
        request.timeout = self.inventory.timeout;
        if !env.contains_key(STRICT_ANSIBLE) {
            request.env.push((STRICT_ANSIBLE.to_string(), "true".to_string()));
        }
        for (name, value) in env {
            request.env.push((name.clone(), self.text(value)?));
        }
        let ScriptOutput { code, stdout, stderr } =
            self.round.providers.runner().execute(request, node, false).await?;
        if code == 0 {
            return Ok(stdout);
        }
        // Quote only stderr. Every viewer can read the reason, and stdout may contain an inventory with passwords.
        let stderr = self.secrets.clean_text(&String::from_utf8_lossy(&stderr));
        Err(ReadError::ScriptFailed { code, stderr })
    }

    fn text(&mut self, value: &Value) -> Result<String, ValueError> {
        rscaler_inventory::text(self.round.handle, value, |secret| self.secrets.add(secret))
    }

    fn credential(
        &mut self,
        field: &str,
        credential: Option<&Credential>,
    ) -> Result<Option<String>, ValueError> {
        let Some(credential) = credential else { return Ok(None) };
        let text = rscaler_inventory::credential(
            self.round.handle,
            Kind::Cluster,
            self.round.name,
            field,
            credential,
        )?;
        let text = without_line_end(&text).to_string();
        self.secrets.add(text.as_bytes());
        Ok(Some(text))
    }
}

/// Extracts the cause of a failure from Ansible's warnings. Ansible tries all its plugins on a source, so the cause comes first and the
/// last message is from an unrelated plugin.
fn reason_of_ansible(output: &str) -> Option<String> {
    let warnings = output.split("[WARNING]:").skip(1).filter_map(|warning| warning.split("\n\n").next());
    let failures = warnings.filter(|warning| warning.contains("Failed to parse"));
    let words: Vec<&str> = failures.flat_map(str::split_whitespace).collect();
    (!words.is_empty()).then(|| words.join(" "))
}

/// Removes the trailing line break, which a secret that was read from a file usually has.
fn without_line_end(text: &str) -> &str {
    text.trim_end_matches(['\r', '\n'])
}

/// Describes an error of the HTTP client. Some of the client's own advice applies only to exporters.
fn describe_http_error(error: &rscaler_scrape::Error) -> String {
    match error {
        rscaler_scrape::Error::Status(404) => {
            "the answer has the HTTP status 404: check the path of the URL".to_string()
        }
        rscaler_scrape::Error::TooLarge(_) => {
            format!("the answer is larger than {} MiB", BODY_BYTES_MAX >> 20)
        }
        other => other.to_string(),
    }
}
