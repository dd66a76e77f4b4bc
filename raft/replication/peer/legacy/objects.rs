//! Converts configuration objects. The first release stored passwords of profiles in plain text, and hashes of users and tokens
//! without the keyring. All of these are sealed here.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use tracing::warn;

use super::model as old;
use rscaler_model::secrets::{Keyring, Purpose, sha256};
use rscaler_model::{
    Action, Cluster, Credential, File, JvmProfile, Kind, Name, Node, Notify, PasswordHash, Per, Sealed,
    Settings, Spec, Spread, SshProfile, Step, StepOptions, Token, TokenHash, Trigger, User, Value,
};
use rscaler_model::{Conditions, TriggerSource, secrets};
use rscaler_state::State;

/// The label by which a login or a browser's session detects whether its password or token is still the same.
const MARK_LABEL: &str = "rscaler/password";
/// This key number marks a credential that still has to be read from a file. No keyring has a key with this number.
const FROM_FILE: u32 = 0;

pub(super) struct Converter {
    keyring: Keyring,
    /// This map and `passwords` cache the values that were sealed so far. Sealing gives a different result each time, so the cached
    /// results are reused. If the log stores the same object again, the object then counts as unchanged, as it did in the first release.
    credentials: BTreeMap<(String, String), Sealed>,
    passwords: BTreeMap<(Name, String), PasswordHash>,
    /// Maps the old mark of each token to its new mark. A session uses the mark to detect that its token has changed.
    marks: BTreeMap<String, String>,
}

impl Converter {
    pub(super) fn new(keyring: Keyring) -> Converter {
        Converter {
            keyring,
            credentials: BTreeMap::new(),
            passwords: BTreeMap::new(),
            marks: BTreeMap::new(),
        }
    }

    /// Converts the specification of an object. A credential in a file stays a reference until [`Converter::seal_files`], because a later
    /// log entry may still change the file.
    pub(super) fn spec(&mut self, name: &Name, spec: old::Spec) -> Result<Spec, secrets::Error> {
        Ok(match spec {
            old::Spec::Cluster => Spec::Cluster(Cluster::default()),
            old::Spec::Node(old::Node { cluster, hostname, port, ssh_profile, jvms }) => {
                Spec::Node(Node { cluster, hostname, port, ssh_profile, jvms, peer_labels: BTreeSet::new() })
            }
            old::Spec::SshProfile(profile) => Spec::SshProfile(Box::new(self.ssh_profile(name, *profile)?)),
            old::Spec::JvmProfile(profile) => Spec::JvmProfile(Box::new(self.jvm_profile(name, *profile)?)),
            old::Spec::Counter(counter) => Spec::Counter(counter),
            old::Spec::Trigger(trigger) => Spec::Trigger(Box::new((*trigger).into())),
            old::Spec::Action(action) => Spec::Action(Arc::new((*action).into())),
            old::Spec::File(file) => Spec::File(file),
            old::Spec::Secret(secret) => Spec::Secret(secret),
            old::Spec::MaintenanceWindow(window) => Spec::MaintenanceWindow(window),
            old::Spec::User { role, password_hash } => {
                let sealed = self.keyring.seal_password(name, &password_hash)?;
                let password = self.passwords.entry((name.clone(), password_hash)).or_insert(sealed).clone();
                Spec::User(Box::new(User { rights: role.into(), password }))
            }
            old::Spec::Token { role, sha256, expires } => {
                // Today's hash is a MAC of the hash that the first release stored, so the plain token is not needed.
                let (key_id, mac) = self.keyring.mac(Purpose::Token, &sha256);
                self.marks.insert(token_mark(&sha256), token_mark(&mac));
                Spec::Token(Box::new(Token::new(role, TokenHash { key_id, mac }, expires)))
            }
        })
    }

    /// Updates the labels of a browser session that was begun with a token, so that the session stays valid. The token must have been
    /// converted already.
    pub(super) fn relabel(&self, labels: &mut BTreeMap<String, String>) {
        if let Some(mark) = labels.get_mut(MARK_LABEL)
            && let Some(converted) = self.marks.get(mark)
        {
            mark.clone_from(converted);
        }
    }

    fn ssh_profile(&mut self, name: &Name, profile: old::SshProfile) -> Result<SshProfile, secrets::Error> {
        let old::SshProfile { user, port, key, passphrase, password, host_key, jump, sudo_password } =
            profile;
        let mut seal =
            |field, value| self.credential(Spec::credential_path(Kind::SshProfile, name, field), value);
        Ok(SshProfile {
            user,
            port,
            key: seal("key", key)?,
            passphrase: seal("passphrase", passphrase)?,
            password: seal("password", password)?,
            host_key,
            jump,
            sudo_password: seal("sudo_password", sudo_password)?,
            options: Default::default(),
        })
    }

    fn jvm_profile(&mut self, name: &Name, profile: old::JvmProfile) -> Result<JvmProfile, secrets::Error> {
        let old::JvmProfile { port, url, user, password, tls, trust_store, trust_store_password, transport } =
            profile;
        let mut seal =
            |field, value| self.credential(Spec::credential_path(Kind::JvmProfile, name, field), value);
        Ok(JvmProfile {
            port,
            url,
            user,
            password: seal("password", password)?,
            tls,
            trust_store,
            trust_store_password: seal("trust_store_password", trust_store_password)?,
            tls_server_name: None,
            transport,
            process: None,
        })
    }

    fn credential(
        &mut self,
        path: String,
        value: Option<Value>,
    ) -> Result<Option<Credential>, secrets::Error> {
        Ok(match value {
            None => None,
            Some(Value::Secret(name)) => Some(Credential::Secret(name)),
            Some(Value::Inline(text)) => {
                let sealed = self.keyring.seal(&path, text.as_bytes())?;
                Some(Credential::Sealed(self.credentials.entry((path, text)).or_insert(sealed).clone()))
            }
            Some(Value::File(name)) => {
                let ciphertext = name.as_str().as_bytes().to_vec();
                Some(Credential::Sealed(Sealed { key_id: FROM_FILE, wrapped_key: Vec::new(), ciphertext }))
            }
        })
    }

    /// Replaces each credential in a file by a sealed copy of the file's content.
    pub(super) fn seal_files(&self, state: &mut State) -> Result<(), secrets::Error> {
        let mut converted = Vec::new();
        for (name, spec) in profiles(state).filter(|(name, spec)| files_of(name, spec).next().is_some()) {
            let mut values = Vec::new();
            for (path, sealed) in spec.sealed(name) {
                let file = file_of(sealed)
                    .and_then(|file| Some((state.spec(Kind::File, &file)?.get::<File>()?, file)));
                values.push(match file {
                    None => sealed.clone(),
                    Some((File { content }, file)) => {
                        warn!(
                            credential = path,
                            %file,
                            "this credential is now a sealed copy of the file. Every viewer can still read the file: delete it"
                        );
                        self.keyring.seal(&path, content)?
                    }
                });
            }
            converted.push((spec.kind(), name.clone(), values));
        }
        for (kind, name, values) in converted {
            state.import_sealed(kind, name, values);
        }
        Ok(())
    }
}

/// The objects that may have credentials.
pub(super) fn profiles(state: &State) -> impl Iterator<Item = (&Name, &Spec)> {
    let all = state.objects_of(Kind::SshProfile).chain(state.objects_of(Kind::JvmProfile));
    all.map(|(name, object)| (name, &object.spec))
}

/// The files from which an object still has to take credentials.
pub(super) fn files_of<'a>(name: &Name, spec: &'a Spec) -> impl Iterator<Item = Name> + use<'a> {
    spec.sealed(name).into_iter().filter_map(|(_, sealed)| file_of(sealed))
}

fn file_of(sealed: &Sealed) -> Option<Name> {
    if sealed.key_id != FROM_FILE {
        return None;
    }
    Name::new(std::str::from_utf8(&sealed.ciphertext).ok()?).ok()
}

fn token_mark(hash: &[u8; 32]) -> String {
    hex::encode(&sha256(&[hex::encode(hash).as_bytes()])[..8])
}

impl From<old::Trigger> for Trigger {
    fn from(trigger: old::Trigger) -> Trigger {
        let old::Trigger {
            cluster,
            conditions,
            matching,
            hold,
            aggregate,
            per,
            cooldown,
            no_data,
            enabled,
            steps,
        } = trigger;
        // Uses the same defaults as documents do, so that applying the old document again changes nothing.
        let group_wait = Duration::from_secs(if per == Per::Node { 60 } else { 0 });
        let notify = Notify { group_wait, flapping: 6, ..Notify::default() };
        let steps = steps
            .into_iter()
            .map(|(action, target, on_failure)| Step {
                action,
                target,
                on_failure,
                options: StepOptions::default(),
                inline: None,
            })
            .collect();
        let conditions = Conditions { cluster, when: conditions, matching, aggregate, no_data };
        Trigger {
            hold,
            per,
            cooldown,
            enabled,
            steps,
            notify,
            ..Trigger::new(TriggerSource::Conditions(conditions))
        }
    }
}

impl From<old::Action> for Action {
    fn from(action: old::Action) -> Action {
        let old::Action { kind, timeout, retry, on_executor_loss, parallelism, batch, max_failures_percent } =
            action;
        Action {
            kind,
            timeout,
            retry,
            on_executor_loss,
            spread: Spread { parallelism, batch, max_failures_percent, ..Spread::default() },
            result: None,
            peer_labels: BTreeSet::new(),
            parameters: Vec::new(),
            ssh_profile: None,
            script: Default::default(),
        }
    }
}

impl From<old::Settings> for Settings {
    fn from(old::Settings { keep_raw, keep_five_minutes, keep_hours }: old::Settings) -> Settings {
        Settings { keep_raw, keep_five_minutes, keep_hours, ..Settings::default() }
    }
}
