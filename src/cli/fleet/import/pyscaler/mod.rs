//! `import pyscaler`. [`fixture`] reads a dump of PyScaler's database, and [`convert`](mod@convert) turns its objects into
//! documents.

mod actions;
mod convert;
mod fixture;
mod triggers;

use std::io::Read;
use std::path::{Component, Path, PathBuf};

use clap::Args;
use rscaler_model::File;
use rustix::fs::{FileType, Mode};

use self::actions::{ActionError, Mail};
use self::fixture::Fixture;
use super::documents::Titles;
use crate::failure::{Done, Failure};
use crate::output::Format;

const TITLES: Titles = Titles {
    commands: "Before you apply the documents, run this on PyScaler's host:",
    differences: "Different from PyScaler:",
};

/// Options of `import pyscaler`.
#[derive(Args, Debug)]
pub struct PyscalerArgs {
    /// The output of PyScaler's `manage.py dumpdata`, as JSON or YAML; `-` is standard input
    dump: PathBuf,
    /// PyScaler's directory, or a copy of it, to read its Fabric scripts and Puppet manifests from
    #[arg(long, value_name = "DIR")]
    files: Option<PathBuf>,
    /// The SMTP server for emails. Default: port 25 of the peer's machine, without encryption
    #[arg(long, value_name = "HOST")]
    smtp_host: Option<String>,
    /// The sender of emails
    #[arg(long, value_name = "ADDRESS", default_value = "pyscaler@localhost")]
    mail_from: String,
}

pub(super) fn run(format: Format, args: &PyscalerArgs) -> Done {
    let shown = args.dump.display();
    let text = match args.dump.to_str() {
        Some("-") => rscaler_util::text::read(std::io::stdin()),
        _ => rscaler_util::text::read_file(&args.dump),
    };
    let text = text.map_err(|error| Failure::Failed(format!("cannot read {shown}: {error}")))?;
    let fixture = Fixture::read(&text).map_err(|error| Failure::Failed(format!("{shown}: {error}")))?;
    let mail = Mail { host: args.smtp_host.as_deref(), from: &args.mail_from };
    let import = convert::convert(&fixture, &mail, &|path| read_file(args.files.as_deref(), path));
    if import.documents.is_empty() {
        return Err(Failure::Failed(format!("{shown} has no objects of PyScaler")));
    }
    if import.passwords > 0 {
        keep_output_private()
            .map_err(|error| Failure::Failed(format!("the output would not be private: {error}")))?;
    }
    import.print(format, &TITLES)
}

/// Reads a file of PyScaler from `dir`. `path` is the one on PyScaler's host, of which `dir` may have only the last parts.
fn read_file(dir: Option<&Path>, path: &str) -> Result<Vec<u8>, ActionError> {
    let dir = dir.ok_or_else(|| ActionError::NoDirectoryGiven { path: path.to_string() })?;
    let names: Vec<_> =
        Path::new(path).components().filter(|part| matches!(part, Component::Normal(_))).collect();
    let mut places = (0..names.len()).map(|above| dir.join(names[above..].iter().collect::<PathBuf>()));
    let Some(place) = places.find(|place| place.is_file()) else {
        return Err(ActionError::FileNotFound { directory: dir.to_path_buf(), path: path.to_string() });
    };
    let mut content = Vec::new();
    // Read one byte more than is allowed, so that a larger file is refused and not truncated.
    let limit = File::BYTES_MAX as u64 + 1;
    let read = std::fs::File::open(&place).and_then(|file| file.take(limit).read_to_end(&mut content));
    read.map_err(|error| ActionError::UnreadableFile { file: place, error })?;
    Ok(content)
}

/// If standard output is a file, makes sure that only its owner can read it.
fn keep_output_private() -> std::io::Result<()> {
    let out = std::io::stdout();
    if FileType::from_raw_mode(rustix::fs::fstat(&out)?.st_mode).is_file() {
        rustix::fs::fchmod(&out, Mode::RUSR | Mode::WUSR)?;
    }
    Ok(())
}

#[cfg(test)]
mod convert_test;
