//! Finds the CPU, memory and disk usage of a host that has stopped reporting, as of its last reading.

use rscaler_client::Client;
use rscaler_model::{Timestamp, measures};
use rscaler_types::{PromqlResult, Time};
use serde_json::{Value, json};

use super::top::USAGES;
use crate::failure::Failure;

/// Returns an object with the time of the last reading in `at`, and a value for each of the [`USAGES`]. Returns `None` if the host was not
/// read within 30 days.
pub(super) async fn last_reading(client: &Client, host: &str) -> Result<Option<Value>, Failure> {
    find(host, async |expression, at_ms| evaluate_on_peer(client, &expression, at_ms).await).await
}

async fn evaluate_on_peer(
    client: &Client,
    expression: &str,
    at_ms: Option<i64>,
) -> Result<Option<f64>, Failure> {
    let PromqlResult::Vector(samples) = client.promql(expression, at_ms).await?.data else {
        return Ok(None);
    };
    Ok(samples.first().and_then(|sample| sample.value.1.parse().ok()))
}

/// Finds the last reading by calling `evaluate`, which returns the value of an expression at a time in ms, or now.
async fn find(
    host: &str,
    evaluate: impl AsyncFn(String, Option<i64>) -> Result<Option<f64>, Failure>,
) -> Result<Option<Value>, Failure> {
    let matcher = format!(r#"node="{host}""#);
    let memory = format!("node_memory_MemTotal_bytes{{{matcher}}}");
    let within_day = format!("max(max_over_time(timestamp({memory})[1d:10s]))");
    let mut seconds = evaluate(within_day.clone(), None).await?;
    if seconds.is_none() {
        // Find the hour of the last reading first, because searching 30 days in steps of 10 s would take too many steps.
        let last_hour = format!("max(max_over_time(timestamp(count_over_time({memory}[1h]))[30d:1h]))");
        let Some(hour) = evaluate(last_hour, None).await? else { return Ok(None) };
        seconds = evaluate(within_day, Some(in_ms(hour))).await?;
    }
    let Some(at_ms) = seconds.map(in_ms) else { return Ok(None) };
    let mut reading = json!({"at": Time(Timestamp(at_ms))});
    for usage in USAGES {
        reading[usage] = json!(evaluate(measures::latest_of(usage, "15m", &matcher), Some(at_ms)).await?);
    }
    Ok(Some(reading))
}

fn in_ms(seconds: f64) -> i64 {
    (seconds * 1000.0).round() as i64
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[tokio::test]
    async fn a_reading_older_than_a_day_is_found_by_its_hour_and_evaluated_at_its_time() {
        let evaluate = async |expression: String, at_ms: Option<i64>| {
            assert!(expression.contains(r#"node="web01""#), "{expression}");
            Ok(match at_ms {
                None if expression.contains("30d") => Some(7200.0),
                Some(7_200_000) => Some(7000.5),
                Some(7_000_500) if expression.contains("MemAvailable") => Some(40.0),
                _ => None,
            })
        };
        let at = Time(Timestamp(7_000_500));
        let expected = json!({"at": at, "cpu": null, "memory": 40.0, "disk": null});
        assert_eq!(find("web01", evaluate).await.unwrap(), Some(expected));
        assert_eq!(find("web01", async |_, _| Ok(None)).await.unwrap(), None);
    }
}
