//! Numbers, as Prometheus reads and writes them.

/// A decimal number, `NaN` or an infinity. Unlike Rust, Prometheus refuses a signed `NaN` and a number that overflows.
pub fn float(text: &str) -> Option<f64> {
    let number: f64 = text.parse().ok()?;
    if number.is_nan() {
        text.eq_ignore_ascii_case("nan").then_some(f64::NAN)
    } else {
        (number.is_finite() || text.ends_with(char::is_alphabetic)).then_some(number)
    }
}

/// Formats a bucket's bound or a quantile in its canonical form, so that a series has the same labels in each format.
pub(crate) fn canonical(number: f64) -> String {
    match number {
        0.0 => "0.0".to_string(),
        f64::INFINITY => "+Inf".to_string(),
        f64::NEG_INFINITY => "-Inf".to_string(),
        _ if number.is_nan() || (1e-4..1e6).contains(&number.abs()) => format!("{number:?}"),
        _ => {
            let text = format!("{number:e}");
            let (digits, exponent) = text.split_once('e').unwrap_or_default();
            format!("{digits}e{:+03}", exponent.parse::<i32>().unwrap_or_default())
        }
    }
}
