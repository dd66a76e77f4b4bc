//! The metrics that other programs leave in files, as `text_files.sh` prints them.

use rscaler_scrape::{Format, Scraped};
use rscaler_util::shell;

use crate::Options;
use crate::output::{Output, number, quote};
use crate::samples::{SAMPLES_MAX, Samples};

/// The default directories: that of Debian's package of node_exporter, and that of node_exporter's own example.
const DIRECTORIES: [&str; 2] =
    ["/var/lib/prometheus/node-exporter", "/var/lib/node_exporter/textfile_collector"];

/// Why a text file is left out.
#[derive(Debug, thiserror::Error)]
enum TextFileError {
    #[error("the text files have more than 2 MiB together")]
    TooLarge,
    #[error("the login may not read it")]
    Unreadable,
    #[error("its last line has no end, so it may be cut off")]
    Truncated,
    #[error(transparent)]
    Syntax(#[from] rscaler_scrape::Error),
    #[error("a text file must have no timestamps")]
    HasTimestamps,
}

/// The line of the script that prints the files. Like all paths of the script, their patterns are relative.
pub(crate) fn command(options: &Options) -> String {
    match options.textfile_directory.as_deref() {
        None => format!("text_files {}\n", DIRECTORIES.map(files_pattern).join(" ")),
        Some(given) => format!(
            "if path_answers {}; then text_files {}; else section textfile/hangs; fi\n",
            shell::quote(given),
            files_pattern(given)
        ),
    }
}

fn files_pattern(directory: &str) -> String {
    format!(".{}/*.prom", shell::quote(directory.trim_end_matches('/')))
}

pub(crate) fn parse(output: &Output<'_>, samples: &mut Samples<'_>) {
    let mut first_warning = None;
    for (time, path) in output.text("textfile/times").lines().filter_map(|line| line.split_once(' ')) {
        let file = path.strip_prefix('.').unwrap_or(path);
        match read(output, path) {
            Ok(mut scraped) => {
                samples.add("textfile_mtime_seconds", &[("file", file)], number(time));
                samples.metadata.append(&mut scraped.metadata);
                scraped.samples.into_iter().for_each(|(labels, value, _)| samples.add_series(labels, value));
            }
            Err(why) => first_warning = first_warning.or(Some(format!("{} is left out: {why}", quote(file)))),
        }
    }
    let closed = output.text("textfile/closed").strip_prefix('.');
    if output.section("textfile/hangs").is_some() {
        first_warning = Some("text files are left out: their file system does not answer".to_string());
    }
    samples.add("textfile_scrape_error", &[], f64::from(first_warning.is_some() || closed.is_some()));
    // An unreadable default directory gets no message, because the user has not asked for it.
    if let Some(directory) = closed.filter(|directory| !DIRECTORIES.contains(directory)) {
        samples.warn(format!("text files are left out: the login may not read {}", quote(directory)));
    }
    if let Some(warning) = first_warning {
        samples.warn(warning);
    }
}

fn read(output: &Output<'_>, path: &str) -> Result<Scraped, TextFileError> {
    output.section("textfile/end").ok_or(TextFileError::TooLarge)?;
    let text = output.section(path).ok_or(TextFileError::Unreadable)?;
    if !text.is_empty() && !text.ends_with('\n') {
        return Err(TextFileError::Truncated);
    }
    let scraped = rscaler_scrape::parse(text.as_bytes(), Format::Text, &|_| true, SAMPLES_MAX)?;
    if scraped.samples.iter().any(|(.., at)| at.is_some()) {
        return Err(TextFileError::HasTimestamps);
    }
    Ok(scraped)
}
