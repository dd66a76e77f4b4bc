use std::collections::BTreeMap;

use rscaler_model::{Kind, Name, Spec, Supply};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{Document, FieldError, Fields, Span, Text};

/// Machines that do not come from EC2: a `pool` of standby hosts, or the three scripts `create`, `list` and `delete`.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct MachineProfile {
    /// Standby hosts, each as `HOST` or `HOST:PORT`. Each one serves in one cluster at a time.
    #[schema(example = json!(["10.0.0.21", "10.0.0.22"]))]
    pub pool: Option<Vec<String>>,
    /// A script that starts the standby host in `$RSCALER_ADDRESS`. Empty: the hosts always run.
    pub start: Option<Text>,
    /// A script that stops the standby host in `$RSCALER_ADDRESS`, before that goes back to the pool.
    pub stop: Option<Text>,
    /// A script that orders one machine, and marks it with `$RSCALER_TOKEN` and `$RSCALER_OWNER`. Exit code 75 means no capacity.
    pub create: Option<Text>,
    /// A script that prints the machines of `$RSCALER_OWNER` as a JSON array of objects with `id`, `token`, `state` and `address`.
    pub list: Option<Text>,
    /// A script that deletes the machine with the id in `$RSCALER_ID`.
    pub delete: Option<Text>,
    /// The places over which a cluster's machines are spread. `create` gets one in `$RSCALER_ZONE`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub zones: Vec<String>,
    /// Machine types. `create` gets the first in `$RSCALER_TYPE`, or the next if capacity is lacking.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub types: Vec<String>,
    /// The host on which the scripts run. Empty: they run in a peer's sandbox.
    #[schema(value_type = Option<String>)]
    pub node: Option<Name>,
    /// Run the scripts as root on that host, through sudo.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub sudo: bool,
    /// Environment variables of the scripts. A value may be `{secret: NAME}`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub env: BTreeMap<String, Text>,
    /// How long one script may take, at most 1h. Default: 5m.
    pub timeout: Option<Span>,
}

const TIMEOUT: Span = Span::secs(300);

impl MachineProfile {
    fn supply(&self) -> Result<Supply, FieldError> {
        let of_scripts = [
            ("/create", self.create.is_some()),
            ("/list", self.list.is_some()),
            ("/delete", self.delete.is_some()),
            ("/zones", !self.zones.is_empty()),
            ("/types", !self.types.is_empty()),
        ];
        let given = of_scripts.iter().find(|(_, is_given)| *is_given).map(|(pointer, _)| *pointer);
        match (&self.pool, given) {
            (Some(hosts), None) => Ok(Supply::Pool {
                hosts: hosts.clone(),
                start: self.start.clone().map(Into::into),
                stop: self.stop.clone().map(Into::into),
            }),
            (Some(_), Some(pointer)) => {
                Err(FieldError::new(pointer, "a `pool` has only the scripts `start` and `stop`"))
            }
            (None, None) => Err(FieldError::new(
                "/pool",
                "give a `pool` of hosts, or the scripts `create`, `list` and `delete`",
            )),
            (None, Some(_)) if self.start.is_some() || self.stop.is_some() => Err(FieldError::new(
                if self.start.is_some() { "/start" } else { "/stop" },
                "this script is for a `pool`",
            )),
            (None, Some(_)) => Ok(Supply::Scripts {
                create: required_script("/create", self.create.as_ref())?,
                list: required_script("/list", self.list.as_ref())?,
                delete: required_script("/delete", self.delete.as_ref())?,
                zones: self.zones.clone(),
                types: self.types.clone(),
            }),
        }
    }
}

fn required_script(pointer: &str, script: Option<&Text>) -> Result<rscaler_model::Value, FieldError> {
    script
        .cloned()
        .map(Into::into)
        .ok_or_else(|| FieldError::new(pointer, "give `create`, `list` and `delete`"))
}

impl Document for MachineProfile {
    const KIND: Kind = Kind::MachineProfile;
    type Content = rscaler_model::MachineProfile;

    fn convert(self) -> Result<Fields, Vec<FieldError>> {
        Ok(Fields::Ready(Spec::MachineProfile(Box::new(rscaler_model::MachineProfile {
            supply: self.supply().map_err(|error| vec![error])?,
            node: self.node,
            sudo: self.sudo,
            env: self.env.into_iter().map(|(name, value)| (name, value.into())).collect(),
            timeout: self.timeout.unwrap_or(TIMEOUT).into(),
        }))))
    }

    fn show(profile: &rscaler_model::MachineProfile) -> Self {
        let common = MachineProfile {
            node: profile.node.clone(),
            sudo: profile.sudo,
            env: profile.env.iter().map(|(name, value)| (name.clone(), value.into())).collect(),
            timeout: Some(profile.timeout.into()).filter(|timeout| *timeout != TIMEOUT),
            ..MachineProfile::default()
        };
        match &profile.supply {
            Supply::Pool { hosts, start, stop } => {
                let [start, stop] = [start, stop].map(|script| script.as_ref().map(Into::into));
                MachineProfile { pool: Some(hosts.clone()), start, stop, ..common }
            }
            Supply::Scripts { create, list, delete, zones, types } => {
                let [create, list, delete] = [create, list, delete].map(|script| Some(script.into()));
                MachineProfile { create, list, delete, zones: zones.clone(), types: types.clone(), ..common }
            }
        }
    }
}
