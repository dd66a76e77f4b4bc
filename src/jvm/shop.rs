//! The JVM that the demo monitors. It runs in its own process, independent of the child that talks to JVMs.

use std::io::{Read, Write};
use std::path::Path;
use std::process::ExitCode;
use std::thread;

use anyhow::anyhow;
use jni::jni_str;

use super::embed;

/// Compiled from `java/demo`. The interface comes first.
const CLASSES: &[u8] = include_bytes!("java/demo.bin");

/// Runs the JVM, with its JMX agent on a port of the loopback address, until standard input ends.
pub fn run(libjvm: &Path, port: u16) -> ExitCode {
    match serve(libjvm, port) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{error:#}");
            ExitCode::from(1)
        }
    }
}

fn serve(libjvm: &Path, port: u16) -> anyhow::Result<()> {
    let port = port.to_string();
    let options =
        ["-Xms8m", "-Xmx24m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData", "-Xrs"];
    let options = options.into_iter().map(str::to_string).chain([
        agent_option("port", &port),
        agent_option("rmi.port", &port),
        agent_option("host", "127.0.0.1"),
        agent_option("authenticate", "false"),
        agent_option("ssl", "false"),
        "-Djava.rmi.server.hostname=127.0.0.1".to_string(),
    ]);
    let vm = embed::start(libjvm, options)?;
    thread::spawn(|| {
        // Standard input ends when the parent process is gone, and this process then exits too.
        let _ = std::io::copy(&mut std::io::stdin().lock().take(u64::MAX), &mut std::io::sink());
        std::process::exit(0);
    });
    println!("READY");
    std::io::stdout().flush()?;
    vm.attach_current_thread(|env| {
        let classes = embed::define(env, CLASSES)?;
        let shop = classes.last().ok_or(jni::errors::Error::NullPtr("there are no classes"))?;
        embed::call(env, shop, jni_str!("run"))
    })
    .map_err(|error| anyhow!("the JVM ended: {error}"))
}

fn agent_option(name: &str, value: &str) -> String {
    format!("-Dcom.sun.management.jmxremote.{name}={value}")
}
