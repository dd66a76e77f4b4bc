//! Samples of what decides who may do what, and of the audit trail.

use std::sync::Arc;

use crate::testing::{action, name, sealed, settings, with};
use crate::*;
use rscaler_codec::golden::variants;

pub fn rights(role: Role) -> Rights {
    let labels = LabelSelector(vec![("zone".to_string(), LabelCondition::Is("b".to_string()))]);
    let limited = vec![Grant { clusters: vec![name("web")], labels, secrets: true, ..Role::Operator.into() }];
    Rights { everywhere: Some(role.into()), limited, groups: vec![name("ops")] }
}

pub fn user(role: Role) -> User {
    User { rights: rights(role), password: PasswordHash { hash: sealed(), mark: [6; 8] } }
}

pub fn token(role: Role) -> Token {
    let login = FederatedLogin {
        provider: name("corp"),
        user: "ada@example.org".to_string(),
        groups: vec![name("ops")],
    };
    let hash = TokenHash { key_id: 1, mac: [7; 32] };
    Token { rights: rights(role), hash, expires: Some(Timestamp(9)), federated: Some(login), creator: None }
}

pub fn identity_provider() -> IdentityProvider {
    IdentityProvider {
        issuer: "https://login.example.org".to_string(),
        client_id: "rscaler".to_string(),
        client_secret: Some(Credential::Sealed(sealed())),
        scopes: vec!["email".to_string()],
        user_claim: "email".to_string(),
        groups_claim: "groups".to_string(),
        groups: [("Platform Team".to_string(), name("ops"))].into(),
        ca: Some("PEM".to_string()),
    }
}

pub fn link() -> Link {
    Link { number: 4, previous: [1; 32], details: [2; 32], hash: [3; 32] }
}

variants!(pub revisions: Revision {
    Revision::Object(..) => Revision::Object(None, Some(Arc::new(Object { meta: Meta::default(), spec: Spec::Cluster(Cluster::default()) }))),
    Revision::Steps(_) => Revision::Steps(vec![StartedStep { inline: Some(Arc::new(action())), with: with() }]),
    Revision::Settings(_) => Revision::Settings(Arc::new((settings(), settings()))),
    Revision::PlaneSettings(_) => Revision::PlaneSettings(Arc::new((settings(), super::plane_settings()))),
});
