use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Kind, KindInfo, ObjectContent};
use crate::level::FIRST;
use crate::{Credential, KIB, Name, References, ValidationErrors, stored};

/// A provider of OpenID Connect, at which people log in.
#[stored(fields = 8)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct IdentityProvider {
    /// The provider's URL. Its tokens have this as `iss`, and its discovery document is found under this URL.
    pub issuer: String,
    /// The id under which this control plane is registered at the provider.
    pub client_id: String,
    /// The client secret. It is `None` if the control plane is registered as a public client.
    pub client_secret: Option<Credential>,
    /// The scopes to ask for besides `openid`.
    pub scopes: Vec<String>,
    /// The claim that names a person in events.
    pub user_claim: String,
    /// The claim that lists a person's groups.
    pub groups_claim: String,
    /// Maps the provider's group names to groups of this control plane. People who are in none of these groups can't log in.
    pub groups: BTreeMap<String, Name>,
    /// The certificates to trust, as PEM. `None` for those of the system.
    pub ca: Option<String>,
}

impl ObjectContent for IdentityProvider {
    fn info() -> KindInfo {
        KindInfo {
            names: &["identity-provider", "identity-providers", "idp"],
            level: FIRST,
            bytes_max: 64 * KIB,
            refers: true,
        }
    }

    fn credentials(&self) -> Vec<(&'static str, Option<&Credential>)> {
        vec![("client_secret", self.client_secret.as_ref())]
    }

    fn refer(&self, references: &mut References) {
        for (theirs, ours) in &self.groups {
            references.add(
                format!("/groups/{}", theirs.replace('~', "~0").replace('/', "~1")),
                Kind::Group,
                ours,
            );
        }
    }

    fn check(&self, errors: &mut ValidationErrors) {
        let texts = [
            ("/client_id", &self.client_id),
            ("/user_claim", &self.user_claim),
            ("/groups_claim", &self.groups_claim),
        ];
        for (pointer, text) in texts {
            errors.require((1..=255).contains(&text.len()), pointer, "give 1 to 255 bytes");
        }
        errors.require(
            self.scopes.iter().all(|scope| is_scope(scope)),
            "/scopes",
            "give a list of words, such as [email, groups]",
        );
        errors.require(
            (1..=256).contains(&self.groups.len()),
            "/groups",
            "say which group here each of up to 256 groups of the provider becomes, such as {\"Platform Team\": ops}",
        );
    }
}

fn is_scope(scope: &str) -> bool {
    !scope.is_empty() && scope.bytes().all(|byte| byte.is_ascii_graphic())
}
