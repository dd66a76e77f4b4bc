//! Prints JSON, or the parts of it that `--jq`, `--json FIELDS`, `-o jsonpath` and `-o custom-columns` ask for.

pub(crate) mod jsonpath;

use std::io::{IsTerminal, Write};
use std::process::{Command, Stdio};
use std::sync::OnceLock;

use anyhow::Context;
use clap::Args;
use serde_json::Value;

use self::jsonpath::{Path, Template};
use crate::failure::{Done, Failure};
use crate::output::{self, Format, cell};

/// The output filter of this process. Commands just print JSON, and don't need to know about the filter.
static INSTALLED: OnceLock<Filter> = OnceLock::new();

// `grammar` rewrites the spellings of gh and kubectl into the hidden options.
#[derive(Args, Clone, Debug, Default, PartialEq)]
pub struct Filter {
    /// Filter the JSON output with the program jq, such as '.[].name'
    #[arg(short = 'q', long, global = true, value_name = "FILTER", help_heading = "Output")]
    jq: Option<String>,
    #[arg(long, global = true, hide = true, value_delimiter = ',')]
    json_fields: Vec<String>,
    #[arg(long, global = true, hide = true, conflicts_with = "jq", value_parser = Template::parse)]
    jsonpath: Option<Template>,
    #[arg(long, global = true, hide = true, conflicts_with_all = ["jq", "jsonpath"])]
    #[arg(value_delimiter = ',', value_parser = column)]
    custom_columns: Vec<(String, Path)>,
}

/// Whether custom columns have their titles.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Header {
    Shown,
    Hidden,
}

fn column(text: &str) -> anyhow::Result<(String, Path)> {
    let (title, path) =
        text.split_once(':').context("write TITLE:PATH for each column, such as NAME:.name")?;
    Ok((title.to_string(), Path::parse(path)?))
}

impl Filter {
    /// Applies the filter to all later output, and returns the format that commands must print.
    pub fn install(self, format: Format) -> Result<Format, Failure> {
        if self == Filter::default() {
            return Ok(format);
        }
        if matches!(format, Format::Yaml | Format::Name) {
            return Err(Failure::Usage(
                "a filter works on JSON: leave out `-o yaml` or `-o name`".to_string(),
            ));
        }
        // A wrong filter must be found before the command changes anything.
        self.jq.as_deref().map(|filter| jq(filter, "")).transpose()?;
        INSTALLED.get_or_init(|| self);
        Ok(Format::Json)
    }

    fn text(&self, data: &Value, header: Header) -> Result<String, Failure> {
        let chosen =
            (!self.json_fields.is_empty()).then(|| with_only(&self.json_fields, data)).transpose()?;
        let data = chosen.as_ref().unwrap_or(data);
        if let Some(filter) = &self.jq {
            return jq(filter, &data.to_string());
        }
        Ok(match &self.jsonpath {
            Some(template) => template.fill(data),
            None if self.custom_columns.is_empty() => format!("{data:#}"),
            None => table(&self.custom_columns, data, header),
        })
    }
}

pub(crate) fn is_installed() -> bool {
    INSTALLED.get().is_some_and(|filter| *filter != Filter::default())
}

pub(crate) fn print(data: &Value, header: Header) -> Done {
    match INSTALLED.get_or_init(Filter::default).text(data, header)?.as_str() {
        "" => Ok(()),
        text => output::print_line(text.strip_suffix('\n').unwrap_or(text)),
    }
}

/// The items of a list, or the one object.
fn items(data: &Value) -> &[Value] {
    data.as_array().map_or(std::slice::from_ref(data), Vec::as_slice)
}

/// Keeps only these fields of an object, or of each item of a list.
fn with_only(fields: &[String], data: &Value) -> Result<Value, Failure> {
    // An empty field may be left out of all items, so an unknown field among known fields is only a warning.
    let unknown = fields.iter().filter(|field| items(data).iter().all(|item| item.get(field).is_none()));
    let unknown: Vec<&str> = unknown.map(String::as_str).collect();
    if let Some(first) = items(data).first()
        && !unknown.is_empty()
    {
        let known: Vec<&String> = first.as_object().into_iter().flat_map(|object| object.keys()).collect();
        let message =
            format!("--json: no item has `{}`; the fields are {}", unknown.join("`, `"), cell(&known));
        if unknown.len() == fields.len() {
            return Err(Failure::Usage(message));
        }
        eprintln!("warning: {message}");
    }
    Ok(match data.as_array() {
        Some(items) => items.iter().map(|item| select_fields(fields, item)).collect(),
        None => select_fields(fields, data),
    })
}

fn select_fields(fields: &[String], item: &Value) -> Value {
    fields.iter().map(|field| (field.clone(), item[field].clone())).collect()
}

fn table(columns: &[(String, Path)], data: &Value, header: Header) -> String {
    let titles = columns.iter().map(|(title, _)| title.clone()).collect();
    let text = output::grid(titles, items(data).iter().map(|item| table_row(columns, item)), None);
    text.lines().skip(usize::from(header == Header::Hidden)).collect::<Vec<_>>().join("\n")
}

fn table_row(columns: &[(String, Path)], item: &Value) -> Vec<String> {
    columns.iter().map(|(_, path)| cell_at(path, item).replace('\n', " ")).collect()
}

fn cell_at(path: &Path, item: &Value) -> String {
    match path.find(item).as_slice() {
        [] => cell(&Value::Null),
        [one] => cell(one),
        several => cell(several),
    }
}

/// As in gh, a text is printed without quotes, and in a pipe each result is one line.
fn jq(filter: &str, input: &str) -> Result<String, Failure> {
    let options = if std::io::stdout().is_terminal() { "-r" } else { "-rc" };
    let mut jq = Command::new("jq");
    // The space keeps jq from reading a filter such as `-1` as an option.
    jq.args([options, &format!(" {filter}")]).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut jq = jq.spawn().map_err(|error| {
        Failure::Failed(format!("--jq needs the program jq: {error}. Install it, or use `-o jsonpath=...`"))
    })?;
    // jq reads the whole value before it prints, so this write can't deadlock. If jq has ended early, its exit status reports the error.
    let _ = jq.stdin.take().map(|mut stdin| stdin.write_all(input.as_bytes()));
    let output = jq.wait_with_output()?;
    if !output.status.success() {
        return Err(Failure::Usage(format!("--jq: jq has failed on `{filter}`")));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;

    #[test]
    fn fields_and_columns_are_chosen() {
        let hosts = json!([{"name": "web01", "port": 22, "jvms": ["a", "b"]}, {"name": "db"}]);
        let fields =
            |names: &[&str]| with_only(&names.iter().map(ToString::to_string).collect::<Vec<_>>(), &hosts);
        assert_eq!(fields(&["port"]).unwrap(), json!([{"port": 22}, {"port": null}]));
        assert!(
            fields(&["nmae"]).unwrap_err().message().unwrap().contains("the fields are jvms, name, port")
        );
        let columns = ["N:.metadata.name", "J:.jvms[*]"].map(|text| column(text).unwrap());
        assert_eq!(table(&columns, &hosts, Header::Shown), " N      J\n web01  a, b\n db     -");
        assert_eq!(table(&columns, &hosts[1], Header::Hidden), " db  -");
    }
}
