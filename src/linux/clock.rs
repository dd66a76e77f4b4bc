//! Parses the output of `clock.sh`, which says whether the host's clock is in sync.

use crate::output::{Output, number};
use crate::samples::Samples;

/// What adjtimex returns for a clock that is not in sync.
const TIME_ERROR: f64 = 5.0;
/// The bit of the status which says that the offset is in nanoseconds.
const STA_NANO: u32 = 0x2000;
/// The largest error that the kernel reports. At this value, systemd considers the clock not in sync.
const ERROR_MAX_SECONDS: f64 = 16.0;

pub(crate) fn parse(output: &Output<'_>, samples: &mut Samples<'_>) {
    let text = output.text("timex");
    let field = |key| first_word_of(text, key).and_then(number);
    if let Some(state) = field("value") {
        let is_nano = field("status").is_some_and(|status| status as u32 & STA_NANO != 0);
        samples.add("timex_sync_status", &[], f64::from(state != TIME_ERROR));
        samples.add(
            "timex_offset_seconds",
            &[],
            field("offset").map(|offset| offset / if is_nano { 1e9 } else { 1e6 }),
        );
        samples.add("timex_maxerror_seconds", &[], field("maxerror").map(|microseconds| microseconds / 1e6));
    } else if let Some(answer) = first_word_of(text, "synchronized") {
        samples.add("timex_sync_status", &[], f64::from(answer == "yes"));
        samples.add("timex_maxerror_seconds", &[], (answer != "yes").then_some(ERROR_MAX_SECONDS));
    } else if !text.is_empty() {
        let remedy = "install perl, BusyBox or python3, or add `drop: [node_timex_.*]` to the counter";
        samples.warn(format!("the clock is not watched: {remedy}"));
    }
}

/// The first word of the value, in the first line `NAME: VALUE` whose name ends with `key`.
fn first_word_of<'a>(text: &'a str, key: &str) -> Option<&'a str> {
    let mut pairs = text.lines().filter_map(|line| line.split_once(':'));
    let (_, value) = pairs.find(|(name, _)| name.ends_with(key))?;
    value.split_whitespace().next()
}
