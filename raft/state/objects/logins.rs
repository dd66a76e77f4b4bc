//! Logins, logouts and failed logins.

use crate::State;
use crate::history::NewFact;
use rscaler_command::{Change, FailedLogins, LoginEvent, Outcome, Rejection, Reply};
use rscaler_model::{Actor, FactDetail, FactType, Kind, Origin};

impl State {
    /// Changes the tokens of logins. Records at most one event for all of them.
    pub(crate) fn change_logins(
        &mut self,
        index: u64,
        origin: &Origin,
        event: LoginEvent,
        changes: &[Change],
    ) -> Outcome {
        if !changes.iter().all(changes_token) {
            return Err(Rejection::conflict("a login changes tokens alone"));
        }
        let done = self.configure_without_events(index, changes)?;
        let kind = match event {
            LoginEvent::LoggedIn => FactType::LoggedIn,
            LoginEvent::LoggedOut => FactType::LoggedOut,
            LoginEvent::Continued => FactType::LoginContinued,
        };
        self.record(origin.clone(), NewFact::new(kind));
        Ok(done)
    }

    pub(crate) fn record_failed_logins(&mut self, failed: &[FailedLogins]) -> Outcome {
        for place in failed.iter().take(FailedLogins::PLACES_MAX) {
            let origin = Origin { actor: Actor::System, address: place.address, login: None };
            self.record(origin, failed_login_fact(place));
        }
        Ok(Reply::Done)
    }
}

fn failed_login_fact(failed: &FailedLogins) -> NewFact {
    let fact = NewFact::new(FactType::LoginFailed).with(FactDetail::Count(u64::from(failed.count)));
    if failed.users.is_empty() {
        return fact;
    }
    let users = failed.users.iter().take(FailedLogins::USERS_MAX).cloned().collect();
    fact.with(FactDetail::Users(users)).with(failed.more_users.then_some(FactDetail::MoreUsers))
}

fn changes_token(change: &Change) -> bool {
    match change {
        Change::Put { spec, .. } => spec.kind() == Kind::Token,
        Change::Delete { kind, .. } => *kind == Kind::Token,
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::limits::AUDIT_BYTES;
    use crate::testing::*;
    use rscaler_command::{Command, Proposal};
    use rscaler_model::{EventKind, Role, Spec, Token, TokenHash};

    fn failed(address: [u8; 4], count: u32, users: &[&str]) -> FailedLogins {
        let users = users.iter().map(|user| name(user)).collect();
        FailedLogins { address: Some(address.into()), count, users, more_users: count > 20 }
    }

    #[test]
    fn failed_logins_never_push_out_what_people_did() {
        let mut driver = Driver::new();
        let origin = Actor::User(name("ada")).into();
        driver
            .propose(Proposal {
                request: None,
                origin,
                command: Command::Configure(vec![put("web", cluster())]),
            })
            .unwrap();
        let count = AUDIT_BYTES as usize / 320;
        let place = failed([10, 0, 0, 9], 12, &["ada"]);
        let many = Command::RecordFailedLogins(vec![place; FailedLogins::PLACES_MAX]);
        for _ in 0..count / FailedLogins::PLACES_MAX {
            driver.apply(many.clone()).unwrap();
        }
        driver.restart();
        let last = [failed([10, 0, 0, 9], 1, &[]), failed([10, 0, 0, 8], 30, &["ada", "bob", "eve"])];
        driver.apply(Command::RecordFailedLogins(last.to_vec())).unwrap();
        let messages = driver.events(|kind| matches!(kind, EventKind::LoginFailed(_)));
        assert!((count / 2..count * 3 / 4).contains(&messages.len()), "{}", messages.len());
        assert_eq!(messages[0], "12 failed log-ins for `ada` from 10.0.0.9 within a minute");
        assert_eq!(
            messages[messages.len() - 2..],
            [
                "a failed log-in from 10.0.0.9",
                "30 failed log-ins for `ada`, `bob`, `eve` and others from 10.0.0.8 within a minute",
            ]
        );
        assert_eq!(
            driver.events(|kind| matches!(kind, EventKind::Created(..))),
            ["cluster `web` was created"]
        );
    }

    #[test]
    fn a_login_is_one_event_and_says_from_where() {
        let mut driver = Driver::new();
        let token = Box::new(Token::new(Role::Viewer, TokenHash { key_id: 1, mac: [7; 32] }, None));
        let origin =
            Origin { actor: Actor::User(name("ada")), address: Some([10, 0, 0, 9].into()), login: None };
        let change = |event, changes| Proposal {
            request: None,
            origin: origin.clone(),
            command: Command::ChangeLogins { event, changes },
        };
        driver.propose(change(LoginEvent::LoggedIn, vec![put("login-1", Spec::Token(token))])).unwrap();
        driver.propose(change(LoginEvent::LoggedOut, vec![delete(Kind::Token, "login-1")])).unwrap();
        assert!(driver.propose(change(LoginEvent::LoggedIn, vec![put("web", cluster())])).is_err());
        let events: Vec<_> = driver.state.events_before(None).collect();
        let messages: Vec<&str> = events.iter().map(|event| event.message.as_str()).collect();
        assert_eq!(messages, ["user `ada` logged out", "user `ada` logged in"]);
        assert_eq!(events[0].origin, origin);
    }
}
