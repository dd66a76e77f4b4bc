//! Reads the hosts in a text that someone has pasted.

use rscaler_access::Access;
use rscaler_host_lists::{Host, Notes, pasted};
use rscaler_types::Problem;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::blocking;
use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::post("/api/v1/host-lists/parse", Access::ADMIN, "Reads the hosts in a text", parse)
            .describe("The text has at most 200,000 bytes and 500 hosts. Nothing is saved.")
            .body::<HostListText>()
            .answers::<HostList>(200, "The hosts, and what was left out."),
    ]
}

/// A text with hosts.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct HostListText {
    /// A list of addresses, `/etc/hosts`, an Ansible inventory, an SSH configuration, or CSV with a header.
    text: String,
}

/// What was read from a text.
#[derive(Serialize, ToSchema)]
struct HostList {
    /// In the order of the text.
    hosts: Vec<ListedHost>,
    /// What was left out, each with its place and the reason.
    left_out: Vec<String>,
}

/// A host of a text.
#[derive(Serialize, ToSchema)]
struct ListedHost {
    /// What the text calls it, if that is not its address.
    alias: Option<String>,
    /// Its host name or IP address.
    hostname: String,
    /// Its SSH port, if the text has one.
    port: Option<u16>,
    /// The account to log in as, if the text has one.
    user: Option<String>,
    /// Its groups in an Ansible inventory.
    groups: Vec<String>,
}

impl From<Host> for ListedHost {
    fn from(host: Host) -> ListedHost {
        ListedHost {
            alias: host.alias().map(String::from),
            groups: host.groups().into_iter().map(String::from).collect(),
            hostname: host.hostname,
            port: host.port,
            user: host.login.user,
        }
    }
}

async fn parse(mut request: Request) -> Answer {
    request.query()?.finish()?;
    let HostListText { text } = request.json().await?;
    let permit = request.ctx.queries().acquire(&request.caller()?.actor).await?;
    let parsed = blocking::spawn(move || {
        let _permit = permit;
        let mut notes = Notes::default();
        reply::ok(&match pasted::read(&text, &mut notes) {
            Ok(hosts) => HostList {
                hosts: hosts.into_iter().map(ListedHost::from).collect(),
                left_out: notes.left_out(),
            },
            Err(why) => HostList { hosts: Vec::new(), left_out: vec![why.to_string()] },
        })
    });
    parsed.await.map_err(|error| Problem::internal(&error))?
}
