use serde::{Deserialize, Deserializer, Serialize};
use utoipa::ToSchema;

/// The tasks of a Fabric script.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct FabricTasks {
    /// The Fabric that the script is written for: 1, or 3 for Fabric 2 and 3.
    pub fabric: u8,
    /// The tasks, with the names that `fab --list` shows.
    pub tasks: Vec<FabricTask>,
}

/// A task of a Fabric script.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct FabricTask {
    /// The name under which the task is run. A task in a collection has its prefix, such as `db.migrate`.
    pub name: String,
    /// Other names under which the task can be run.
    #[serde(default)]
    pub aliases: Vec<String>,
    /// The docstring of the task's function, if it has one.
    #[serde(default)]
    pub doc: Option<String>,
    /// The arguments that the task takes on the command line, in the order of its function's parameters.
    #[serde(default)]
    pub arguments: Vec<FabricArgument>,
}

/// An argument of a task.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct FabricArgument {
    /// The name under which the argument is given on the command line.
    pub name: String,
    /// Its default, as it is written in the script; absent if the argument is required.
    #[serde(default, deserialize_with = "as_written", skip_serializing_if = "Option::is_none")]
    pub default: Option<String>,
}

/// Reads the default of an argument. The program that parses Fabric scripts writes `null` for Python's `None`. That is a
/// real default, so it becomes the text `None`.
fn as_written<'de, D: Deserializer<'de>>(from: D) -> Result<Option<String>, D::Error> {
    Ok(Some(Option::<String>::deserialize(from)?.unwrap_or_else(|| "None".to_string())))
}
