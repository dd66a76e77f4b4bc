use rscaler_model::{Kind, Spec};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{Document, FieldError, Fields, GivenRights, Grant, Role};

/// A named set of rights. Users and tokens list their groups. An identity provider maps its own groups to rscaler's groups.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Group {
    /// What its members may do in the whole control plane: `viewer` reads, `operator` also runs actions, `admin` does everything. Empty:
    /// only what `grants` allow.
    pub role: Option<Role>,
    /// With `role`: whether terminals may be opened and replayed. Default: yes for operators and admins.
    pub terminals: Option<bool>,
    /// With `role`: whether secrets may be set, and used in commands. Default: yes for admins.
    pub secrets: Option<bool>,
    /// Further roles, each for some clusters or labels.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub grants: Vec<Grant>,
}

impl Document for Group {
    const KIND: Kind = Kind::Group;
    type Content = rscaler_model::Group;

    fn convert(self) -> Result<Fields, Vec<FieldError>> {
        let Group { role, terminals, secrets, grants } = self;
        let rights = GivenRights { role, terminals, secrets, grants, groups: Vec::new() };
        let rights = rights.convert().map_err(|error| vec![error])?;
        Ok(Fields::Ready(Spec::Group(Box::new(rscaler_model::Group { rights }))))
    }

    fn show(group: &rscaler_model::Group) -> Self {
        let GivenRights { role, terminals, secrets, grants, .. } = (&group.rights).into();
        Group { role, terminals, secrets, grants }
    }
}
