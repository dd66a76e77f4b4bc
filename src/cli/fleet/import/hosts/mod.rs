//! `import ssh-config`, `import ansible-inventory` and `import hosts`.
//!
//! [`rscaler_host_lists`] reads [`Host`]s, and [`convert`] turns them into documents.

mod convert;

use std::path::PathBuf;

use clap::Args;
use rscaler_host_lists::{Host, Notes, local, read_ansible, read_list, read_ssh_config};

use self::convert::Options;
use super::documents::{Import, Titles};
use crate::failure::{Done, Failure};
use crate::output;
use crate::output::Format;

/// The control plane changes at most this many objects in one request, so larger imports are split into parts.
const PART_DOCUMENTS: usize = 10_000;
const TITLES: Titles =
    Titles { commands: "Before you apply the documents, store their secrets:", differences: "Check this:" };

/// Options of `import ssh-config`.
#[derive(Args, Debug)]
pub struct SshConfigArgs {
    /// The configuration; `-` is standard input. Default: ~/.ssh/config
    file: Option<PathBuf>,
    #[command(flatten)]
    options: Options,
}

/// Options of `import ansible-inventory`.
#[derive(Args, Debug)]
pub struct AnsibleArgs {
    /// Inventories in INI or YAML, or directories with such files; `-` is standard input
    #[arg(required = true, value_name = "INVENTORY")]
    inventories: Vec<PathBuf>,
    /// Also read `group_vars` and `host_vars` in this directory, as a playbook there would
    #[arg(long, value_name = "DIR")]
    playbook_dir: Option<PathBuf>,
    /// The variables that become labels, with commas between them. Default: none
    #[arg(long, value_name = "VARIABLES", value_delimiter = ',')]
    labels: Option<Vec<String>>,
    #[command(flatten)]
    options: Options,
}

/// Options of `import hosts`.
#[derive(Args, Debug)]
pub struct ListArgs {
    /// A list with one `user@host:port` on each line (user and port are optional), or a CSV file; `-` is standard input
    file: PathBuf,
    /// The columns of a CSV file that has no header, such as `name,hostname,-,zone`; `-` skips a column
    #[arg(long, value_name = "NAMES", value_delimiter = ',', allow_hyphen_values = true)]
    columns: Option<Vec<String>>,
    #[command(flatten)]
    options: Options,
}

pub(super) fn import_ssh_config(format: Format, args: &SshConfigArgs) -> Done {
    let file = args.file.clone().unwrap_or_else(|| local::path("~/.ssh/config"));
    let local_user = local::user();
    import(format, &args.options, local_user.as_deref(), |notes| {
        read_ssh_config(&file, args.options.user.as_deref(), local_user.as_deref(), notes)
    })
}

pub(super) fn import_ansible(format: Format, args: &AnsibleArgs) -> Done {
    import(format, &args.options, local::user().as_deref(), |notes| {
        read_ansible(&args.inventories, args.playbook_dir.as_deref(), args.labels.as_deref(), notes)
    })
}

pub(super) fn import_list(format: Format, args: &ListArgs) -> Done {
    import(format, &args.options, None, |notes| read_list(&args.file, args.columns.as_deref(), notes))
}

/// Prints the documents for the hosts that `read` returns. `local_user` is the user of hosts that have none, if the tool that
/// they come from has this rule.
fn import(
    format: Format,
    options: &Options,
    local_user: Option<&str>,
    read: impl FnOnce(&mut Notes) -> Result<Vec<Host>, rscaler_host_lists::Error>,
) -> Done {
    let mut notes = Notes::default();
    let hosts = read(&mut notes).map_err(|why| Failure::Failed(output::printable(&why.to_string())))?;
    let mut import = convert::convert(&hosts, options, local_user, notes);
    if import.documents.is_empty() {
        eprint!("{}", output::printable(&import.report(&TITLES)));
        return Err(Failure::Failed("there is no host to import".to_string()));
    }
    keep_part(&mut import, options.part)?;
    import.print(format, &TITLES)
}

/// Keeps only the documents of the given part. If no part is given, it keeps all, and warns if they are too many for one `apply`.
fn keep_part(import: &mut Import, part: Option<u32>) -> Done {
    let parts = import.documents.len().div_ceil(PART_DOCUMENTS);
    match part {
        Some(part) => {
            let Some(documents) = import.documents.chunks(PART_DOCUMENTS).nth(part as usize - 1) else {
                return Err(Failure::Usage(format!("there is no part {part}: the last one is {parts}")));
            };
            import.documents = documents.to_vec();
        }
        None if parts > 1 => import.differences.push(format!(
            "one `rscaler apply` takes {PART_DOCUMENTS} documents, and these are {}: import and apply them in turn with \
             `--part 1` to `--part {parts}`",
            import.documents.len()
        )),
        None => {}
    }
    Ok(())
}
