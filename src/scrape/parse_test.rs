//! Tests of the parser.
#![allow(clippy::unwrap_used)]

use proptest::prelude::*;
use rscaler_labels::{Labels, NAME};

use crate::Format::{OpenMetrics, Text};
use crate::{Error, Format, parse};

fn lines(body: &str, format: Format) -> Vec<String> {
    let scraped = parse(body.as_bytes(), format, &|_| true, 100).unwrap();
    let show = |(labels, value, at): &(Labels, f64, Option<i64>)| {
        format!("{labels} {value}{}", at.map(|at| format!(" @{at}")).unwrap_or_default())
    };
    scraped.samples.iter().map(show).collect()
}

fn refusal(body: impl AsRef<[u8]>, format: Format) -> Error {
    parse(body.as_ref(), format, &|_| true, 100).unwrap_err()
}

#[test]
fn the_text_format_is_read_with_all_its_liberties() {
    let body = "#comment\n\n # UNIT a b\n# HELP\n# HELP a\na:b 1\n\tb { y = \"2\" x=\"1\" , e=\"\", }\t-1.5e3  17 \n\
        c{}NaN\nd +Inf\ne -infinity\n{\"é.f\",\"g h\"=\"\\\\ \\\" \\n \\é }\"} .5\n{x=\"1\n2\",\"i\"} 0";
    let expected = [
        "a:b 1",
        r#"b{x="1", y="2"} -1500 @17"#,
        "c NaN",
        "d inf",
        "e -inf",
        r#"{"é.f", "g h"="\\ \" \n \\é }"} 0.5"#,
        r#"i{x="1\n2"} 0"#,
    ];
    assert_eq!(lines(body, Text), expected);
    assert!(lines("", Text).is_empty());
    let latin_1 = b"# caf\xe9\n# HELP a caf\xe9\na{b=\"caf\xe9\"} 1\n";
    assert_eq!(parse(latin_1, Text, &|_| true, 1).unwrap().scraped, 1);
}

#[test]
fn openmetrics_has_timestamps_in_seconds_and_exemplars() {
    let body = "a_total 1 # {id=\"x\"} 2 3\nb{c=\" # {\"} 2 1.5 # {} 1\nc 3 -2\n# EOF";
    assert_eq!(lines(body, OpenMetrics), ["a_total 1", r#"b{c=" # {"} 2 @1500"#, "c 3 @-2000"]);
    assert!(lines("# EOF\n", OpenMetrics).is_empty());
}

#[test]
fn bounds_and_quantiles_get_one_spelling() {
    for (written, expected) in [
        ("1", "1.0"),
        ("-0", "0.0"),
        ("0.50", "0.5"),
        ("1e-4", "0.0001"),
        ("0.000025", "2.5e-05"),
        ("999999", "999999.0"),
        ("1048576", "1.048576e+06"),
        ("-1e100", "-1e+100"),
        ("inf", "+Inf"),
        ("nan", "NaN"),
        ("many", "many"),
    ] {
        let labels = format!("{{le=\"{written}\",quantile=\"{written}\"}} 1");
        let body = format!(
            "# TYPE a histogram\na_bucket{labels}\n# TYPE b summary\nb{labels}\n# TYPE c gauge\nc{labels}"
        );
        let samples = parse(body.as_bytes(), Text, &|_| true, 3).unwrap().samples;
        let found: Vec<_> =
            samples.iter().map(|(labels, ..)| (labels.get("le"), labels.get("quantile"))).collect();
        assert_eq!(found, [(expected, written), (written, expected), (written, written)]);
    }
}

#[test]
fn a_repeated_series_keeps_its_first_sample() {
    let body = "a{x=\"1\",y=\"2\"} 1\nb 2\na{y=\"2\",x=\"1\",z=\"\"} 3\n";
    assert_eq!(lines(body, Text), [r#"a{x="1", y="2"} 1"#, "b 2"]);
    assert_eq!(parse(body.as_bytes(), Text, &|_| true, 2).unwrap().scraped, 3);
}

#[test]
fn only_kept_series_have_metadata_and_count_against_limits() {
    let body = format!(
        "# TYPE a_seconds counter\n# UNIT a_seconds seconds\n# HELP a_seconds A \\\"b\\\"\\n\na_seconds_total 1\n\
        # TYPE b gauge\nb{{c=\"{}\"}} 1\n# HELP \"c.d\" \n{{\"c.d\"}} 1\n# EOF\n",
        "x".repeat(5000)
    );
    let scraped = parse(body.as_bytes(), OpenMetrics, &|name| name != "b", 2).unwrap();
    assert_eq!((scraped.samples.len(), scraped.scraped), (2, 3));
    let found: Vec<_> = scraped
        .metadata
        .iter()
        .map(|family| [&*family.metric, &family.kind, &family.unit, &family.help])
        .collect();
    assert_eq!(found, [["a_seconds", "counter", "seconds", "A \"b\"\n"], ["c.d", "unknown", "", ""]]);
}

#[test]
fn an_error_names_the_line_and_what_was_expected() {
    for (format, line, expected) in [
        (Text, "<html>", "expected the name of a metric, but found \"<html>\""),
        (Text, "a", "expected a number, but found the end of the line"),
        (Text, "a 1\r", r#"expected a number, but found "1\r""#),
        (Text, "a 1e999", "a number"),
        (Text, "a -NaN", "a number"),
        (Text, "a 0x1p2", "a number"),
        (Text, "a 1 1.5", "whole milliseconds"),
        (Text, "a 1 2 3", "the end of the line"),
        (Text, "a 1 # {} 1", "the end of the line"),
        (Text, "a{b=1} 1", "double quotes"),
        (Text, "a{b=\"1} 1", "double quotes"),
        (Text, "a{\"b\"} 1", "`=`"),
        (Text, "a{\"\"=\"1\"} 1", "the name of a label"),
        (Text, "{b=\"1\"} 1", "the name of a metric"),
        (Text, "a{b=\"1\",c=\"2\",b=\"1\"} 1", "the label \"b\" twice"),
        (Text, "a{__name__=\"b\"} 1", "twice"),
        (Text, "# TYPE a info", "summary or untyped"),
        (OpenMetrics, "", "the name of a metric"),
        (OpenMetrics, "# comment", "`# HELP`"),
        (OpenMetrics, "# TYPE a untyped", "stateset or unknown"),
        (OpenMetrics, "# UNIT a_bytes seconds", "the unit"),
        (OpenMetrics, "a  1", "a number"),
        (OpenMetrics, "a 1 NaN", "in seconds"),
        (OpenMetrics, "a{b=\"1\"c=\"2\"} 1", "`,` or `}`"),
        (OpenMetrics, "# EOF 1", "nothing after"),
    ] {
        let message = refusal(format!("up 1\n{line}\n"), format).to_string();
        assert!(message.starts_with("line 2: ") && message.contains(expected), "{line:?}: {message}");
    }
    assert!(refusal("a 1\n", OpenMetrics).to_string().contains("expected `# EOF`"));
}

#[test]
fn limits_are_exact() {
    let labels =
        |count| format!("a{{{}}} 1", (1..count).map(|n| format!("l{n}=\"1\"")).collect::<Vec<_>>().join(","));
    let bytes = |count: usize| format!("a{{b=\"{}\"}} 1", "x".repeat(count - "__name__ab".len()));
    let samples = |count| (0..count).map(|n| format!("a{n} 1")).collect::<Vec<_>>().join("\n");
    for (most, more) in [(labels(64), labels(65)), (bytes(4096), bytes(4097)), (samples(100), samples(101))] {
        assert!(!lines(&most, Text).is_empty());
        assert!(matches!(refusal(more, Text), Error::TooLarge(_)));
    }
}

proptest! {
    #[test]
    fn no_bytes_cause_a_panic_or_a_long_message(
        words in prop::collection::vec(prop_oneof![
            20 => prop::sample::select(vec![
                "a", "é", "{", "}", "\"", "\\", "=", ",", " ", "\t", "\n", "1", "#", "le=\"1\"", "a{b=\"", "\"} 1\n", "a 1",
                "# HELP a ", "# TYPE a histogram\n", "# UNIT ", "# EOF", " # {",
            ]).prop_map(|word| word.as_bytes().to_vec()),
            1 => prop::collection::vec(any::<u8>(), 0..80),
        ], 0..12),
    ) {
        for (start, format) in (0..=words.len()).flat_map(|start| [(start, Text), (start, OpenMetrics)]) {
            match parse(&words[start..].concat(), format, &|_| true, 5) {
                Ok(scraped) => prop_assert!(
                    scraped.samples.iter().all(|sample| sample.0.borrowed().is_well_formed())
                ),
                Err(error) => prop_assert!(error.to_string().len() < 400 && !error.to_string().contains(char::is_control)),
            }
        }
    }

    #[test]
    fn any_name_label_and_value_comes_back(
        name in "[a-zé.\"\\\\\n {},=#]{1,6}",
        text in "(?s).{1,20}",
        value in prop::num::f64::NORMAL,
    ) {
        let quoted = |text: &str| format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n"));
        let body = format!("{{{0},{0}={1}}} {value:e}\n# EOF\n", quoted(&name), quoted(&text));
        let expected = vec![(Labels::new([(NAME, name.as_str()), (name.as_str(), text.as_str())]), value, None)];
        for format in [Text, OpenMetrics] {
            prop_assert_eq!(&parse(body.as_bytes(), format, &|_| true, 1).unwrap().samples, &expected);
        }
    }
}
