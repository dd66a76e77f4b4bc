//! Who may do what, and where. [`crate::auth`] finds out who the caller is.
//!
//! Each endpoint declares its [`Access`], which is checked before its handler runs. Unless it says otherwise, the right must
//! hold everywhere, so a new endpoint is closed to callers whose rights are limited to clusters or labels. `places` says where
//! things are, `acts` who may start which steps, and `changes` who may change which objects.

mod acts;
mod changes;
mod former;
mod places;
mod starter;

use rscaler_raft::model::{Event, EventKind, Grant, Kind, Name, Place, Revision, Right, Role};
use rscaler_raft::state::State;

pub(crate) use self::changes::right_to_change;
pub(crate) use self::places::About;
pub use self::starter::may_operate;
use crate::auth::{self, Caller};
use crate::error::Problem;
use crate::types;

pub(crate) const VIEW: Right = Right::Role(Role::Viewer);
pub(crate) const OPERATE: Right = Right::Role(Role::Operator);
pub(crate) const ADMINISTER: Right = Right::Role(Role::Admin);

/// Who may call a route.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Access {
    /// Anybody, without a token.
    Public,
    /// Callers that have this right there.
    Needs(Right, On),
}

/// Where a right must hold.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum On {
    /// In the whole control plane.
    Everything,
    /// Somewhere. The handler checks the rest, and leaves out what the caller may not see.
    Something,
    /// For the object of this kind that the path names first.
    Object(Kind),
    /// For the run that the path names.
    Run,
    /// For the task that the path names.
    Task,
}

impl Access {
    pub(crate) const VIEWER: Access = Access::Needs(VIEW, On::Everything);
    pub(crate) const OPERATOR: Access = Access::Needs(OPERATE, On::Everything);
    pub(crate) const ADMIN: Access = Access::Needs(ADMINISTER, On::Everything);
    pub(crate) const TERMINALS: Access = Access::Needs(Right::Terminals, On::Everything);

    pub(crate) const fn on(self, on: On) -> Access {
        match self {
            Access::Public => Access::Public,
            Access::Needs(right, _) => Access::Needs(right, on),
        }
    }

    pub(crate) const fn of(self, kind: Kind) -> Access {
        self.on(On::Object(kind))
    }

    pub(crate) const fn somewhere(self) -> Access {
        self.on(On::Something)
    }
}

impl On {
    /// Its name in the OpenAPI description.
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            On::Everything => "everywhere",
            On::Something => "somewhere",
            On::Object(kind) => kind.as_str(),
            On::Run => "run",
            On::Task => "task",
        }
    }
}

/// What a request needs, and a stream for as long as it is open.
#[derive(Clone)]
pub(crate) struct Permit {
    pub(crate) caller: Caller,
    pub(crate) right: Right,
    pub(crate) on: On,
    /// The first parameter of the path.
    pub(crate) parameter: String,
}

impl Permit {
    /// # Errors
    /// 403 if the caller lacks the right, 404 if that depends on something that does not exist.
    pub(crate) fn check(&self, state: &State) -> Result<(), Problem> {
        let Permit { caller, right, on, parameter } = self;
        let about = match *on {
            _ if caller.has(*right) => return Ok(()),
            On::Something if caller.has_somewhere(*right) => return Ok(()),
            _ if !caller.has_somewhere(*right) => return Err(caller.lacks(*right, "")),
            On::Everything | On::Something => return caller.need(*right),
            On::Object(kind) => Name::new(parameter).ok().map(|name| About::Object(kind, name)),
            On::Run => parameter.parse().ok().map(About::Run),
            On::Task => parameter.parse().ok().map(About::Task),
        };
        let missing = || Problem::not_found(on.as_str(), parameter.chars().take(80).collect::<String>());
        caller.need_for(state, *right, &about.ok_or_else(missing)?)
    }

    /// Like [`Permit::check`], with the rights that the token has by now.
    pub(crate) fn check_again(&self, state: &State) -> Result<(), Problem> {
        Permit { caller: auth::refreshed(state, &self.caller)?, ..self.clone() }.check(state)
    }
}

impl Caller {
    /// Whether the right holds everywhere.
    pub(crate) fn has(&self, right: Right) -> bool {
        self.has_at(right, &Place::default())
    }

    pub(crate) fn has_somewhere(&self, right: Right) -> bool {
        self.grants.iter().any(|grant| grant.gives(right))
    }

    fn has_at(&self, right: Right, place: &Place<'_>) -> bool {
        self.grants.iter().any(|grant| grant.gives(right) && grant.covers(place))
    }

    /// What is nowhere in particular needs the right everywhere.
    fn has_in_every(&self, right: Right, places: &[Place<'_>]) -> bool {
        self.has(right) || !places.is_empty() && places.iter().all(|place| self.has_at(right, place))
    }

    /// The highest role that holds everywhere.
    pub(crate) fn role(&self) -> Option<Role> {
        self.grants.iter().filter(|grant| !grant.is_limited()).map(|grant| grant.role).max()
    }

    /// Refuses callers for whom the right does not hold everywhere.
    pub(crate) fn need(&self, right: Right) -> Result<(), Problem> {
        if self.has(right) { Ok(()) } else { Err(self.lacks(right, " for the whole control plane")) }
    }

    pub(crate) fn need_for(&self, state: &State, right: Right, about: &About) -> Result<(), Problem> {
        if self.has(right) {
            return Ok(());
        }
        let places = places::of(state, about).ok_or_else(|| about.missing())?;
        if self.has_in_every(right, &places) {
            Ok(())
        } else {
            Err(self.lacks(right, &format!(" for {about}")))
        }
    }

    pub(crate) fn has_for(&self, state: &State, right: Right, about: &About) -> bool {
        self.has(right) || places::of(state, about).is_some_and(|places| self.has_in_every(right, &places))
    }

    /// Whether the caller may read it. What all clusters share can be read by every caller, except for users and their rights.
    /// A cluster is shown to those who may see one of its nodes.
    pub(crate) fn sees(&self, state: &State, about: &About) -> bool {
        match about {
            _ if self.has_for(state, VIEW, about) => true,
            About::Object(Kind::Cluster, cluster)
                if self.grants.iter().any(|grant| !grant.labels.0.is_empty()) =>
            {
                state.nodes_of(cluster).any(|node| self.sees_node(state, node))
            }
            About::Object(kind, _) => !places::is_of_clusters(*kind) && !kind.is_of_access(),
            About::Run(_) | About::Task(_) => false,
        }
    }

    pub(crate) fn need_to_see(&self, state: &State, about: &About) -> Result<(), Problem> {
        if self.sees(state, about) { Ok(()) } else { self.need_for(state, VIEW, about) }
    }

    pub(crate) fn sees_node(&self, state: &State, node: &Name) -> bool {
        self.has(VIEW) || self.sees(state, &About::Object(Kind::Node, node.clone()))
    }

    /// Callers with limited rights see their own events, and those about their clusters and nodes.
    pub(crate) fn sees_event(&self, state: &State, event: &Event) -> bool {
        if self.has(VIEW) || event.origin.actor == self.actor {
            return true;
        }
        if let (EventKind::Deleted(kind, name), Some(Revision::Object(Some(object), _))) =
            (&event.kind, &event.revision)
        {
            return !kind.is_of_access() && self.has_in_every(VIEW, &places::of_object(state, name, object));
        }
        About::of_event(&event.kind).is_some_and(|about| {
            // The name may have belonged to somebody else's object.
            let is_same = |kind, name| state.object(kind, name).is_some_and(|it| it.meta.created <= event.at);
            let fits = match &about {
                About::Object(kind, name) => !kind.is_of_access() && is_same(*kind, name),
                About::Run(_) | About::Task(_) => true,
            };
            fits && self.has_for(state, VIEW, &about)
        })
    }

    /// The refusal. `place` is empty, or says for what the right is needed.
    pub(crate) fn lacks(&self, right: Right, place: &str) -> Problem {
        let place = if self.grants.iter().any(Grant::is_limited) { place } else { "" };
        let needed = match right {
            Right::Role(role) => format!("role {}", types::Role::from(role).as_str()),
            Right::Terminals => "the right `terminals`".to_string(),
            Right::Secrets => "the right `secrets`".to_string(),
        };
        let mut has: Vec<String> =
            self.grants.iter().take(6).map(|it| types::Grant::from(it).to_string()).collect();
        has.extend((self.grants.len() > has.len()).then(|| "more".to_string()));
        let has = if has.is_empty() { "no role".to_string() } else { format!("role {}", has.join("; ")) };
        Problem::forbidden(format!("this needs {needed}{place}; {} has {has}", self.actor))
    }
}
