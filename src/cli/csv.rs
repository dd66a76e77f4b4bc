//! Prints CSV in such a way that a spreadsheet does not interpret text cells as formulas or values.

use rscaler_types::PromqlSeries;
use serde_json::Value;

use crate::failure::{Done, Failure};
use crate::filter::Header;
use crate::monitoring::promql::{label_names, ms};
use crate::output::{self, Format};

const MONTHS: &str = "january february march april may june july august september october november december";

pub(crate) fn check_format(format: Format) -> Done {
    match format {
        Format::Table => Ok(()),
        _ => Err(Failure::Usage("give --csv or --output, not both".to_string())),
    }
}

/// Prints a row for each value, with its time and a column for each label.
pub(crate) fn print(series: &[PromqlSeries]) -> Done {
    print_written(write(series))
}

/// Prints rows of numbers, texts and nulls.
pub(crate) fn print_table(titles: Vec<String>, rows: Vec<Vec<Value>>, header: Header) -> Done {
    print_written(write_table(&titles, &rows, header))
}

fn print_written(written: csv::Result<Vec<u8>>) -> Done {
    let bytes = written.map_err(|error| Failure::Failed(error.to_string()))?;
    match String::from_utf8_lossy(&bytes).trim_end() {
        "" => Ok(()),
        text => output::print_line(text),
    }
}

fn write_table(titles: &[String], rows: &[Vec<Value>], header: Header) -> csv::Result<Vec<u8>> {
    let mut out = csv::Writer::from_writer(Vec::new());
    if header == Header::Shown {
        out.write_record(titles)?;
    }
    for row in rows {
        out.write_record(row.iter().map(|cell| match cell {
            Value::Null => String::new(),
            Value::String(text) if looks_like_value(text) => format!("'{text}"),
            Value::String(text) => as_text(text),
            other => other.to_string(),
        }))?;
    }
    out.into_inner().map_err(|error| error.into_error().into())
}

/// Whether a spreadsheet may turn a text into a number, a date or a truth value, as it does with `6.10`, `1e5`, `dec01` and `true`.
fn looks_like_value(text: &str) -> bool {
    let letters =
        String::from_iter(text.chars().filter(|character| character.is_alphabetic())).to_lowercase();
    if !text.contains(|character: char| character.is_ascii_digit()) {
        return ["true", "false"].contains(&text.trim().to_lowercase().as_str());
    }
    let is_month = letters.len() >= 3 && MONTHS.split(' ').any(|month| month.starts_with(&letters));
    let is_plain =
        text.chars().all(|character| character.is_ascii_alphanumeric() || " .,:/+-%$()".contains(character));
    let is_path = text.starts_with('/');
    is_plain && !is_path && (is_month || ["", "e", "am", "pm"].contains(&letters.as_str()))
}

fn write(all: &[PromqlSeries]) -> csv::Result<Vec<u8>> {
    let names = label_names(all);
    let mut out = csv::Writer::from_writer(Vec::new());
    let header: Vec<String> = names.iter().map(|name| as_text(name)).collect();
    out.write_record(row("time", &header, "value"))?;
    for series in all {
        let labels: Vec<String> = names.iter().map(|name| label_cell(series, name)).collect();
        for (at, value) in &series.values {
            let at = jiff::Timestamp::from_millisecond(ms(*at)).map(|at| at.to_string()).unwrap_or_default();
            let value = if value.parse::<f64>().is_ok() { value.clone() } else { as_text(value) };
            out.write_record(row(&at, &labels, &value))?;
        }
    }
    out.into_inner().map_err(|error| error.into_error().into())
}

fn label_cell(series: &PromqlSeries, name: &str) -> String {
    series.metric.get(name).map(|value| as_text(value)).unwrap_or_default()
}

fn row<'a>(time: &'a str, labels: &'a [String], value: &'a str) -> impl Iterator<Item = &'a str> {
    [time].into_iter().chain(labels.iter().map(String::as_str)).chain([value])
}

/// Inserts `'` wherever a spreadsheet would begin a formula. Depending on its locale, a spreadsheet splits cells at `;` or at tabs, and
/// then ignores our quotes.
fn as_text(text: &str) -> String {
    text.split_inclusive([';', '\t', '\r', '\n']).map(escape_formula).collect()
}

fn escape_formula(part: &str) -> String {
    let begin = part.trim_start_matches(|c: char| c.is_whitespace() || c == '"');
    let is_formula = begin.starts_with(['=', '+', '-', '@', '＝', '＋', '－', '＠']);
    format!("{}{part}", if is_formula { "'" } else { "" })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;

    #[test]
    fn names_and_versions_in_a_table_stay_text() {
        let line = |cell: Value| {
            String::from_utf8(write_table(&[], &[vec![cell]], Header::Hidden).unwrap()).unwrap()
        };
        for text in ["6.10", "5.10.0-28", "007", "1e5", "dec01", "1-mar", "12:30", "TRUE", "=1+1", "-1"] {
            assert_eq!(line(json!(text)), format!("'{text}\n"));
        }
        for text in ["web01", "6.1.0-18-amd64", "/1", "may", "2026-12-01T00:00:00Z"] {
            assert_eq!(line(json!(text)), format!("{text}\n"));
        }
        assert_eq!(line(json!(-6.5)), "-6.5\n");
    }

    #[test]
    fn labels_stay_text_and_values_stay_numbers() {
        let series: Vec<PromqlSeries> = serde_json::from_value(json!([
            {"metric": {"disk": "=1+1", "node": "a"}, "values": [[1.5, "-3"], [2, "NaN"]]},
            {"metric": {"disk": "a,b; @c"}, "values": [[2, "+Inf"]]},
        ]))
        .unwrap();
        assert_eq!(
            String::from_utf8(write(&series).unwrap()).unwrap(),
            "time,disk,node,value\n1970-01-01T00:00:01.5Z,'=1+1,a,-3\n1970-01-01T00:00:02Z,'=1+1,a,NaN\n\
             1970-01-01T00:00:02Z,\"a,b;' @c\",,+Inf\n"
        );
    }
}
