//! Looks for syntax errors in the files of an action, with the Puppet of this peer.

use std::path::Path;

use anyhow::{Context, bail};

use crate::workspace::Workspace;
use crate::{OutputSink, inspection};
use rscaler_sandbox::{Confinement, Script};

const PROGRAM: &str = include_str!("ruby/validate.rb");
/// The packages of Puppet and OpenVox install their own Ruby in this directory.
const OWN_PREFIX: &str = "/opt/puppetlabs/puppet";

/// Checks the syntax of the manifests, templates and data, without contacting a host.
///
/// # Errors
/// A file has a mistake. The error has the first one, and `output` gets all of them.
pub(super) async fn validate(files: &Workspace, output: &OutputSink) -> anyhow::Result<()> {
    let prefixes = [OWN_PREFIX, "/usr", "/usr/local"].map(Path::new);
    let prefix = prefixes
        .into_iter()
        .find(|prefix| ["bin/puppet", "bin/ruby"].iter().all(|program| prefix.join(program).is_file()));
    let prefix = prefix.context(
        "this peer has no Puppet to read the manifests with: install it there, or try the action on a host with `noop: true`",
    )?;
    let read = vec![files.files(), OWN_PREFIX.into()];
    let mut script =
        Script::new(&Confinement { read, write: Vec::new(), offline: true }, &prefix.join("bin/ruby"));
    script.command.args(["-Eutf-8", "-W0", "-e", PROGRAM]).current_dir(files.files());
    let report = inspection::run(script).await?;
    let mut mistakes = report.lines();
    let Some(first) = mistakes.next() else {
        output.note("The manifests, templates and data have no syntax errors. No host was contacted.");
        return Ok(());
    };
    report.lines().for_each(|mistake| output.note(mistake));
    match mistakes.count() {
        0 => bail!("{first}"),
        more => bail!("{first} (and {more} more)"),
    }
}
