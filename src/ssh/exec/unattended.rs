//! Becomes root for work that no person has started, such as readings and evidence.
//!
//! It uses sudo as any command does. But such work repeats, and must neither lock the account nor make sudo mail root:
//!
//! - sudo is first asked whether it would allow the command. It mails nobody about that question.
//! - An account has one attempt at a time.
//! - After a refusal, there is no attempt with that password for an hour. A command that sudo accepts ends this pause.

use std::collections::HashMap;
use std::sync::{Arc, LazyLock};

use futures::future::BoxFuture;
use parking_lot::Mutex;

use super::super::connection::{Connection, Inner};
use super::super::endpoint::{Endpoint, HostPath};
use super::super::error::Error;
use super::super::secret::Secret;
use super::super::state::{LastSudoAnswer, SudoAnswer};
use super::{Prepared, Request, Sudo};

/// The sudo state of each account, by host and user. It is global, because a host counts the failures of all pools together, including
/// pools that exist only for a connection test.
static ACCOUNTS: LazyLock<Mutex<Accounts>> = LazyLock::new(Mutex::default);

type Accounts = HashMap<(HostPath, String), Arc<Account>>;

#[derive(Default)]
struct Account {
    sudo_lock: tokio::sync::Mutex<()>,
    wrong_password: LastSudoAnswer,
}

/// Why the login has not become root. Nothing was started.
#[derive(Debug)]
pub enum NotRoot {
    /// sudo has refused, now or within the last hour, for this reason.
    Refused(String),
    /// sudo has given no answer.
    Failed(Error),
}

impl Account {
    fn of(endpoint: &Endpoint) -> Arc<Account> {
        let key = (endpoint.path(), endpoint.user.clone());
        let mut accounts = ACCOUNTS.lock();
        if !accounts.contains_key(&key) {
            accounts.retain(|_, account| Arc::strong_count(account) > 1 || account.wrong_password.exists());
        }
        Arc::clone(accounts.entry(key).or_default())
    }
}

/// Remembers how sudo has answered a command that was to run as root.
///
/// A wrong password is wrong for the whole account. Any other answer holds only for its connection, because the rights depend on
/// the groups that the user had at the login.
pub(super) fn record(inner: &Inner, sudo: Option<Sudo>, error: Option<&Error>) {
    let Some(Sudo { password: Some(password), user: None }) = sudo else { return };
    let account = Account::of(&inner.endpoint);
    match error.map(refusal_in) {
        None => {
            account.wrong_password.forget(&password);
            inner.sudo_answer.set(password, None);
        }
        Some(Some(why)) if why.contains("password") => account.wrong_password.set(password, Some(why)),
        Some(Some(why)) => inner.sudo_answer.set(password, Some(why)),
        Some(None) => {}
    }
}

fn refusal_in(error: &Error) -> Option<String> {
    match error {
        Error::Refused { detail, .. } if detail.starts_with("sudo") => Some(detail.clone()),
        _ => None,
    }
}

impl Connection {
    /// Works like [`Connection::prepare`], but as root, for work that no person has started. The script never gets the password.
    ///
    /// Cancel safe: the attempt goes on until sudo has answered, so that a refusal is remembered. No script is sent.
    pub fn prepare_unattended(
        &self,
        request: Request,
        password: Secret,
    ) -> BoxFuture<'static, Result<Prepared, NotRoot>> {
        let attempt = attempt(self.clone(), request, password);
        Box::pin(async move { tokio::spawn(attempt).await.unwrap_or(Err(NotRoot::Failed(Error::ShutDown))) })
    }
}

async fn attempt(connection: Connection, request: Request, password: Secret) -> Result<Prepared, NotRoot> {
    let account = Account::of(&connection.inner.endpoint);
    let Ok(_guard) = tokio::time::timeout(request.start_within, account.sudo_lock.lock()).await else {
        let what = "waiting for other uses of sudo on this host (nothing was started)";
        return Err(NotRoot::Failed(connection.inner.took_too_long(what, request.start_within)));
    };
    let known =
        account.wrong_password.about(&password).or_else(|| connection.inner.sudo_answer.about(&password));
    let sudo = Some(Sudo::root(Some(password)));
    match known {
        Some(SudoAnswer::Accepted) => {}
        Some(SudoAnswer::Refused(why)) => return Err(NotRoot::Refused(why)),
        None => {
            let question = Request { sudo: sudo.clone(), only_asks_sudo: true, ..Request::new("") };
            drop(connection.prepare(question).await.map_err(not_root)?);
        }
    }
    connection.prepare(Request { sudo, ..request }).await.map_err(not_root)
}

fn not_root(error: Error) -> NotRoot {
    refusal_in(&error).map_or(NotRoot::Failed(error), NotRoot::Refused)
}
