//! The forms of requests and answers.

use std::collections::BTreeMap;

use hyper::StatusCode;
use hyper::body::Bytes;

pub(super) type Parameters = BTreeMap<String, String>;
pub(super) type Answer = (StatusCode, Bytes);

/// The `Version` in requests to EC2.
pub(super) const EC2: &str = "2016-11-15";

/// The values of the parameters whose names begin and end like this.
pub(super) fn listed(asked: &Parameters, begin: &str, end: &str) -> Vec<String> {
    let chosen = asked.iter().filter(|(name, _)| name.starts_with(begin) && name.ends_with(end));
    chosen.map(|(_, value)| value.clone()).collect()
}

/// AWS says that calls fail if their zone does, but not with which code.
pub(super) fn zone_failure() -> Answer {
    refusal(503, "Unavailable", "The server is overloaded and can't handle the request.")
}

/// Load balancers have their own form of errors.
pub(super) fn balancer_refusal(status: u16, code: &str, text: &str) -> Answer {
    let error = format!("<Error><Code>{code}</Code><Message>{text}</Message></Error>");
    (StatusCode::from_u16(status).unwrap(), format!("<ErrorResponse>{error}</ErrorResponse>").into())
}

pub(super) fn parameters(form: &[u8]) -> Parameters {
    let url = format!("http://moto/?{}", String::from_utf8_lossy(form));
    reqwest::Url::parse(&url).unwrap().query_pairs().into_owned().collect()
}

pub(super) fn refusal(status: u16, code: &str, text: &str) -> Answer {
    let error = format!("<Error><Code>{code}</Code><Message>{text}</Message></Error>");
    let xml = format!("<Response><Errors>{error}</Errors><RequestID>proxy</RequestID></Response>");
    (StatusCode::from_u16(status).unwrap(), xml.into())
}

/// Removes the outermost `<item>` elements that contain one of these ids: the reservations of these instances.
pub(super) fn without(xml: &str, ids: &[String]) -> String {
    let opened = xml.match_indices("<item>").map(|(at, _)| (at, true));
    let closed = xml.match_indices("</item>").map(|(at, tag)| (at + tag.len(), false));
    let mut tags: Vec<(usize, bool)> = opened.chain(closed).collect();
    tags.sort_unstable();
    let mut kept = String::new();
    let mut from = 0;
    let mut depth = 0;
    for (at, opens) in tags {
        if !opens {
            depth -= 1;
        }
        if depth == 0 {
            let part = &xml[from..at];
            if opens || !ids.iter().any(|id| part.contains(id)) {
                kept += part;
            }
            from = at;
        }
        if opens {
            depth += 1;
        }
    }
    kept + &xml[from..]
}
