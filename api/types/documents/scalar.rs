//! Durations, timestamps, and texts that may refer to a secret or a file.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use jiff::SpanRelativeTo;
use jiff::fmt::friendly::SpanParser;
use rscaler_model::{Name, Timestamp};
use serde::de::{self, MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use utoipa::openapi::schema::{ObjectBuilder, OneOfBuilder, Schema, Type};
use utoipa::openapi::{RefOr, SchemaFormat};
use utoipa::{PartialSchema, ToSchema};

use super::string_schema;

/// A duration with units: `"90s"`, `"5m"`, `"1h30m"`, `"250ms"`, `"90d"`. It may also be written as `"5 min"`, `"1m 30s"` or
/// `"1.5 hours"`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Hash)]
pub struct Span(pub Duration);

/// The text is not a valid duration.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error(
    "`{0}` is not a duration: write it with units, such as \"90s\", \"5m\", \"1h30m\" or \"7d\". Units are in lower case. Only \
     the last one may have a fraction, such as \"0.5h\", and not if it is days or weeks"
)]
pub struct InvalidSpan(String);

/// The units in which a duration is shown, with their lengths in ms.
const UNITS: [(&str, u64); 5] = [("d", 86_400_000), ("h", 3_600_000), ("m", 60_000), ("s", 1000), ("ms", 1)];

impl Span {
    /// Creates a duration of whole seconds.
    pub const fn secs(seconds: u64) -> Span {
        Span(Duration::from_secs(seconds))
    }
}

impl FromStr for Span {
    type Err = InvalidSpan;

    fn from_str(text: &str) -> Result<Span, InvalidSpan> {
        parse_duration(text).map(Span).ok_or_else(|| InvalidSpan(text.chars().take(40).collect()))
    }
}

/// Refuses months and years, which have no fixed length, negative durations, and fractions of a millisecond.
fn parse_duration(text: &str) -> Option<Duration> {
    // The parser would take the comma in `1,500s` for a decimal point.
    let text = text.trim().replace(',', " ");
    if text == "0" {
        return Some(Duration::ZERO);
    }
    let span = SpanParser::new().parse_span(text).ok()?;
    let duration = Duration::try_from(span.to_duration(SpanRelativeTo::days_are_24_hours()).ok()?).ok()?;
    duration.subsec_nanos().is_multiple_of(1_000_000).then_some(duration)
}

impl fmt::Display for Span {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut left_ms = u64::try_from(self.0.as_millis()).unwrap_or(u64::MAX);
        if left_ms == 0 {
            return f.write_str("0s");
        }
        // A duration that people write as `90s` is shown as `90s`, not as `1m30s`.
        if left_ms < 120_000 && left_ms != 60_000 && left_ms.is_multiple_of(1000) {
            return write!(f, "{}s", left_ms / 1000);
        }
        for (unit, unit_ms) in UNITS {
            if left_ms >= unit_ms {
                write!(f, "{}{unit}", left_ms / unit_ms)?;
                left_ms %= unit_ms;
            }
        }
        Ok(())
    }
}

impl From<Duration> for Span {
    fn from(duration: Duration) -> Span {
        Span(duration)
    }
}

impl From<Span> for Duration {
    fn from(span: Span) -> Duration {
        span.0
    }
}

impl Serialize for Span {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Span {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Span, D::Error> {
        struct SpanVisitor;
        impl Visitor<'_> for SpanVisitor {
            type Value = Span;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a duration with its unit, such as \"90s\", \"5m\" or \"1h30m\"")
            }
            fn visit_str<E: de::Error>(self, text: &str) -> Result<Span, E> {
                text.parse().map_err(E::custom)
            }
        }
        deserializer.deserialize_any(SpanVisitor)
    }
}

fn text_schema(description: &str, format: Option<&str>, example: &str) -> RefOr<Schema> {
    let mut object = ObjectBuilder::new()
        .schema_type(Type::String)
        .description(Some(description))
        .examples([serde_json::Value::from(example)]);
    if let Some(format) = format {
        object = object.format(Some(SchemaFormat::Custom(format.to_string())));
    }
    object.into()
}

impl PartialSchema for Span {
    fn schema() -> RefOr<Schema> {
        text_schema("A duration with its units: w, d, h, m, s, ms.", None, "1h30m")
    }
}

impl ToSchema for Span {}

/// A point in time in RFC 3339 format, such as `"2026-02-03T04:05:06Z"`. Any UTC offset is accepted; the API returns
/// UTC, with a precision of 1 ms.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Hash)]
pub struct Time(pub Timestamp);

impl Time {
    /// Converts the time for `jiff`, which formats it. A time that is out of the range of `jiff` becomes the nearest
    /// one that is not.
    pub fn to_jiff(self) -> jiff::Timestamp {
        let nearest = if self.0.0 < 0 { jiff::Timestamp::MIN } else { jiff::Timestamp::MAX };
        jiff::Timestamp::from_millisecond(self.0.0).unwrap_or(nearest)
    }
}

impl fmt::Display for Time {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.to_jiff(), f)
    }
}

impl FromStr for Time {
    type Err = String;

    fn from_str(text: &str) -> Result<Time, String> {
        let moment: jiff::Timestamp = text.trim().parse().map_err(|_| {
            let shown: String = text.chars().take(40).collect();
            format!("`{shown}` is not a time: write it as RFC 3339, such as \"2026-02-03T04:05:06Z\"")
        })?;
        Ok(Time(Timestamp(moment.as_millisecond())))
    }
}

impl From<Timestamp> for Time {
    fn from(at: Timestamp) -> Time {
        Time(at)
    }
}

impl Serialize for Time {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Time {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Time, D::Error> {
        struct TimeVisitor;
        impl Visitor<'_> for TimeVisitor {
            type Value = Time;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a time as RFC 3339, such as \"2026-02-03T04:05:06Z\"")
            }
            fn visit_str<E: de::Error>(self, text: &str) -> Result<Time, E> {
                text.parse().map_err(E::custom)
            }
        }
        deserializer.deserialize_any(TimeVisitor)
    }
}

impl PartialSchema for Time {
    fn schema() -> RefOr<Schema> {
        text_schema("A time in RFC 3339 format.", Some("date-time"), "2026-02-03T04:05:06Z")
    }
}

impl ToSchema for Time {}

/// A text, given directly (`"..."`) or as a reference to a secret (`{secret: NAME}`) or a file (`{file: NAME}`).
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Text {
    /// Text that is written directly in the document.
    Inline(String),
    /// The value of a secret.
    Secret(Name),
    /// The newest content of a stored file.
    File(Name),
}

impl From<Text> for rscaler_model::Value {
    fn from(text: Text) -> rscaler_model::Value {
        match text {
            Text::Inline(text) => rscaler_model::Value::Inline(text),
            Text::Secret(name) => rscaler_model::Value::Secret(name),
            Text::File(name) => rscaler_model::Value::File(name),
        }
    }
}

impl From<&rscaler_model::Value> for Text {
    fn from(value: &rscaler_model::Value) -> Text {
        match value {
            rscaler_model::Value::Inline(text) => Text::Inline(text.clone()),
            rscaler_model::Value::Secret(name) => Text::Secret(name.clone()),
            rscaler_model::Value::File(name) => Text::File(name.clone()),
        }
    }
}

impl From<&str> for Text {
    fn from(text: &str) -> Text {
        Text::Inline(text.to_string())
    }
}

impl Serialize for Text {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Text::Inline(text) => serializer.serialize_str(text),
            Text::Secret(name) => serializer.collect_map([("secret", name)]),
            Text::File(name) => serializer.collect_map([("file", name)]),
        }
    }
}

impl<'de> Deserialize<'de> for Text {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Text, D::Error> {
        struct TextVisitor;
        impl<'de> Visitor<'de> for TextVisitor {
            type Value = Text;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("text (in quotes), {secret: NAME} or {file: NAME}")
            }
            fn visit_str<E: de::Error>(self, text: &str) -> Result<Text, E> {
                Ok(Text::Inline(text.to_string()))
            }
            fn visit_string<E: de::Error>(self, text: String) -> Result<Text, E> {
                Ok(Text::Inline(text))
            }
            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Text, A::Error> {
                let Some(key) = map.next_key::<String>()? else {
                    return Err(de::Error::custom("{} is empty: write {secret: NAME} or {file: NAME}"));
                };
                let found = match key.as_str() {
                    "secret" => Text::Secret(map.next_value()?),
                    "file" => Text::File(map.next_value()?),
                    other => return Err(de::Error::unknown_field(other, &["secret", "file"])),
                };
                match map.next_key::<String>()? {
                    None => Ok(found),
                    Some(_) => Err(de::Error::custom("give one of `secret` and `file`, not more")),
                }
            }
        }
        deserializer.deserialize_any(TextVisitor)
    }
}

impl PartialSchema for Text {
    fn schema() -> RefOr<Schema> {
        OneOfBuilder::new()
            .item(ObjectBuilder::new().schema_type(Type::String).description(Some("The text itself.")))
            .item(object_with("secret", string_schema(), "The value of a secret."))
            .item(object_with("file", string_schema(), "The newest content of a file."))
            .description(Some("A text, or a reference to a secret or a file that contains it."))
            .into()
    }
}

impl ToSchema for Text {}

/// A password or key, given directly or as `{secret: NAME}`. Text that is given directly is encrypted and never
/// returned: responses contain `{set: true}` instead, and a request that contains `{set: true}` keeps the stored value.
#[derive(Clone, PartialEq, Eq)]
pub enum Credential {
    /// The text itself. Only in requests.
    Text(String),
    /// The value of a secret.
    Secret(Name),
    /// `{set: true}`: a value is stored. In a request: keep it.
    Set,
}

impl From<&str> for Credential {
    fn from(text: &str) -> Credential {
        Credential::Text(text.to_string())
    }
}

impl fmt::Debug for Credential {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Credential::Text(_) => f.write_str("***"),
            Credential::Secret(name) => write!(f, "Secret({name})"),
            Credential::Set => f.write_str("Set"),
        }
    }
}

impl From<&rscaler_model::Credential> for Credential {
    fn from(credential: &rscaler_model::Credential) -> Credential {
        match credential {
            rscaler_model::Credential::Secret(name) => Credential::Secret(name.clone()),
            rscaler_model::Credential::Sealed(_) => Credential::Set,
        }
    }
}

impl Serialize for Credential {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Credential::Text(text) => serializer.serialize_str(text),
            Credential::Secret(name) => serializer.collect_map([("secret", name)]),
            Credential::Set => serializer.collect_map([("set", true)]),
        }
    }
}

const CREDENTIAL_FROM_FILE: &str = "a password or key can't come from a file, because every viewer can read files: store it with \
     `rscaler secret set NAME < FILE`, write {secret: NAME} here, and delete the file";

impl<'de> Deserialize<'de> for Credential {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Credential, D::Error> {
        struct CredentialVisitor;
        impl<'de> Visitor<'de> for CredentialVisitor {
            type Value = Credential;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("text (in quotes), {secret: NAME}, or {set: true} to keep what is stored")
            }
            fn visit_str<E: de::Error>(self, text: &str) -> Result<Credential, E> {
                Ok(Credential::Text(text.to_string()))
            }
            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Credential, A::Error> {
                let mut found = None;
                let mut is_set = false;
                while let Some(key) = map.next_key::<String>()? {
                    match key.as_str() {
                        "secret" if found.is_none() => found = Some(Credential::Secret(map.next_value()?)),
                        "secret" => return Err(de::Error::custom("give `secret` only once")),
                        "file" => return Err(de::Error::custom(CREDENTIAL_FROM_FILE)),
                        "set" if map.next_value()? => is_set = true,
                        "set" => {
                            return Err(de::Error::custom(
                                "`set` is true or absent; `null` removes the field",
                            ));
                        }
                        other => return Err(de::Error::unknown_field(other, &["secret", "set"])),
                    }
                }
                // If a merge patch sets `{secret: NAME}`, the object still has the field `set: true` that was there
                // before. The patch wins.
                found
                    .or(is_set.then_some(Credential::Set))
                    .ok_or_else(|| de::Error::custom("{} is empty: write {secret: NAME} or {set: true}"))
            }
        }
        deserializer.deserialize_any(CredentialVisitor)
    }
}

impl PartialSchema for Credential {
    fn schema() -> RefOr<Schema> {
        let set = ObjectBuilder::new().schema_type(Type::Boolean).enum_values(Some([true]));
        let typed = string_schema()
            .write_only(true)
            .description(Some("The text itself. It is stored encrypted and never returned."));
        OneOfBuilder::new()
            .item(typed)
            .item(object_with("secret", string_schema(), "The value of a secret."))
            .item(object_with("set", set, "A value is stored, but not returned. In a request: keep it."))
            .description(Some("A password or a key."))
            .into()
    }
}

/// Returns the schema of an object with one required field.
fn object_with(field: &str, of: ObjectBuilder, description: &str) -> ObjectBuilder {
    ObjectBuilder::new().property(field, of).required(field).description(Some(description))
}

impl ToSchema for Credential {}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn spans_are_read_as_people_write_them() {
        for (text, ms) in [
            ("90s", 90_000),
            ("5m", 300_000),
            ("1h30m", 5_400_000),
            ("250ms", 250),
            ("90d", 90 * 86_400_000),
            ("2w", 14 * 86_400_000),
            ("0s", 0),
            ("0", 0),
            (" 1m500ms ", 60_500),
            ("5 m", 300_000),
            ("5min", 300_000),
            ("5 min", 300_000),
            ("5 minutes", 300_000),
            ("1m 30s", 90_000),
            ("1 hour, 2 mins, 3 sec", 3_723_000),
            ("1.5h", 5_400_000),
            ("1.5 hours", 5_400_000),
            ("0.25s", 250),
            ("2 weeks", 14 * 86_400_000),
        ] {
            assert_eq!(text.parse::<Span>().unwrap().0.as_millis(), ms, "{text}");
        }
        let wrong =
            ["", "5", "m", "-5m", "30m1h", "1m1m", "99999999999999999999s", "5µs", "0.5ms", "1.2.3s", ".s"];
        let ambiguous = ["5M", "1 month", "1y", "1h30", "1:30", "1,500s", "1 500s", "1h and"];
        for bad in wrong.into_iter().chain(ambiguous) {
            assert!(bad.parse::<Span>().is_err(), "{bad}");
        }
        assert!("5w5w".parse::<Span>().is_err());
        for (bad, rule) in
            [("1H", "lower case"), ("1.5d", "days"), (".5s", "0.5h"), ("1.5h30m", "the last one")]
        {
            assert!(bad.parse::<Span>().unwrap_err().to_string().contains(rule), "{bad}");
        }
    }

    #[test]
    fn spans_are_shown_shortly() {
        for text in ["90s", "5m", "1h30m", "250ms", "90d", "0s", "1m", "1m500ms"] {
            assert_eq!(text.parse::<Span>().unwrap().to_string(), text);
        }
        assert_eq!(Span::secs(3600).to_string(), "1h");
    }

    #[test]
    fn a_number_is_no_duration_and_the_error_says_what_is() {
        let error = serde_json::from_str::<Span>("5").unwrap_err().to_string();
        assert!(error.contains("a duration with its unit"), "{error}");
    }

    #[test]
    fn times_are_read_with_any_offset_and_shown_in_utc() {
        let time: Time = "2026-02-03T05:05:06.25+01:00".parse().unwrap();
        assert_eq!(time.to_string(), "2026-02-03T04:05:06.25Z");
        assert!("yesterday".parse::<Time>().unwrap_err().contains("RFC 3339"));
        assert!(Time(Timestamp(i64::MAX)).to_string().starts_with("9999"));
    }

    #[test]
    fn text_says_what_it_may_be() {
        let read = |json: &str| serde_json::from_str::<Text>(json);
        assert_eq!(read("\"x\"").unwrap(), Text::from("x"));
        assert_eq!(read("{\"secret\":\"a\"}").unwrap(), Text::Secret(Name::new("a").unwrap()));
        assert_eq!(serde_json::to_string(&Text::File(Name::new("f").unwrap())).unwrap(), "{\"file\":\"f\"}");
        for (json, says) in [
            ("5", "text (in quotes)"),
            ("{}", "is empty"),
            ("{\"sekret\":\"a\"}", "unknown field `sekret`"),
            ("{\"secret\":\"a\",\"file\":\"b\"}", "not more"),
            ("{\"secret\":\"A B\"}", "is not a name"),
        ] {
            let error = read(json).unwrap_err().to_string();
            assert!(error.contains(says), "{json}: {error}");
        }
    }

    #[test]
    fn a_credential_is_written_once_and_not_shown() {
        let read = |json: &str| serde_json::from_str::<Credential>(json);
        assert_eq!(format!("{:?}", read("\"hush\"").unwrap()), "***");
        let name = |text: &str| Name::new(text).unwrap();
        for (json, credential) in
            [("{\"secret\":\"a\"}", Credential::Secret(name("a"))), ("{\"set\":true}", Credential::Set)]
        {
            assert_eq!(read(json).unwrap(), credential);
            assert_eq!(serde_json::to_string(&credential).unwrap(), json);
        }
        assert_eq!(read("{\"set\":true,\"secret\":\"a\"}").unwrap(), Credential::Secret(name("a")));
        for (json, says) in [
            ("5", "to keep what is stored"),
            ("{}", "is empty"),
            ("{\"set\":false}", "`set` is true or absent"),
            ("{\"secret\":\"a\",\"secret\":\"b\"}", "once"),
            ("{\"file\":\"a\"}", "write {secret: NAME} here"),
            ("{\"set\":true,\"file\":\"a\"}", "write {secret: NAME} here"),
        ] {
            let error = read(json).unwrap_err().to_string();
            assert!(error.contains(says), "{json}: {error}");
        }
    }

    proptest! {
        #[test]
        fn spans_read_back_as_they_are_shown(ms in 0u64..(400 * 86_400_000)) {
            let span = Span(Duration::from_millis(ms));
            prop_assert_eq!(span.to_string().parse::<Span>().unwrap(), span);
        }

        #[test]
        fn any_text_is_read_or_refused(text in ".*") {
            let _ = text.parse::<Span>();
            let _ = text.parse::<Time>();
        }
    }
}
