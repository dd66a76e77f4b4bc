//! Turns the counters of a JVM into the values that its MBeans would have, so that they yield the same metrics.
//!
//! A value is left out if the file does not have it, or has one that could make a trigger fire wrongly.

use rscaler_mbeans::{Answer, Mbean, Request, Value, ValueKind};

use super::file::Counters;

/// What the kernel says about the process.
#[derive(Clone, Copy, Default, Debug)]
pub(super) struct Process {
    pub(super) cpu_ticks: Option<f64>,
    pub(super) virtual_bytes: Option<f64>,
    pub(super) files: Option<f64>,
    pub(super) files_max: Option<f64>,
}

/// The length of a CPU tick. Linux reports 100 ticks a second on every processor that runs Java.
const NANOSECONDS_PER_TICK: f64 = 1e7;
/// The value that JMX reports for a memory pool without a limit of its own.
const NO_LIMIT: f64 = -1.0;

/// The garbage collectors, which each lay out the heap in their own way.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Collector {
    Serial,
    Parallel,
    Cms,
    G1,
    Z,
    Shenandoah,
}

#[derive(Clone, Copy)]
struct Usage {
    used: f64,
    committed: f64,
    max: f64,
}

struct Mbeans<'a> {
    counters: &'a Counters<'a>,
    request: &'a Request,
    /// The major version of Java, such as 8 for `1.8.0_472`.
    java: u32,
    answer: Answer,
}

/// Answers the selections of the built-in metrics. `None` until the JVM has written its properties, which it does after its agents have started.
pub(super) fn answer(counters: &Counters<'_>, process: Process, request: &Request) -> Option<Answer> {
    let version = counters.text("java.property.java.version")?;
    let major = version.trim_start_matches("1.").split(|c: char| !c.is_ascii_digit()).next();
    let java = major.and_then(|major| major.parse().ok()).unwrap_or_default();
    let mut mbeans = Mbeans { counters, request, java, answer: Answer::default() };
    mbeans.runtime(process);
    mbeans.metaspace();
    if let Some(collector) = Collector::of(counters) {
        mbeans.collections(collector);
        mbeans.heap(collector);
    }
    Some(mbeans.answer)
}

impl Collector {
    fn of(counters: &Counters<'_>) -> Option<Collector> {
        let first = counters.text("sun.gc.collector.0.name").unwrap_or_default();
        match counters.text("sun.gc.policy.name") {
            Some("Copy:MSC") => Some(Collector::Serial),
            Some("ParScav:MSC") => Some(Collector::Parallel),
            Some("ParNew:CMS") => Some(Collector::Cms),
            Some("GarbageFirst") => Some(Collector::G1),
            _ if first.starts_with("Shenandoah") => Some(Collector::Shenandoah),
            // ZGC is recognised by the name of its space, because in Java 11 no counter names it.
            None if counters.text("sun.gc.generation.1.space.0.name") == Some("space") => Some(Collector::Z),
            _ => None,
        }
    }
}

impl Mbeans<'_> {
    /// Adds `java.lang:type=KIND`, with the key `name` unless that is empty. A `.` in an attribute separates its part.
    fn add(&mut self, kind: &str, name: &str, attributes: &[(&str, Option<f64>)]) {
        let values = attributes
            .iter()
            .filter_map(|(path, number)| Some(value(path, (*number)?.to_string(), ValueKind::Number)));
        self.add_values(kind, name, values.collect());
    }

    fn add_values(&mut self, kind: &str, name: &str, mut values: Vec<Value>) {
        let (pattern, name) = match name {
            "" => (format!("java.lang:type={kind}"), format!("java.lang:type={kind}")),
            _ => (format!("java.lang:type={kind},*"), format!("java.lang:type={kind},name={name}")),
        };
        let Some(selection) =
            self.request.selections.iter().position(|selection| selection.pattern == pattern)
        else {
            return;
        };
        let wanted = &self.request.selections[selection].attributes;
        values.retain(|value| wanted.contains(value.path.first().unwrap_or(&value.name)));
        self.answer.mbeans.push(Mbean { selection, name, values });
    }

    fn milliseconds(&self, name: &str) -> Option<f64> {
        let frequency = self.counters.number("sun.os.hrt.frequency").filter(|frequency| *frequency > 0.0)?;
        Some((self.counters.number(name)? * 1000.0 / frequency).floor())
    }

    fn runtime(&mut self, process: Process) {
        self.threading();
        self.class_loading();
        self.add("Compilation", "", &[("TotalCompilationTime", self.milliseconds("java.ci.totalTime"))]);
        self.operating_system(process);
        self.version_and_start_time();
    }

    fn threading(&mut self) {
        let attributes = [
            ("ThreadCount", self.counters.number("java.threads.live")),
            ("DaemonThreadCount", self.counters.number("java.threads.daemon")),
            ("PeakThreadCount", self.counters.number("java.threads.livePeak")),
            ("TotalStartedThreadCount", self.counters.number("java.threads.started")),
        ];
        self.add("Threading", "", &attributes);
    }

    fn class_loading(&mut self) {
        // Classes from the shared archive have their own counters.
        let loaded = self.sum("java.cls.loadedClasses", "java.cls.sharedLoadedClasses");
        let unloaded = self.sum("java.cls.unloadedClasses", "java.cls.sharedUnloadedClasses");
        let current = loaded.zip(unloaded).map(|(loaded, unloaded)| loaded - unloaded);
        let attributes = [
            ("LoadedClassCount", current),
            ("TotalLoadedClassCount", loaded),
            ("UnloadedClassCount", unloaded),
        ];
        self.add("ClassLoading", "", &attributes);
    }

    fn sum(&self, counter: &str, other_counter: &str) -> Option<f64> {
        Some(self.counters.number(counter)? + self.counters.number(other_counter)?)
    }

    fn operating_system(&mut self, process: Process) {
        let attributes = [
            ("ProcessCpuTime", process.cpu_ticks.map(|ticks| ticks * NANOSECONDS_PER_TICK)),
            ("CommittedVirtualMemorySize", process.virtual_bytes),
            ("OpenFileDescriptorCount", process.files),
            ("MaxFileDescriptorCount", process.files_max),
        ];
        self.add("OperatingSystem", "", &attributes);
    }

    fn version_and_start_time(&mut self) {
        // Since Java 9, the version of the VM equals that of the runtime.
        let version = if self.java > 8 { "java.vm.version" } else { "java.version" };
        let mut values = Vec::new();
        for (key, stored) in [("java.runtime.version", version), ("java.vm.vendor", "java.vm.vendor")] {
            if let Some(text) = self.counters.text(&format!("java.property.{stored}")) {
                values.push(value(&format!("SystemProperties.{key}"), text.to_string(), ValueKind::Text));
            }
        }
        if let Some(started) = self.counters.number("sun.rt.vmInitDoneTime") {
            values.push(value("StartTime", started.to_string(), ValueKind::Number));
        }
        self.add_values("Runtime", "", values);
    }

    fn collections(&mut self, collector: Collector) {
        let names = match collector {
            Collector::Serial => ["Copy", "MarkSweepCompact", ""],
            Collector::Parallel => ["PS Scavenge", "PS MarkSweep", ""],
            Collector::Cms => ["ParNew", "ConcurrentMarkSweep", ""],
            // JMX shows the pauses of concurrent cycles since Java 20.
            Collector::G1 if self.java < 20 => ["G1 Young Generation", "G1 Old Generation", ""],
            Collector::G1 => ["G1 Young Generation", "G1 Old Generation", "G1 Concurrent GC"],
            Collector::Z if self.space(0, 0).is_some() => ["ZGC Minor Pauses", "", "ZGC Major Pauses"],
            Collector::Z => ["", "", "ZGC Pauses"],
            // Shenandoah is left out, because its counters mix pauses with concurrent work.
            Collector::Shenandoah => ["", "", ""],
        };
        for (index, name) in names.into_iter().enumerate().filter(|(_, name)| !name.is_empty()) {
            let count = self.counters.number(&format!("sun.gc.collector.{index}.invocations"));
            let time = self.milliseconds(&format!("sun.gc.collector.{index}.time"));
            self.add("GarbageCollector", name, &[("CollectionCount", count), ("CollectionTime", time)]);
        }
    }

    /// Reads a capacity and rounds it down to whole KiB, because G1 adds a few bytes to each so that none is 0.
    fn capacity(&self, name: &str) -> Option<f64> {
        self.counters.number(name).map(|bytes| bytes - bytes % 1024.0)
    }

    fn space(&self, generation: u8, space: u8) -> Option<Usage> {
        let prefix = format!("sun.gc.generation.{generation}.space.{space}");
        Some(Usage {
            used: self.counters.number(&format!("{prefix}.used"))?,
            committed: self.capacity(&format!("{prefix}.capacity"))?,
            max: self.capacity(&format!("{prefix}.maxCapacity"))?,
        })
    }

    fn pool(&mut self, name: &str, used: Option<f64>, usage: Usage) {
        let attributes = [
            ("Usage.used", used),
            ("Usage.committed", Some(usage.committed)),
            ("Usage.max", Some(usage.max)),
        ];
        self.add("MemoryPool", name, &attributes);
    }

    fn whole_heap(&mut self, used: Option<f64>, committed: f64, max: f64) {
        let attributes = [
            ("HeapMemoryUsage.used", used),
            ("HeapMemoryUsage.committed", Some(committed)),
            ("HeapMemoryUsage.max", Some(max)),
        ];
        self.add("Memory", "", &attributes);
    }

    /// Adds the MBeans of the heap. Returns `None` if a counter is missing.
    fn heap(&mut self, collector: Collector) -> Option<()> {
        let old = self.space(1, 0)?;
        let names = match collector {
            Collector::Serial => ["Eden Space", "Survivor Space", "Tenured Gen"],
            Collector::Parallel => ["PS Eden Space", "PS Survivor Space", "PS Old Gen"],
            Collector::Cms => ["Par Eden Space", "Par Survivor Space", "CMS Old Gen"],
            Collector::G1 => ["G1 Eden Space", "G1 Survivor Space", "G1 Old Gen"],
            Collector::Z => {
                self.z_heap(old);
                return Some(());
            }
            Collector::Shenandoah => {
                let committed = self.capacity("sun.gc.generation.1.capacity")?;
                self.pool("Shenandoah", Some(old.used), Usage { committed, ..old });
                self.whole_heap(Some(old.used), committed, old.max);
                return Some(());
            }
        };
        let mut eden = self.space(0, 0)?;
        let first = self.space(0, 1)?;
        let second = self.space(0, 2)?;
        // One of the two survivor spaces is always empty, and does not count. G1 only uses the second.
        let mut survivor = if first.used > second.used { first } else { second };
        let young_max = self.capacity("sun.gc.generation.0.maxCapacity")?;
        let committed = eden.committed + survivor.committed + old.committed;
        let max = match collector {
            Collector::G1 => old.max,
            _ => committed.max(young_max - survivor.max + old.max),
        };
        match collector {
            Collector::G1 => (eden.max, survivor.max) = (NO_LIMIT, NO_LIMIT),
            Collector::Parallel => {
                eden.max = young_max - first.committed - second.committed;
                survivor.max = survivor.committed;
            }
            _ => {}
        }
        // Since Java 25, no thread updates the ticks and Eden's usage between collections. Eden's usage is then left out, except with
        // G1, and the heap's usage is that after the last collection.
        let is_eden_current =
            collector == Collector::G1 || self.counters.number("sun.os.hrt.ticks").is_some();
        self.pool(names[0], is_eden_current.then_some(eden.used), eden);
        self.pool(names[1], Some(survivor.used), survivor);
        self.pool(names[2], Some(old.used), old);
        self.whole_heap(Some(eden.used + survivor.used + old.used), committed, max);
        Some(())
    }

    /// ZGC writes its sizes only in pauses, and the last pause of a cycle comes before the garbage is freed. So the heap of a healthy
    /// JVM may seem full until the next cycle.
    fn z_heap(&mut self, old: Usage) {
        let young = self.space(0, 0);
        let pools = match young {
            Some(young) => vec![("ZGC Young Generation", young), ("ZGC Old Generation", old)],
            None => vec![("ZHeap", old)],
        };
        for (name, usage) in pools {
            self.add(
                "MemoryPool",
                name,
                &[("CollectionUsage.used", Some(usage.used)), ("Usage.max", Some(usage.max))],
            );
        }
        self.whole_heap(None, old.committed + young.map_or(0.0, |young| young.committed), old.max);
    }

    /// Adds the metaspace pools. Their counters are written at each collection, and are 0 before the first. `maxCapacity` is left out,
    /// because it is reserved address space and not a limit.
    fn metaspace(&mut self) {
        for (name, counter) in
            [("Metaspace", "metaspace"), ("Compressed Class Space", "compressedclassspace")]
        {
            let used = self.positive(&format!("sun.gc.{counter}.used"));
            let committed = self.positive(&format!("sun.gc.{counter}.capacity"));
            let attributes = [("Usage.used", used), ("Usage.committed", committed)];
            self.add("MemoryPool", name, &attributes);
        }
    }

    fn positive(&self, counter: &str) -> Option<f64> {
        self.counters.number(counter).filter(|number| *number > 0.0)
    }
}

fn value(path: &str, text: String, kind: ValueKind) -> Value {
    let (path, name) =
        path.split_once('.').map_or((Vec::new(), path), |(outer, part)| (vec![outer.to_string()], part));
    Value { row: Vec::new(), path, name: name.to_string(), text, kind }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rscaler_mbeans::builtin::Builtin;

    use super::super::file::written;
    use super::*;

    /// Each space is its generation, its number, and its used, committed and largest size in KiB.
    fn metrics(entries: &str, spaces: &[[u32; 5]]) -> impl Fn(&str) -> Option<f64> + use<> {
        let mut entries =
            format!("sun.os.hrt.frequency=1000000000 | java.property.java.version=17.0.1 | {entries}");
        for [generation, space, sizes @ ..] in spaces {
            for (what, size) in ["used", "capacity", "maxCapacity"].iter().zip(sizes) {
                entries += &format!("| sun.gc.generation.{generation}.space.{space}.{what}={}", size * 1024);
            }
        }
        let file = written(&entries, false);
        let builtin = Builtin::new(|_| true);
        let answer = answer(&Counters::parse(&file).unwrap(), Process::default(), builtin.request());
        let samples = builtin.metrics(&answer.unwrap()).samples;
        move |series| samples.iter().find(|(labels, _)| labels.to_string() == series).map(|(_, value)| *value)
    }

    const USED: &str = r#"jvm_memory_used_bytes{area="heap"}"#;
    const MAX: &str = r#"jvm_memory_max_bytes{area="heap"}"#;

    #[test]
    fn the_limit_of_the_heap_lacks_one_survivor_space_as_over_jmx() {
        let spaces = [
            [0, 0, 0, 17536, 69952],
            [0, 1, 1, 2176, 8704],
            [0, 2, 0, 2176, 8704],
            [1, 0, 20181, 43712, 174784],
        ];
        let serial = "sun.gc.policy.name=Copy:MSC | sun.gc.generation.0.maxCapacity=89456640";
        let eden = r#"jvm_memory_pool_used_bytes{pool="Eden Space"}"#;
        let sampled = metrics(&format!("{serial} | sun.os.hrt.ticks=1"), &spaces);
        assert_eq!(
            [USED, MAX, eden].map(sampled),
            [Some(20182.0 * 1024.0), Some(253440.0 * 1024.0), Some(0.0)]
        );
        assert_eq!(metrics(serial, &spaces)(eden), None, "without the thread that samples it");
    }

    #[test]
    fn what_zgc_saw_before_it_freed_the_garbage_is_not_the_use_of_the_heap() {
        let pauses = "sun.gc.generation.1.space.0.name=space | sun.gc.collector.2.time=2500000000";
        let of = metrics(pauses, &[[1, 0, 99, 100, 100]]);
        let seen = r#"jvm_memory_pool_collection_used_bytes{pool="ZHeap"}"#;
        let paused = r#"jvm_gc_collection_seconds_sum{gc="ZGC Pauses"}"#;
        assert_eq!([USED, MAX, seen, paused].map(of), [None, Some(102_400.0), Some(101_376.0), Some(2.5)]);
    }

    #[test]
    fn a_metaspace_that_was_never_measured_has_no_size() {
        let of = metrics("sun.gc.metaspace.used=0 | java.threads.live=4", &[]);
        let metaspace = r#"jvm_memory_pool_used_bytes{pool="Metaspace"}"#;
        assert_eq!([metaspace, USED].map(of), [None, None]);
    }
}
