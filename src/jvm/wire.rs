//! Encodes requests to Java and decodes the answers. `java/rscaler` has the other side. Numbers are big-endian, and texts begin
//! with their length.

use std::time::Duration;

use rscaler_mbeans::{Answer, Mbean, Request, Value, ValueKind};
use serde::{Deserialize, Serialize};

use super::error::{Fault, FaultKind};
use super::worker;
use rscaler_ssh::Secret;

const READ: u8 = 1;
const BROWSE: u8 = 2;
const INVOKE: u8 = 3;
const SCRAPE: u8 = 4;

/// How Java reaches a JVM.
pub(super) struct Spec<'a> {
    pub(super) host: &'a str,
    pub(super) port: u16,
    /// The agent's name in the RMI registry.
    pub(super) name: &'a str,
    pub(super) credentials: Option<(&'a str, &'a Secret)>,
    pub(super) tls: bool,
    pub(super) trust_store: &'a [u8],
    /// The name for which the certificate must be valid.
    pub(super) server_name: &'a str,
    /// The port that forwards connections, and the token to send there.
    pub(super) tunnel: Option<(u16, [u8; 16])>,
    pub(super) connect_ms: u32,
}

/// An attribute, or a part of it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Wanted {
    pub(super) attribute: String,
    /// The key of the wanted part. It is empty for the whole attribute.
    pub(super) key: String,
}

/// What to read from one MBean, or from all that match a pattern.
pub(super) type Group = (String, Vec<Wanted>);

/// The values of one MBean, in the order of the request. The instance is empty if the name was not a pattern.
pub(super) type Instance = (String, Vec<Result<f64, Fault>>);

/// The answer for a group: how many MBeans match, and the values of each.
pub(super) type GroupAnswer = Result<(u32, Vec<Instance>), Fault>;

/// An operation to invoke.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Invocation {
    /// An object name, such as `java.lang:type=Memory`.
    pub mbean: String,
    /// The name of the operation without its arguments, such as `gc`.
    pub operation: String,
    /// The arguments as text.
    pub args: Vec<String>,
    /// The types of the arguments. If empty, they are looked up.
    pub signature: Vec<String>,
}

/// Which MBeans to list.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct MbeanList {
    /// An object name or a pattern.
    pub pattern: String,
    /// The maximum number of MBeans.
    pub limit: u32,
    /// Only names that sort after this one are listed. If it is empty, the list starts at the beginning.
    pub after: String,
    /// Whether to read the attributes.
    pub values: bool,
}

/// A list of MBeans as JSON: `matched`, `mbeans` and `next`.
pub(crate) type Browsed = serde_json::Value;

#[derive(Default)]
struct Writer(Vec<u8>);

impl Writer {
    fn number(&mut self, number: usize) {
        self.0.extend(u32::try_from(number).unwrap_or(u32::MAX).to_be_bytes());
    }

    fn bytes(&mut self, bytes: &[u8]) {
        self.number(bytes.len());
        self.0.extend(bytes);
    }

    fn text(&mut self, text: &str) {
        self.bytes(text.as_bytes());
    }

    fn texts(&mut self, texts: &[String]) {
        self.number(texts.len());
        texts.iter().for_each(|text| self.text(text));
    }

    fn limit(&mut self, limit: Duration) {
        self.number(usize::try_from(limit.as_millis()).unwrap_or(usize::MAX).clamp(1, 1 << 30));
    }

    fn flag(&mut self, flag: bool) {
        self.0.push(u8::from(flag));
    }
}

impl Spec<'_> {
    pub(super) fn encode(&self) -> Vec<u8> {
        let mut out = Writer::default();
        out.text(self.host);
        out.number(usize::from(self.port));
        out.text(self.name);
        out.flag(self.credentials.is_some());
        if let Some((user, password)) = self.credentials {
            out.text(user);
            out.text(password.expose());
        }
        out.flag(self.tls);
        out.bytes(self.trust_store);
        out.text(self.server_name);
        out.number(self.tunnel.map_or(0, |(port, _)| usize::from(port)));
        out.bytes(self.tunnel.as_ref().map_or(&[][..], |(_, token)| token));
        out.number(usize::try_from(self.connect_ms).unwrap_or(usize::MAX));
        out.0
    }
}

/// Encodes a request that reads `groups`. `limit` is the time for the whole request.
pub(super) fn read(groups: &[Group], limit: Duration) -> Vec<u8> {
    let mut out = Writer(vec![READ]);
    out.limit(limit);
    out.number(groups.len());
    for (mbean, wanted) in groups {
        out.text(mbean);
        out.number(wanted.len());
        for one in wanted {
            out.text(&one.attribute);
            out.text(&one.key);
        }
    }
    out.0
}

pub(super) fn browse(list: &MbeanList, limit: Duration) -> Vec<u8> {
    let mut out = Writer(vec![BROWSE]);
    out.limit(limit);
    out.text(&list.pattern);
    out.0.extend(list.limit.to_be_bytes());
    out.text(&list.after);
    out.flag(list.values);
    out.0
}

pub(super) fn invoke(invocation: &Invocation) -> Vec<u8> {
    let mut out = Writer(vec![INVOKE]);
    out.number(0);
    out.text(&invocation.mbean);
    out.text(&invocation.operation);
    out.texts(&invocation.args);
    out.texts(&invocation.signature);
    out.0
}

pub(super) fn scrape(request: &Request, limit: Duration) -> Vec<u8> {
    let mut out = Writer(vec![SCRAPE]);
    out.limit(limit);
    out.texts(&request.excluded);
    out.number(request.selections.len());
    for selection in &request.selections {
        out.text(&selection.pattern);
        out.texts(&selection.attributes);
    }
    out.flag(request.finds_deadlocks);
    out.flag(request.counts_states);
    out.0
}

struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    fn take(&mut self, count: usize) -> Option<&'a [u8]> {
        let (taken, rest) = self.0.split_at_checked(count)?;
        self.0 = rest;
        Some(taken)
    }

    fn byte(&mut self) -> Option<u8> {
        self.take(1).map(|bytes| bytes[0])
    }

    fn number(&mut self) -> Option<u32> {
        self.take(4)?.try_into().ok().map(u32::from_be_bytes)
    }

    fn double(&mut self) -> Option<f64> {
        self.take(8)?.try_into().ok().map(f64::from_be_bytes)
    }

    fn text(&mut self) -> Option<String> {
        let length = usize::try_from(self.number()?).ok()?;
        self.take(length).map(|bytes| String::from_utf8_lossy(bytes).into_owned())
    }

    fn texts(&mut self) -> Option<Vec<String>> {
        (0..self.number()?).map(|_| self.text()).collect()
    }

    fn mbean(&mut self) -> Option<Mbean> {
        let mut mbean = Mbean { selection: self.number()? as usize, name: self.text()?, values: Vec::new() };
        loop {
            let kind = match self.byte()? {
                0 => return Some(mbean),
                1 => ValueKind::Number,
                2 => ValueKind::Flag,
                _ => ValueKind::Text,
            };
            let mut row = self.texts()?.into_iter();
            let mut path = self.texts()?;
            let row = std::iter::from_fn(|| row.next().zip(row.next())).collect();
            let text = path.pop()?;
            let name = path.pop()?;
            mbean.values.push(Value { row, path, name, text, kind });
        }
    }

    fn scraped(&mut self) -> Option<Answer> {
        let mut answer = Answer::default();
        while self.byte()? != 0 {
            answer.mbeans.push(self.mbean()?);
        }
        if self.byte()? != 0 {
            answer.deadlocked = Some([self.number()?, self.number()?]);
        }
        answer.states = (0..self.number()?).map(|_| self.text().zip(self.number())).collect::<Option<_>>()?;
        answer.problem = Some(self.text()?).filter(|problem| !problem.is_empty());
        Some(answer)
    }

    /// Reads the answer for a group that asks for `value_count` values of each MBean.
    fn group(&mut self, value_count: usize) -> Option<GroupAnswer> {
        let status = self.byte()?;
        if status != 0 {
            return Some(Err(self.fault(status)?));
        }
        let matched = self.number()?;
        let instances = (0..self.number()?).map(|_| self.instance(value_count)).collect::<Option<_>>()?;
        Some(Ok((matched, instances)))
    }

    fn instance(&mut self, value_count: usize) -> Option<Instance> {
        let name = self.text()?;
        let mut values = Vec::new();
        for _ in 0..value_count {
            values.push(match self.byte()? {
                0 => Ok(self.double()?),
                kind => Err(self.fault(kind)?),
            });
        }
        Some((name, values))
    }

    /// Reads an error whose kind was already read.
    fn fault(&mut self, kind: u8) -> Option<Fault> {
        let kind = match kind {
            1 => FaultKind::Unreachable,
            2 => FaultKind::Authentication,
            3 => FaultKind::Missing,
            4 => FaultKind::Threw,
            5 => FaultKind::NotANumber,
            6 => FaultKind::TooLarge,
            worker::TIMED_OUT => FaultKind::TimedOut,
            9 => FaultKind::Invalid,
            _ => FaultKind::Unavailable,
        };
        self.text().map(|text| Fault::new(kind, text))
    }
}

fn damaged() -> Fault {
    Fault::unavailable("Java's answer is invalid")
}

/// The content of an answer, or the error that it contains.
pub(super) fn judge(mut answer: Vec<u8>) -> Result<Vec<u8>, Fault> {
    match answer.first() {
        Some(0) => {
            answer.remove(0);
            Ok(answer)
        }
        Some(kind) => Err(Reader(&answer[1..]).fault(*kind).unwrap_or_else(damaged)),
        None => Err(damaged()),
    }
}

pub(super) fn text(answer: &[u8]) -> Result<String, Fault> {
    Reader(answer).text().ok_or_else(damaged)
}

/// Decodes the answer to a request from [`scrape`].
pub(super) fn scraped(answer: &[u8]) -> Result<Answer, Fault> {
    Reader(answer).scraped().ok_or_else(damaged)
}

/// Decodes the answer to a request that reads `groups`.
pub(super) fn values(answer: &[u8], groups: &[Group]) -> Result<Vec<GroupAnswer>, Fault> {
    let mut reader = Reader(answer);
    groups.iter().map(|(_, wanted)| reader.group(wanted.len()).ok_or_else(damaged)).collect()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use proptest::prelude::*;

    use super::*;

    fn group() -> Group {
        let wanted = |attribute: &str, key: &str| Wanted { attribute: attribute.into(), key: key.into() };
        ("java.lang:type=Memory".into(), vec![wanted("HeapMemoryUsage", "used"), wanted("Verbose", "")])
    }

    #[test]
    fn values_and_faults_are_read_in_order() {
        let mut out = Writer::default();
        out.0.push(0);
        out.number(5);
        out.number(1);
        out.text("G1 Old Gen");
        out.0.push(0);
        out.0.extend(2.5f64.to_be_bytes());
        out.0.push(4);
        out.text("threw X");
        let read = values(&out.0, &[group()]).unwrap();
        let threw = Fault::new(FaultKind::Threw, "threw X");
        assert_eq!(read, [Ok((5, vec![("G1 Old Gen".to_string(), vec![Ok(2.5), Err(threw)])]))]);
    }

    #[test]
    fn a_password_does_not_show() {
        let password = Secret::new("hidden-word".to_string());
        let spec = Spec {
            host: "h",
            port: 1,
            name: "jmxrmi",
            credentials: Some(("u", &password)),
            tls: false,
            trust_store: &[],
            server_name: "h",
            tunnel: None,
            connect_ms: 5,
        };
        let target = super::super::target::Target::new(spec.encode());
        assert!(!format!("{target:?}").contains("104"), "no bytes of it either");
    }

    proptest! {
        #[test]
        fn any_answer_is_read_or_refused(bytes: Vec<u8>) {
            let _ = values(&bytes, &[group(), group()]);
            let _ = judge(bytes.clone());
            let _ = (text(&bytes), scraped(&bytes));
        }
    }
}
