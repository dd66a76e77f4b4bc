//! Lists the groups of the counter `linux`, and the help texts of their metrics.

use rscaler_linux::{DEFAULT_GROUPS, EXTRA_GROUPS};

use super::topics::{self, Topic};
use crate::manual::reference::{source, table};

const HELP_FILE: &str = "src/linux/help.txt";

pub(super) fn section() -> String {
    let file = source::text_of(HELP_FILE);
    let topics = topics::parse(&file);
    let mut section = "\n## Linux\n\n\
         The metrics of a [`linux` counter](../guides/linux.md) come in groups. The label `job` is the counter's name, and `up` is 1 if \
         the reading has succeeded. `NAME` stands for any end of a metric's name.\n"
        .to_string();
    section += &format!("\n### Default groups\n{}", tables_of(DEFAULT_GROUPS, &topics));
    section +=
        "\n### Optional groups\n\nThe counter reads these groups only if its field `collect` names them.\n";
    section += &tables_of(EXTRA_GROUPS, &topics);

    let is_group = |topic: &Topic| DEFAULT_GROUPS.contains(&topic.name) || EXTRA_GROUPS.contains(&topic.name);
    for topic in topics.iter().filter(|topic| !is_group(topic)) {
        section += &topic.beginning();
        section += &table(["Metric", "Meaning"], topic.lines.iter().map(|line| name_and_help(line)));
    }
    section
}

/// A table of these groups, and a table of their metrics.
fn tables_of(groups: &[&str], topics: &[Topic]) -> String {
    let mut group_rows = Vec::new();
    let mut metric_rows = Vec::new();
    for group in groups {
        let topic = topics.iter().find(|topic| topic.name == *group);
        let topic = topic.unwrap_or_else(|| panic!("{HELP_FILE} needs a line `## {group} | TEXT`"));
        group_rows.push([format!("`{group}`"), topic.text.to_string()]);
        for line in &topic.lines {
            let [name, help] = name_and_help(line);
            metric_rows.push([name, format!("`{group}`"), help]);
        }
    }
    table(["Group", "What it measures"], group_rows) + &table(["Metric", "Group", "Meaning"], metric_rows)
}

/// Formats a line of the file. Its name lacks the prefix `node_`, and a `*` stands for the rest of the name.
fn name_and_help(line: &str) -> [String; 2] {
    let (name, help) = line.split_once(' ').unwrap();
    let prefix = if name.starts_with("namedprocess_") { "" } else { "node_" };
    [format!("`{prefix}{}`", name.replace('*', "NAME")), help.replace('*', "`NAME`")]
}
