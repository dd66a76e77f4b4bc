//! The settings of a peer, and those of the control plane.

use rscaler::for_tests::cli::command;
use rscaler::for_tests::config::SETTINGS;
use serde_json::Value;

use super::fields::{self, Schemas};
use super::{table, title};

pub(super) fn page(api: &Value) -> String {
    let root = command();
    let server = root.find_subcommand("server").unwrap();
    let rows = SETTINGS.iter().map(|&(name, description)| {
        let flag = server.get_arguments().find(|arg| arg.get_id() == name && !arg.is_hide_set());
        let flag = flag.map(|arg| format!("`--{}`", arg.get_long().unwrap()));
        let (meaning, default) = description.split_once(" [default: ").unwrap_or((description, ""));
        [
            format!("`{name}`"),
            flag.unwrap_or_default(),
            meaning.to_string(),
            default.trim_end_matches(']').to_string(),
        ]
    });
    let mut schemas = Schemas::of(api);
    let settings = schemas.named("Settings");
    format!(
        "{}\n## Of a peer\n\nEach is a key in the peer's file, and an environment variable: `data_dir` is `RSCALER_SERVER_DATA_DIR`.\n\
         See [Configure a peer](../operate/peers.md#configure-a-peer).\n{}\n## Of the control plane\n\n\
         They are the same for all peers. Change them with `rscaler settings set NAME=VALUE`.\n{}",
        title("Settings", "the program's list of settings and the API's description"),
        table(["Setting", "Flag of `rscaler server`", "Meaning", "Default"], rows),
        // Their types are described with the kinds.
        schemas.table(&fields::of(settings)).replace("](#", "](kinds.md#"),
    )
}
