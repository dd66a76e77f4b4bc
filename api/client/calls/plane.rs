//! The control plane itself: its events, peers, settings and backups, and who is logged in.

use reqwest::Method;
use serde::Serialize;
use serde_json::{Value, json};

use crate::{ByteStream, Call, Client, Error, ITEMS_MAX};
use rscaler_types::{
    BackupStatus, Counts, Diagnosis, Event, Identity, IssuedToken, JoinToken, Kind, Login, LoginAnswer, Mark,
    Name, NewLeader, NewRecoveryKey, PasswordChange, Peer, SavedKeyring, SavedRecoveryKey, Settings,
    Steadiness, Usage,
};

/// Which events are listed.
#[derive(Clone, PartialEq, Debug, Default, Serialize)]
pub struct EventFilter {
    /// Only events of this type, such as `run-started`.
    #[serde(rename = "type")]
    pub kind: Option<String>,
    /// Only events that this actor caused: `user/NAME`, `token/NAME`, `peer/ID`, `system`.
    pub actor: Option<String>,
    /// Only events of requests from this IP address.
    pub address: Option<String>,
    /// Only events since this time: RFC 3339, or `-1h` from now.
    pub from: Option<String>,
    /// Only events before this time.
    pub to: Option<String>,
    /// Only events of requests that used the token or login of this name.
    pub token: Option<String>,
    /// Only events about this kind of object.
    pub object: Option<String>,
    /// Only events about the object of this name.
    pub name: Option<String>,
    /// For lists: only the audit trail.
    pub audit: Option<bool>,
    /// For exports: only events that come after this number in the audit trail.
    pub after: Option<u64>,
    /// Only these types of facts, with commas between them.
    pub fact: Option<String>,
    /// Only facts that name this host.
    pub host: Option<Name>,
    /// Only facts of this cluster and its hosts.
    pub cluster: Option<Name>,
    /// Only facts that name this run.
    pub run: Option<u64>,
    /// Only facts of this incident.
    pub incident: Option<u64>,
}

impl Client {
    /// Returns at most `most` events, newest first.
    pub async fn events(&self, filter: &EventFilter, most: usize) -> Result<Vec<Event>, Error> {
        self.read_list(Call::get("/api/v1/events").filter(filter)?, most).await
    }

    /// The firings on a host or in a cluster, newest first, at most `most`.
    pub async fn firings(&self, kind: Kind, name: &Name, most: usize) -> Result<Vec<Mark>, Error> {
        self.read_list(Call::get("/api/v1/marks").query("type", "firing").query(kind.as_str(), name), most)
            .await
    }

    /// The audit trail as JSON lines, oldest first.
    pub async fn export_events(&self, filter: &EventFilter) -> Result<ByteStream, Error> {
        self.bytes(Call::get("/api/v1/events/export").filter(filter)?.streams()).await
    }

    /// How much space runs, events and so on take, and how much they may take.
    pub async fn usage(&self) -> Result<Vec<Usage>, Error> {
        self.read_list(Call::get("/api/v1/usage"), ITEMS_MAX).await
    }

    /// How many clusters and hosts there are.
    pub async fn counts(&self) -> Result<Counts, Error> {
        self.fetch(Call::get("/api/v1/counts")).await
    }

    /// The settings of the control plane.
    pub async fn settings(&self) -> Result<Settings, Error> {
        Ok(self.settings_with_warnings().await?.0)
    }

    /// Like [`Client::settings`], and also returns warnings about data that will soon be deleted.
    pub async fn settings_with_warnings(&self) -> Result<(Settings, Vec<String>), Error> {
        let answer = self.read(Call::get("/api/v1/settings")).await?;
        Ok((answer.json()?, answer.warnings))
    }

    /// Changes the settings that a JSON merge patch (RFC 7396) names, and returns them with the peer's warnings. With `now`, a shorter
    /// retention takes effect at once instead of after an hour.
    pub async fn change_settings(&self, patch: &Value, now: bool) -> Result<(Settings, Vec<String>), Error> {
        let call = Call::merge("/api/v1/settings", patch);
        let answer = self.read(if now { call.query("now", true) } else { call }).await?;
        Ok((answer.json()?, answer.warnings))
    }

    /// The members of the control plane.
    pub async fn peers(&self) -> Result<Vec<Peer>, Error> {
        self.read_list(Call::get("/api/v1/peers"), ITEMS_MAX).await
    }

    /// Returns the disturbances of the control plane in the last hour. The error has status 404 if the peer's release does not have this
    /// route.
    pub async fn steadiness(&self) -> Result<Steadiness, Error> {
        self.fetch(Call::get("/api/v1/steadiness")).await
    }

    /// Lets a peer examine its own machine.
    pub async fn diagnose_peer(&self, id: u64) -> Result<Diagnosis, Error> {
        self.fetch(Call::get(format!("/api/v1/peers/{id}/diagnosis"))).await
    }

    /// Makes a learner a voter.
    pub async fn promote_peer(&self, id: u64) -> Result<(), Error> {
        self.send_ignoring_body(Call::post(format!("/api/v1/peers/{id}/promote"))).await
    }

    /// Makes a voter a learner. The error has status 409 if the remaining voters would have no majority.
    pub async fn demote_peer(&self, id: u64) -> Result<(), Error> {
        self.send_ignoring_body(Call::post(format!("/api/v1/peers/{id}/demote"))).await
    }

    /// Gives a peer no new work: other peers collect from its hosts. Tasks that it already runs continue.
    pub async fn drain_peer(&self, id: u64) -> Result<(), Error> {
        self.send_ignoring_body(Call::post(format!("/api/v1/peers/{id}/drain"))).await
    }

    /// Gives a drained peer work again.
    pub async fn resume_peer(&self, id: u64) -> Result<(), Error> {
        self.send_ignoring_body(Call::post(format!("/api/v1/peers/{id}/resume"))).await
    }

    /// Removes a peer at once and for good. Drain it first: the tasks that it runs are lost.
    pub async fn remove_peer(&self, id: u64) -> Result<(), Error> {
        self.send_ignoring_body(Call::new(Method::DELETE, format!("/api/v1/peers/{id}"))).await
    }

    /// Fails as [`Client::remove_peer`] would, and removes nothing.
    pub async fn check_peer_removal(&self, id: u64) -> Result<(), Error> {
        let call = Call::new(Method::DELETE, format!("/api/v1/peers/{id}"));
        self.send_ignoring_body(call.filter(&json!({"dry_run": true}))?).await
    }

    /// Starts to replace the keys that seal secrets. It is done when every live peer has the new keys.
    pub async fn rotate_keys(&self) -> Result<(), Error> {
        self.send_ignoring_body(Call::post("/api/v1/peers/rotate-keys")).await
    }

    /// Hands leadership to a voter.
    pub async fn transfer_leader(&self, to: u64) -> Result<(), Error> {
        self.send_ignoring_body(Call::post("/api/v1/peers/leader").json(&NewLeader { to })?).await
    }

    /// Creates a token with which one new peer can join.
    pub async fn join_token(&self, request: &JoinToken) -> Result<IssuedToken, Error> {
        self.fetch(Call::post("/api/v1/peers/join-tokens").json(request)?).await
    }

    /// Streams a consistent backup of the control plane.
    pub async fn backup(&self) -> Result<ByteStream, Error> {
        self.bytes(Call::get("/api/v1/backup").streams()).await
    }

    /// Like [`Client::backup`], but backs up the local state of the peer that answers. It needs no majority, and may lack the newest
    /// changes.
    pub async fn stale_backup(&self) -> Result<ByteStream, Error> {
        self.bytes(Call::get("/api/v1/backup").query("stale", true).streams()).await
    }

    /// Returns the status of the backups. The error has status 404 if the peer's release does not have this route.
    pub async fn backup_status(&self) -> Result<BackupStatus, Error> {
        self.fetch(Call::get("/api/v1/backups")).await
    }

    /// Reports that a downloaded backup was stored.
    pub async fn backup_written(&self) -> Result<(), Error> {
        self.send_ignoring_body(Call::post("/api/v1/backups/written")).await
    }

    /// Confirms that a copy of the keyring opens new backups. The error has status 409 if it does not.
    pub async fn confirm_keyring(&self, saved: &SavedKeyring) -> Result<(), Error> {
        self.send_ignoring_body(Call::post("/api/v1/backups/keyring").json(saved)?).await
    }

    /// Sets the recovery key that can open later backups. The error has status 409 if another key is set and may not be replaced.
    pub async fn set_recovery_key(&self, key: &NewRecoveryKey) -> Result<(), Error> {
        self.send_ignoring_body(Call::post("/api/v1/backups/recovery-key").json(key)?).await
    }

    /// Confirms that a person has the recovery key. The error has status 409 if backups are made for another one.
    pub async fn confirm_recovery_key(&self, saved: &SavedRecoveryKey) -> Result<(), Error> {
        self.send_ignoring_body(Call::post("/api/v1/backups/recovery-key/confirm").json(saved)?).await
    }

    /// Returns the recovery key that the peers hold. The error has status 409 if they hold none.
    pub async fn fetch_recovery_key(&self) -> Result<rscaler_types::HeldRecoveryKey, Error> {
        self.fetch(Call::post("/api/v1/backups/recovery-key/fetch")).await
    }

    /// Lists what the end of a pause would start.
    pub async fn resume_plan(&self) -> Result<rscaler_types::ResumePlan, Error> {
        self.fetch(Call::get("/api/v1/resume")).await
    }

    /// Resumes a control plane that was restored or recovered.
    pub async fn resume_plane(&self) -> Result<(), Error> {
        self.send_ignoring_body(Call::post("/api/v1/resume")).await
    }

    /// Exchanges a user's password for a token. The error has status 401 if the user or the password is wrong.
    pub async fn login(&self, login: &Login) -> Result<LoginAnswer, Error> {
        self.fetch(Call::post("/api/v1/login").json(login)?).await
    }

    /// Changes the password of the user who is logged in. This client's token keeps working; the user's other logins end.
    pub async fn change_password(&self, change: &PasswordChange) -> Result<(), Error> {
        self.send_ignoring_body(Call::post("/api/v1/password").json(change)?.unrepeatable()).await
    }

    /// Revokes the token that this client uses, if a login created it.
    pub async fn logout(&self) -> Result<(), Error> {
        self.send_ignoring_body(Call::post("/api/v1/logout")).await
    }

    /// The user or token that this client is authenticated as.
    pub async fn whoami(&self) -> Result<Identity, Error> {
        self.fetch(Call::get("/api/v1/whoami")).await
    }

    /// Fails with status 503 and the reason if the peer can't serve requests.
    pub async fn ready(&self) -> Result<(), Error> {
        self.send_ignoring_body(Call::get("/readyz")).await
    }
}
