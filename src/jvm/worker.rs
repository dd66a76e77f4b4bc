//! The child process: the same program, with an embedded JVM.
//!
//! Requests arrive on standard input, answers are written to the original standard output. Java itself prints error messages on
//! standard output, so at the start that is redirected to standard error. The process ends when its input ends, which happens
//! if the peer ends for any reason.

use std::collections::VecDeque;
use std::fs::File;
use std::io::Write;
use std::os::fd::OwnedFd;
use std::path::Path;
use std::process::ExitCode;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, anyhow};
use jni::objects::{JByteArray, JClass, JObject, JValue};
use jni::refs::Global;
use jni::vm::JavaVM;
use jni::{Env, jni_sig, jni_str};
use parking_lot::{Condvar, Mutex};

use super::embed;
use super::frame::Frame;
use super::work::{Job, THREADS_MAX, Work};

/// Our Java classes, compiled from `java/rscaler`. Each is encoded as `length u32 | bytes`, and the class with the entry
/// points comes first. The compiled classes are in the repository so that a build needs no JDK. A test compiles them
/// again and compares.
const CLASSES: &[u8] = include_bytes!("java/rscaler.bin");
/// How long a thread waits for work before it ends.
const IDLE: Duration = Duration::from_secs(10);
const STACK_BYTES: usize = 512 << 10;
/// How often the connections of a request that takes too long are closed, until it ends.
const CLOSE_EVERY: Duration = Duration::from_secs(1);
/// The longest sleep of the watchdog while there are requests.
const WATCH_EVERY: Duration = Duration::from_millis(200);
/// Kinds of errors in answers. The numbers must match `Fault.java`.
pub(super) const TIMED_OUT: u8 = 7;
pub(super) const OTHER: u8 = 8;

/// State that the threads share.
#[derive(Default)]
struct Shared {
    work: Work,
    threads: usize,
    idle: usize,
}

struct Worker {
    vm: JavaVM,
    class: Global<JClass<'static>>,
    shared: Mutex<Shared>,
    /// Signals that a request is waiting, or that a target is free again.
    ready: Condvar,
    /// Signals that a request has arrived after an idle period.
    began: Condvar,
    out: Mutex<File>,
}

/// Runs until standard input ends.
pub fn run(libjvm: &Path) -> ExitCode {
    match serve(libjvm) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{error:#}");
            ExitCode::from(1)
        }
    }
}

fn serve(libjvm: &Path) -> anyhow::Result<()> {
    // The thread's name matters only to tools such as `ps`, so errors are ignored.
    let _ = rustix::thread::set_name(c"rscaler-jvm");
    // The memory contains passwords. Other processes of the same user must not read it.
    let hidden = rustix::process::set_dumpable_behavior(rustix::process::DumpableBehavior::NotDumpable);
    hidden.context("its memory can't be hidden")?;
    let out = keep_output().context("standard output")?;
    let vm = embed::start(libjvm, OPTIONS.iter().map(|option| (*option).to_string()))?;
    let class =
        vm.attach_current_thread(load).map_err(|error| anyhow!("Java can't load our classes: {error}"))?;
    let worker = Arc::new(Worker {
        vm,
        class,
        shared: Mutex::default(),
        ready: Condvar::new(),
        began: Condvar::new(),
        out: Mutex::new(out),
    });
    worker.send(&Frame::Ready { version: worker.version() });
    let watchdog = Arc::clone(&worker);
    spawn("watchdog", move || watchdog.watch()).context("no thread")?;
    let mut input = std::io::BufReader::new(std::io::stdin().lock());
    loop {
        match Frame::read(&mut input) {
            Ok(Some(frame)) => worker.take(frame),
            // The peer is gone. Threads may hang in Java, but they end with the process.
            Ok(None) => std::process::exit(0),
            Err(error) => return Err(error).context("standard input"),
        }
    }
}

/// Keeps the original standard output for frames, and redirects everything that is printed there to standard error.
fn keep_output() -> std::io::Result<File> {
    let kept: OwnedFd = rustix::io::fcntl_dupfd_cloexec(rustix::stdio::stdout(), 3)?;
    rustix::stdio::dup2_stdout(rustix::stdio::stderr())?;
    Ok(File::from(kept))
}

fn spawn(name: &str, body: impl FnOnce() + Send + 'static) -> std::io::Result<()> {
    thread::Builder::new().name(name.to_string()).stack_size(STACK_BYTES).spawn(body).map(|_| ())
}

/// The options for Java.
const OPTIONS: &[&str] = &[
    // These options keep the memory small and the speed constant. The full compiler would take 40 MB more and is no faster here.
    "-Xms8m",
    "-Xmx96m",
    "-Xss512k",
    "-XX:+UseSerialGC",
    "-XX:TieredStopAtLevel=1",
    "-XX:ReservedCodeCacheSize=32m",
    "-XX:MaxMetaspaceSize=64m",
    "-XX:MinHeapFreeRatio=10",
    "-XX:MaxHeapFreeRatio=30",
    "-XX:-UsePerfData",
    "-XX:-CreateCoredumpOnCrash",
    "-XX:ErrorFile=/dev/stderr",
    // Java must not handle signals.
    "-Xrs",
    "-Djava.awt.headless=true",
    // Refuses large objects before they fill the heap, as far as that is possible from outside. `Memory.java` does the
    // rest. Java must not exit when memory runs out: then nobody would know which JVM's answer was too large, and it would
    // be requested again.
    "-Djdk.serialFilter=maxarray=1048576;maxdepth=200;maxrefs=1000000",
    // These timeouts are the last of three time limits. The limits of each request are shorter.
    "-Dsun.rmi.transport.tcp.handshakeTimeout=10000",
    "-Dsun.rmi.transport.tcp.responseTimeout=90000000",
    // Keep connections open between readings, even if the interval is long.
    "-Dsun.rmi.transport.connectionTimeout=3600000",
    "-Djava.rmi.server.disableHttp=true",
    "-Djava.rmi.server.useCodebaseOnly=true",
    // Needed to replace the address that a JVM reports with the right one.
    "--add-opens=java.rmi/sun.rmi.transport=ALL-UNNAMED",
    "--add-opens=java.rmi/sun.rmi.transport.tcp=ALL-UNNAMED",
    "--add-opens=java.rmi/sun.rmi.server=ALL-UNNAMED",
];

/// Loads our classes and starts them.
fn load(env: &mut Env<'_>) -> jni::errors::Result<Global<JClass<'static>>> {
    let class = embed::define(env, CLASSES)?.into_iter().next();
    let class = class.ok_or(jni::errors::Error::NullPtr("there are no classes"))?;
    embed::call(env, &class, jni_str!("start"))?;
    Ok(class)
}

impl Worker {
    fn version(&self) -> String {
        let read = self.vm.attach_current_thread(|env| -> jni::errors::Result<String> {
            let version =
                env.call_static_method(&self.class, jni_str!("version"), jni_sig!("()[B"), &[])?.l()?;
            let version = env.cast_local::<JByteArray>(version)?;
            Ok(String::from_utf8_lossy(&env.convert_byte_array(&version)?).into_owned())
        });
        read.unwrap_or_default()
    }

    fn send(&self, frame: &Frame) {
        let bytes = frame.encode();
        if self.out.lock().write_all(&bytes).is_err() {
            std::process::exit(0);
        }
    }

    fn take(self: &Arc<Self>, frame: Frame) {
        match frame {
            Frame::Define { target, spec } => self.define(target, &spec),
            Frame::Forget { target } => {
                self.call_for_target(jni_str!("forget"), target);
                self.shared.lock().work.forget(target);
            }
            Frame::Ask { id, target, limit_ms, question } => {
                let limit = Duration::from_millis(u64::from(limit_ms));
                let deadline = Instant::now() + limit;
                let mut shared = self.shared.lock();
                let was_idle = shared.work.is_idle();
                shared.work.waiting.push_back(Job { id, target, limit, deadline, question });
                self.add_thread_if_needed(&mut shared);
                drop(shared);
                self.ready.notify_one();
                if was_idle {
                    self.began.notify_one();
                }
            }
            Frame::Ready { .. } | Frame::Answer { .. } => {}
        }
    }

    fn add_thread_if_needed(self: &Arc<Self>, shared: &mut Shared) {
        if shared.idle == 0 && shared.threads < THREADS_MAX && !shared.work.waiting.is_empty() {
            let this = Arc::clone(self);
            shared.threads += usize::from(spawn("jmx", move || this.serve()).is_ok());
        }
    }

    fn define(&self, target: u64, spec: &[u8]) {
        let defined = self.vm.attach_current_thread(|env| -> jni::errors::Result<()> {
            let spec = env.byte_array_from_slice(spec)?;
            let args = [JValue::Long(target.cast_signed()), JValue::Object(&spec)];
            env.call_static_method(&self.class, jni_str!("define"), jni_sig!("(J[B)V"), &args)?;
            Ok(())
        });
        if let Err(error) = defined {
            eprintln!("a target is invalid: {error}");
        }
    }

    fn call_for_target(&self, method: &'static jni::strings::JNIStr, target: u64) {
        let called = self.vm.attach_current_thread(|env| -> jni::errors::Result<()> {
            let args = [JValue::Long(target.cast_signed())];
            env.call_static_method(&self.class, method, jni_sig!("(J)V"), &args)?;
            Ok(())
        });
        if let Err(error) = called {
            eprintln!("{method}: {error}");
        }
    }

    /// The body of a thread: handles requests, and returns if there are none for some time.
    fn serve(self: &Arc<Self>) {
        while let Some(job) = self.next() {
            let answer = if Instant::now() >= job.deadline {
                late(&job)
            } else {
                let answer = self.ask(&job);
                if Instant::now() >= job.deadline && answer.first() != Some(&0) { late(&job) } else { answer }
            };
            self.shared.lock().work.end(&job, Instant::now());
            self.ready.notify_one();
            self.send(&Frame::Answer { id: job.id, answer });
        }
    }

    /// The next request whose target is free. `None` if this thread is no longer needed.
    fn next(self: &Arc<Self>) -> Option<Job> {
        let mut shared = self.shared.lock();
        loop {
            if let Some(job) = shared.work.begin() {
                // Another thread is started if needed: several requests may have relied on this idle thread, and this job may take
                // long.
                self.add_thread_if_needed(&mut shared);
                return Some(job);
            }
            shared.idle += 1;
            let waited = self.ready.wait_for(&mut shared, IDLE);
            shared.idle -= 1;
            if waited.timed_out() && shared.threads > 1 && shared.work.waiting.is_empty() {
                shared.threads -= 1;
                return None;
            }
        }
    }

    fn ask(&self, job: &Job) -> Vec<u8> {
        let asked = self.vm.attach_current_thread(|env| -> jni::errors::Result<Vec<u8>> {
            let question = env.byte_array_from_slice(&job.question)?;
            let args = [JValue::Long(job.target.cast_signed()), JValue::Object(&question)];
            let answer: JObject<'_> =
                env.call_static_method(&self.class, jni_str!("call"), jni_sig!("(J[B)[B"), &args)?.l()?;
            let answer = env.cast_local::<JByteArray>(answer)?;
            env.convert_byte_array(&answer)
        });
        asked.unwrap_or_else(|error| fault(OTHER, &format!("Java failed: {error}")))
    }

    /// The watchdog. Closes the connections of requests that take too long, so that they end. Answers requests that waited too
    /// long in the queue.
    fn watch(&self) {
        loop {
            let mut over = Vec::new();
            let mut shared = self.shared.lock();
            let work = &mut shared.work;
            let now = Instant::now();
            let (overdue, waiting): (VecDeque<Job>, VecDeque<Job>) =
                std::mem::take(&mut work.waiting).into_iter().partition(|job| now >= job.deadline);
            work.waiting = waiting;
            if !overdue.is_empty() {
                drop(shared);
                for job in overdue {
                    self.send(&Frame::Answer { id: job.id, answer: late(&job) });
                }
                continue;
            }
            for running in work.running.values_mut() {
                let again = running.closed.is_none_or(|at| now.duration_since(at) >= CLOSE_EVERY);
                if now >= running.deadline && again {
                    running.closed = Some(now);
                    over.push(running.target);
                }
            }
            if over.is_empty() {
                let running = work.running.values().map(|running| running.deadline);
                // Requests that wait now may start before the watchdog wakes up again.
                let next = running.chain(work.waiting.iter().map(|job| job.deadline)).min();
                let least = Duration::from_millis(10);
                match next {
                    Some(next) => {
                        let sleep = next.saturating_duration_since(now).clamp(least, WATCH_EVERY);
                        let _ = self.began.wait_for(&mut shared, sleep);
                    }
                    None => {
                        let _ = self.began.wait_for(&mut shared, Duration::from_secs(60));
                    }
                }
                continue;
            }
            drop(shared);
            for target in over {
                self.call_for_target(jni_str!("shut"), target);
            }
        }
    }
}

fn late(job: &Job) -> Vec<u8> {
    fault(TIMED_OUT, &format!("no answer within {:?}", job.limit))
}

fn fault(kind: u8, text: &str) -> Vec<u8> {
    let mut out = vec![kind];
    out.extend(u32::try_from(text.len()).unwrap_or(0).to_be_bytes());
    out.extend(text.as_bytes());
    out
}
