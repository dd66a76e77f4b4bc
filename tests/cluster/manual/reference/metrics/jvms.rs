//! Lists the built-in metrics of the counter `jvm`, with their help texts.

use regex::Regex;
use rscaler_mbeans::builtin::metadata;

use super::topics;
use crate::manual::reference::{source, table};

/// The list of the metrics that come from attributes of MBeans.
const LIST_FILE: &str = "api/formats/mbeans/builtin.txt";
/// The code that reads this list. It names the metrics that come from elsewhere.
const CODE_FILE: &str = "api/formats/mbeans/builtin.rs";

pub(super) fn section() -> String {
    let mut section = "\n## JVMs\n\n\
         A [`jvm` counter](../guides/jvms.md) stores `up` for each JVM, with an `instance` such as `web01/tomcat`. The JVM's other series \
         also have a label such as `jvm=\"tomcat\"`.\n"
        .to_string();
    let list = source::text_of(LIST_FILE);
    for topic in topics::parse(&list) {
        // A line that begins with `@` names MBeans. In the other lines, the second word is the metric, sometimes with a label.
        let lines = topic.lines.iter().filter(|line| !line.starts_with('@'));
        let names = lines.map(|line| line.split([' ', '{']).nth(1).unwrap());
        section += &topic.beginning();
        section += &table_of(names);
    }

    let code = source::text_of(CODE_FILE);
    let string_literal = Regex::new(r#""(jvm_\w+)""#).unwrap();
    let names = string_literal.captures_iter(&code).map(|literal| literal.get(1).unwrap().as_str());
    section += "\n### Thread states and the runtime\n";
    section + &table_of(names.filter(|name| metadata(name).is_some()))
}

/// A table with one row for each metric, even if several attributes yield it.
fn table_of<'a>(names: impl Iterator<Item = &'a str>) -> String {
    let mut rows = Vec::new();
    for name in names {
        let row = [format!("`{name}`"), metadata(name).unwrap().help];
        if !rows.contains(&row) {
            rows.push(row);
        }
    }
    table(["Metric", "Meaning"], rows)
}
