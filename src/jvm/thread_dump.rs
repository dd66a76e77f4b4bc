//! Orders a thread dump so that its first lines say what matters: deadlocks, and then the threads that keep a processor busy.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use super::wire::Invocation;

/// The MBean and the operation that stand for such a dump. No JVM has them: rscaler provides them for every transport.
const OPERATION: (&str, &str) = ("rscaler:type=Threads", "dump");
/// The time between the two dumps whose CPU times are compared.
pub(super) const PAUSE: Duration = Duration::from_secs(1);
/// How many deadlocked threads, and how many busy ones, get a line at the top.
const NAMED_MAX: usize = 3;
/// A thread counts as busy if it uses at least this percentage of one processor.
const BUSY_MIN: u32 = 5;
/// The beginning of the JVM's own deadlock report, which follows the threads in a dump.
const DEADLOCK: &str = "\nFound one Java-level deadlock:";
/// The prefix of a dump that has only the CPU times of the threads.
const NO_STACKS: &str = "No stacks: ";

pub(super) fn is_asked_by(invocation: &Invocation) -> bool {
    (invocation.mbean.as_str(), invocation.operation.as_str()) == OPERATION && invocation.args.is_empty()
}

/// Builds the JMX call that does what `jcmd PID Thread.print` does. Its option keeps the JVM from searching its whole heap for locks.
pub(super) fn over_jmx() -> Invocation {
    Invocation {
        mbean: "com.sun.management:type=DiagnosticCommand".to_string(),
        operation: "threadPrint".to_string(),
        args: vec!["-l=false".to_string()],
        signature: vec!["[Ljava.lang.String;".to_string()],
    }
}

/// The paragraph of a dump about one thread.
struct Thread<'a> {
    text: &'a str,
    name: &'a str,
    /// The rest of its first line.
    fields: &'a str,
    /// The share of a processor that it has used between the dumps, in percent. Java 8 does not report it.
    load: Option<u32>,
}

impl<'a> Thread<'a> {
    fn all(dump: &'a str) -> impl Iterator<Item = Thread<'a>> {
        let threads = dump.split(DEADLOCK).next().unwrap_or_default();
        threads.split("\n\n").filter_map(|text| {
            let text = text.trim();
            let (name, fields) = text.lines().next()?.strip_prefix('"')?.rsplit_once('"')?;
            Some(Thread { text, name, fields, load: None })
        })
    }

    fn field(&self, name: &str) -> Option<&'a str> {
        self.fields.split(' ').find_map(|field| field.strip_prefix(name))
    }

    fn cpu_ms(&self) -> Option<f64> {
        // A comma is accepted too, because the JVM writes the decimal mark of its locale.
        self.field("cpu=")?.strip_suffix("ms")?.replace(',', ".").parse().ok()
    }

    fn after(&self, beginning: &str) -> Option<&'a str> {
        self.text.lines().find_map(|line| line.trim_start().strip_prefix(beginning))
    }

    /// Returns the thread's state. The JVM's own threads, such as those that collect garbage, have none.
    fn state(&self) -> Option<&'a str> {
        self.after("java.lang.Thread.State: ")?.split(' ').next()
    }

    /// Whether the thread is running Java code. A thread that waits for a socket is `RUNNABLE` too, but it is in a native method.
    fn runs_java(&self) -> bool {
        self.state() == Some("RUNNABLE")
            && self.after("at ").is_some_and(|frame| !frame.ends_with("Native Method)"))
    }

    fn is_busy(&self) -> bool {
        self.load.map_or_else(|| self.runs_java(), |load| load >= BUSY_MIN)
    }

    /// Its first frame outside of Java's own classes, if it has one.
    fn place(&self) -> String {
        let frame = self.frames().find(|frame| !is_jdk_frame(frame)).or_else(|| self.frames().next());
        frame.map_or_else(String::new, |frame| format!(" at {frame:.160}"))
    }

    fn frames(&self) -> impl Iterator<Item = &str> {
        self.text.lines().filter_map(|line| line.trim_start().strip_prefix("at "))
    }

    /// Threads with a higher rank come first in the dump.
    fn rank(&self) -> (bool, bool, Option<u32>, usize) {
        (self.is_busy(), self.state() == Some("BLOCKED"), self.load, self.text.len())
    }
}

fn is_jdk_frame(frame: &str) -> bool {
    ["java.", "jdk.", "sun."].iter().any(|package| frame.starts_with(package))
}

/// Pairs of a deadlocked thread and the one that it waits for.
fn deadlocked(report: &str) -> Vec<(&str, &str)> {
    let mut pairs = Vec::new();
    let mut waiting = "";
    for line in report.lines().map(str::trim) {
        if let Some(name) = line.strip_prefix('"').and_then(|rest| rest.strip_suffix("\":")) {
            waiting = name;
        } else if let Some((_, holder)) = line.split_once("which is held by ") {
            pairs.push((waiting, holder.trim_matches('"')));
        }
    }
    pairs
}

/// Orders `dump` with the most important threads first. `earlier` is a previous dump, with the time between the two.
pub(super) fn ordered(dump: &str, earlier: Option<(&str, Duration)>) -> String {
    let mut threads = Vec::from_iter(Thread::all(dump));
    if let Some((earlier, age)) = earlier {
        let used = Thread::all(earlier).filter_map(|thread| Some((thread.field("tid=")?, thread.cpu_ms()?)));
        let used = HashMap::<_, _>::from_iter(used);
        for thread in &mut threads {
            let before = thread.field("tid=").and_then(|id| used.get(id)).unwrap_or(&0.0);
            thread.load = thread.cpu_ms().map(|now| load_percent(now - before, age));
        }
    }
    threads.sort_by_cached_key(|thread| Reverse(thread.rank()));
    let report = dump.find(DEADLOCK).map(|start| dump[start..].trim());

    let mut lines = Vec::new();
    for (name, holder) in deadlocked(report.unwrap_or_default()).into_iter().take(NAMED_MAX) {
        let place = threads.iter().find(|thread| thread.name == name).map(Thread::place).unwrap_or_default();
        lines.push(format!("Deadlock: \"{name:.80}\" waits for \"{holder:.80}\"{place}"));
    }
    for thread in threads.iter().filter(|thread| thread.is_busy()).take(NAMED_MAX) {
        let work =
            thread.load.map_or_else(|| "runs".to_string(), |load| format!("uses {load} % of a processor"));
        lines.push(format!("Busy: \"{:.80}\" {work}{}", thread.name, thread.place()));
    }
    lines.push(census(&threads));
    let note = dump.lines().next().filter(|line| line.starts_with(NO_STACKS));
    lines.extend(note.map(String::from));

    let summary = lines.join("\n");
    let mut sections = vec![summary.as_str()];
    sections.extend(report);
    if note.is_none() {
        sections.extend(threads.iter().map(|thread| thread.text));
    }
    sections.join("\n\n")
}

/// The percentage of one processor that `cpu_ms` of work within `elapsed` amounts to.
fn load_percent(cpu_ms: f64, elapsed: Duration) -> u32 {
    (cpu_ms / 10.0 / elapsed.as_secs_f64()).clamp(0.0, 100.0).round() as u32
}

/// How many threads are in each state.
fn census(threads: &[Thread<'_>]) -> String {
    let mut states = BTreeMap::<_, usize>::new();
    threads.iter().filter_map(Thread::state).for_each(|state| *states.entry(state).or_default() += 1);
    if states.is_empty() {
        return format!("{} threads", threads.len());
    }
    let counts = Vec::from_iter(states.iter().map(|(state, count)| format!("{count} {state}")));
    format!("{} Java threads: {}", states.values().sum::<usize>(), counts.join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn dump(cpu: impl Fn(&str) -> String) -> String {
        let thread = |(name, state, frames): (&str, &str, &str)| {
            let frames = frames.replace('|', "\n\tat ");
            format!(
                "\"{name}\" #1 prio=5 {} tid=0x{name}\n   java.lang.Thread.State: {state}\n\tat {frames}\n\n",
                cpu(name)
            )
        };
        let threads = [
            ("accept", "RUNNABLE", "sun.nio.ch.Net.accept(Native Method)"),
            ("a", "BLOCKED (on object monitor)", "Shop.pay(Shop.java:1)"),
            ("b", "BLOCKED (on object monitor)", "Shop.ship(Shop.java:2)"),
            ("spin", "RUNNABLE", "java.util.HashMap.get(HashMap.java:3)|Shop.find(Shop.java:4)"),
        ];
        let waits = |one: &str, other: &str| {
            format!("\"{one}\":\n  waiting to lock monitor 0x1,\n  which is held by \"{other}\"\n\n")
        };
        let threads = threads.map(thread).concat();
        format!(
            "Full thread dump:\n\n{threads}{DEADLOCK}\n====\n{}{}Found 1 deadlock.\n",
            waits("a", "b"),
            waits("b", "a")
        )
    }

    #[test]
    fn a_deadlock_comes_first_and_then_the_thread_that_is_busy_now() {
        let cpu =
            |spin: u32| move |name: &str| format!("cpu={},00ms", if name == "spin" { spin } else { 9000 });
        let text = ordered(&dump(cpu(1600)), Some((&dump(cpu(100)), Duration::from_secs(2))));
        let first = [
            r#"Deadlock: "a" waits for "b" at Shop.pay(Shop.java:1)"#,
            r#"Deadlock: "b" waits for "a" at Shop.ship(Shop.java:2)"#,
            r#"Busy: "spin" uses 75 % of a processor at Shop.find(Shop.java:4)"#,
            "4 Java threads: 2 BLOCKED, 2 RUNNABLE",
            "",
            DEADLOCK.trim(),
        ];
        assert_eq!(Vec::from_iter(text.lines().take(6)), first);
        let places = ["spin", "b", "accept"].map(|name| text.find(&format!("\"{name}\" #1")));
        assert!(places[0].is_some() && places.is_sorted(), "{text}");
    }

    #[test]
    fn without_cpu_times_a_thread_is_busy_if_it_runs_java_code() {
        let text = ordered(&dump(|_| String::new()), None);
        let busy = Vec::from_iter(text.lines().filter(|line| line.starts_with("Busy")));
        assert_eq!(busy, [r#"Busy: "spin" runs at Shop.find(Shop.java:4)"#]);
    }

    #[test]
    fn without_stacks_the_busy_threads_come_before_the_reason() {
        let dump = |ms: u32| {
            format!("No stacks: no jcmd\n\n\"idle\" cpu=9ms tid=1\n\n\"GC Thread#0\" cpu={ms}ms tid=2\n")
        };
        let text = ordered(&dump(900), Some((&dump(0), PAUSE)));
        assert_eq!(text, "Busy: \"GC Thread#0\" uses 90 % of a processor\n2 threads\nNo stacks: no jcmd");
    }
}
