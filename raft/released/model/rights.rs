//! Rights as they were released. The jobs of a grant are among its labels.

use std::collections::BTreeMap;

use rscaler_model::{
    self as current, FederatedLogin, LabelSelector, Name, PasswordHash, Right, Role, Timestamp, TokenHash,
};
use serde::{Deserialize, Serialize};

use crate::convert::{Released, same_bytes};

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Grant {
    pub role: Role,
    pub terminals: bool,
    pub secrets: bool,
    pub clusters: Vec<Name>,
    pub labels: LabelSelector,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Place<'a> {
    pub cluster: Option<&'a str>,
    pub labels: Vec<(&'a str, &'a str)>,
}

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Rights {
    pub everywhere: Option<Grant>,
    pub limited: Vec<Grant>,
    pub groups: Vec<Name>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Token {
    pub rights: Rights,
    pub hash: TokenHash,
    pub expires: Option<Timestamp>,
    pub federated: Option<FederatedLogin>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct User {
    pub rights: Rights,
    pub password: PasswordHash,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Group {
    pub rights: Rights,
}

same_bytes!(current: Grant, Rights, Token, User, Group);

impl From<Role> for Grant {
    fn from(role: Role) -> Grant {
        Grant::back(&role.into())
    }
}

impl Grant {
    pub fn gives(&self, right: Right) -> bool {
        self.to_current().gives(right)
    }

    pub fn covers(&self, place: &Place<'_>) -> bool {
        self.to_current().covers(&place.clone().into_current())
    }

    pub fn is_limited(&self) -> bool {
        self.to_current().is_limited()
    }
}

impl<'a> Place<'a> {
    fn into_current(self) -> current::Place<'a> {
        current::Place { cluster: self.cluster, labels: self.labels, ..current::Place::default() }
    }

    pub fn labelled(self, labels: &'a BTreeMap<String, String>) -> Place<'a> {
        Place { cluster: self.cluster, labels: self.into_current().labelled(labels).labels }
    }

    pub fn selected(self, selector: &'a LabelSelector) -> Place<'a> {
        Place { cluster: self.cluster, labels: self.into_current().selected(selector).labels }
    }
}

impl From<Role> for Rights {
    fn from(role: Role) -> Rights {
        Rights::back(&role.into())
    }
}

impl Rights {
    pub fn role(&self) -> Option<Role> {
        self.to_current().role()
    }

    pub fn grants<'a>(
        &'a self,
        group: impl Fn(&Name) -> Option<&'a Rights>,
    ) -> impl Iterator<Item = &'a Grant> {
        let all = std::iter::once(self).chain(self.groups.iter().filter_map(group));
        all.flat_map(|rights| rights.everywhere.iter().chain(&rights.limited))
    }
}

impl Token {
    pub const PEER_LABEL: &str = current::Token::PEER_LABEL;

    pub fn new(rights: impl Into<Rights>, hash: TokenHash, expires: Option<Timestamp>) -> Token {
        Token { rights: rights.into(), hash, expires, federated: None }
    }
}

impl User {
    pub fn password_path(name: &Name) -> String {
        current::User::password_path(name)
    }
}
