//! Manual pages, for packages: one for each command, from the same texts as `--help`.

use std::path::Path;

use clap::Command;
use clap_mangen::Man;

use rscaler_cli::failure::Done;

const FILES_AND_STATUS: &str = "Exit status: 0 for success, 1 for failure, 2 for wrong usage, 3 if no peer answered.

An installed peer has its settings in /etc/rscaler/rscaler.yaml and its data in /var/lib/rscaler. The command line keeps its \
contexts in ~/.config/rscaler/contexts.yaml. The package has the manual in /usr/share/doc/rscaler.";

/// Writes all pages into a directory.
pub(crate) fn write(directory: &Path) -> Done {
    std::fs::create_dir_all(directory)?;
    let mut all = super::tree().disable_help_subcommand(true).after_long_help(FILES_AND_STATUS);
    all.build();
    write_pages(&all, directory)
}

fn write_pages(command: &Command, directory: &Path) -> Done {
    // A manual page has the examples at its end.
    let closing = [command.get_before_help(), command.get_after_long_help().or(command.get_after_help())];
    let closing: Vec<String> = closing.into_iter().flatten().map(ToString::to_string).collect();
    let described = if closing.is_empty() {
        command.clone()
    } else {
        command.clone().after_long_help(closing.join("\n\n"))
    };
    let page = Man::new(described).source(concat!("rscaler ", env!("CARGO_PKG_VERSION")));
    // Always set a date: an empty one would be left out of the header, and the next field would take its place.
    let seconds = std::env::var("SOURCE_DATE_EPOCH").ok().and_then(|seconds| seconds.parse().ok());
    let date = seconds
        .and_then(|seconds| jiff::Timestamp::from_second(seconds).ok())
        .unwrap_or_else(jiff::Timestamp::now);
    page.date(date.strftime("%Y-%m-%d").to_string()).manual("rscaler manual").generate_to(directory)?;
    let mut shown = command.get_subcommands().filter(|command| !command.is_hide_set());
    shown.try_for_each(|command| write_pages(command, directory))
}
