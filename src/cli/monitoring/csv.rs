//! Prints series as CSV: a row for each value, with its time and a column for each label.

use rscaler_types::PromqlSeries;

use super::promql::{label_names, ms};
use crate::failure::{Done, Failure};
use crate::output;

pub(super) fn print(series: &[PromqlSeries]) -> Done {
    let bytes = write(series).map_err(|error| Failure::Failed(error.to_string()))?;
    output::say(String::from_utf8_lossy(&bytes).trim_end())
}

fn write(all: &[PromqlSeries]) -> csv::Result<Vec<u8>> {
    let names = label_names(all);
    let mut out = csv::Writer::from_writer(Vec::new());
    let header: Vec<String> = names.iter().map(|name| as_text(name)).collect();
    out.write_record(row("time", &header, "value"))?;
    for series in all {
        let label = |name: &&str| series.metric.get(*name).map(|value| as_text(value)).unwrap_or_default();
        let labels: Vec<String> = names.iter().map(label).collect();
        for (at, value) in &series.values {
            let at = jiff::Timestamp::from_millisecond(ms(*at)).map(|at| at.to_string()).unwrap_or_default();
            let value = if value.parse::<f64>().is_ok() { value.clone() } else { as_text(value) };
            out.write_record(row(&at, &labels, &value))?;
        }
    }
    out.into_inner().map_err(|error| error.into_error().into())
}

fn row<'a>(time: &'a str, labels: &'a [String], value: &'a str) -> impl Iterator<Item = &'a str> {
    [time].into_iter().chain(labels.iter().map(String::as_str)).chain([value])
}

/// Puts `'` wherever a spreadsheet would begin a formula. Depending on its language it splits at `;` or at tabs, and then
/// ignores our quotes.
fn as_text(text: &str) -> String {
    let tame = |part: &str| {
        let begin = part.trim_start_matches(|c: char| c.is_whitespace() || c == '"');
        let is_formula = begin.starts_with(['=', '+', '-', '@', '＝', '＋', '－', '＠']);
        format!("{}{part}", if is_formula { "'" } else { "" })
    };
    text.split_inclusive([';', '\t', '\r', '\n']).map(tame).collect()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;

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
