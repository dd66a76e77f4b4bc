//! Finds the JVMs of hosts, and offers to watch those that have a port for JMX.

use std::collections::BTreeSet;
use std::io::IsTerminal as _;
use std::ops::RangeInclusive;

use futures::{StreamExt as _, stream};
use rscaler_client::Client;
use rscaler_types::{Kind, Name, TryCounter};
use serde_json::{Value, json};

use super::trust::{AT_ONCE, is_confirmed};
use super::{AddArgs, Host};
use crate::failure::Failure;
use crate::output::cell;

const PROFILES_MAX: usize = 10_000;
/// The ports that are advised. `find_jvms.sh` says which of them are taken.
const ADVISED_PORTS: RangeInclusive<u16> = 9010..=0x23FF;

/// The flags that let a JVM be read through the SSH connection of its host.
fn flags(port: u16) -> String {
    format!(
        "-Dcom.sun.management.jmxremote.port={port} -Dcom.sun.management.jmxremote.rmi.port={port} \
         -Dcom.sun.management.jmxremote.host=127.0.0.1 -Djava.rmi.server.hostname=127.0.0.1 \
         -Dcom.sun.management.jmxremote.authenticate=false -Dcom.sun.management.jmxremote.ssl=false"
    )
}

/// A JVM that runs on a host.
#[derive(PartialEq, Debug)]
struct Jvm {
    pid: u32,
    /// What its profile is called, unless that name is taken.
    name: String,
    access: Access,
    /// If it has no port: one that nothing else on its host has, or is advised to take.
    free_port: Option<u16>,
}

#[derive(PartialEq, Debug)]
enum Access {
    /// A profile with this transport and port reads it.
    Open(&'static str, u16),
    /// The same, but it wants a password or has a certificate.
    Guarded(&'static str, u16),
    /// Its Jolokia can't be reached from a peer.
    Local(u16),
    None,
}

impl Jvm {
    /// Reads a line of `find_jvms.sh`.
    fn parse(line: &str) -> Option<Jvm> {
        let [pid, protocol, port, host, is_guarded, main] = line.splitn(6, ' ').collect::<Vec<_>>()[..]
        else {
            return None;
        };
        let is_local = matches!(host, "localhost" | "127.0.0.1");
        let transport = match protocol {
            "rmi" if is_local || matches!(host, "*" | "0.0.0.0") => "rmi-over-ssh",
            "rmi" => "rmi",
            _ => "jolokia",
        };
        let access = match port.parse().unwrap_or(0) {
            0 => Access::None,
            port if transport == "jolokia" && is_local => Access::Local(port),
            port if is_guarded == "1" => Access::Guarded(transport, port),
            port => Access::Open(transport, port),
        };
        Some(Jvm { pid: pid.parse().ok()?, name: name_of(main), access, free_port: None })
    }

    fn port(&self) -> Option<u16> {
        match self.access {
            Access::Open(_, port) | Access::Guarded(_, port) | Access::Local(port) => Some(port),
            Access::None => None,
        }
    }

    fn status(&self) -> String {
        match self.access {
            Access::Open(_, port) => format!("port {port}"),
            Access::Guarded(transport, port) => format!(
                "port {port} wants a login or TLS: make a jvm-profile with `port: {port}`, `transport: {transport}` and its \
                 `user`, `password` or `tls`, and name it in the host's `jvms`"
            ),
            Access::Local(port) => {
                format!("Jolokia listens only on localhost:{port}: give it `host=0.0.0.0`")
            }
            Access::None => match self.free_port {
                Some(port) => format!("no port for JMX; {port} is free"),
                None => "no port for JMX".to_string(),
            },
        }
    }
}

/// The JVMs in the output of `find_jvms.sh`, without those that are watched. A watched port is not free while its JVM is down.
fn unwatched(output: &str, is_watched: impl Fn(u16) -> bool) -> Vec<Jvm> {
    let mut jvms: Vec<_> = output.lines().filter_map(Jvm::parse).collect();
    let listening =
        output.lines().filter_map(|line| u16::from_str_radix(line.strip_prefix("listens ")?, 16).ok());
    let taken: BTreeSet<_> = listening.chain(jvms.iter().filter_map(Jvm::port)).collect();
    let mut free = ADVISED_PORTS.filter(|port| !taken.contains(port) && !is_watched(*port));
    for jvm in jvms.iter_mut().filter(|jvm| jvm.access == Access::None) {
        jvm.free_port = free.next();
    }
    jvms.retain(|jvm| !jvm.port().is_some_and(&is_watched));
    jvms
}

/// `tomcat` for Tomcat's main class, `shop` for `shop-1.2.jar`, and `kafka` for `kafka.Kafka`.
fn name_of(main: &str) -> String {
    let archive = main.strip_suffix(".jar").or(main.strip_suffix(".war"));
    let name = match archive {
        _ if main.starts_with("org.apache.catalina.") => "tomcat".to_string(),
        Some(stem) => {
            let words =
                stem.split(['-', '_']).take_while(|word| !word.starts_with(|c: char| c.is_ascii_digit()));
            words.collect::<Vec<_>>().join("-")
        }
        None => main.rsplit('.').next().unwrap_or_default().to_string(),
    };
    Some(format!("{:.40}", name.to_lowercase()))
        .filter(|it| Name::new(it).is_ok())
        .unwrap_or_else(|| "java".to_string())
}

/// The JVMs of a host that its host does not name yet. A search that fails is told, and fails nothing else.
async fn find(client: &Client, host: &Host, profiles: &[Value]) -> Result<Vec<Jvm>, Failure> {
    let script = include_str!("find_jvms.sh");
    let counter = json!({"name": "find-jvms", "type": "ssh", "script": script, "timeout": "10s", "clusters": [host.cluster]});
    let asked =
        TryCounter { counter: Some(counter), node: Name::new(&host.name).ok(), ..TryCounter::default() };
    let trial = client.try_counter(&asked).await?;
    let Some(output) = trial.output.filter(|output| output.exit_code == Some(0)) else {
        return Err(Failure::Failed(trial.failure.unwrap_or_default()));
    };
    if output.stdout.lines().all(|line| Jvm::parse(line).is_none()) {
        return Ok(Vec::new());
    }
    let named = jvms_of(client, host).await?;
    let has_port = |profile: &Value, port: u16| {
        profile["port"] == port
            || profile["url"].as_str().is_some_and(|url| url.contains(&format!(":{port}/")))
    };
    let own: Vec<_> = profiles.iter().filter(|profile| named.contains(&profile["name"])).collect();
    Ok(unwatched(&output.stdout, |port| own.iter().any(|profile| has_port(profile, port))))
}

async fn jvms_of(client: &Client, host: &Host) -> Result<Vec<Value>, Failure> {
    let node: Value = client.get(Kind::Node, &host.name).await?;
    Ok(node["jvms"].as_array().cloned().unwrap_or_default())
}

/// Lists the JVMs of the hosts, and gives the open ones to their hosts if the user wants that. Returns whether it has.
pub(super) async fn offer(client: &Client, args: &AddArgs, hosts: Vec<&Host>) -> Result<bool, Failure> {
    let mut profiles: Vec<Value> = client.list(Kind::JvmProfile, None, PROFILES_MAX).await?;
    let searches: Vec<_> = hosts.iter().map(|host| find(client, host, &profiles)).collect();
    let mut found = Vec::new();
    for (host, jvms) in hosts.iter().zip(stream::iter(searches).buffered(AT_ONCE).collect::<Vec<_>>().await) {
        match jvms {
            Ok(jvms) => found.extend(jvms.into_iter().map(|jvm| (*host, jvm))),
            Err(why) => eprintln!(
                "{} could not be searched for JVMs: {}",
                host.name,
                cell(&why.message().unwrap_or_default())
            ),
        }
    }
    if found.is_empty() {
        return Ok(false);
    }
    eprintln!("JVMs that are not watched:");
    found.iter().for_each(|(host, jvm)| {
        eprintln!("  {}  {} (process {}): {}", host.name, jvm.name, jvm.pid, jvm.status())
    });
    let advised: BTreeSet<_> = found.iter().filter_map(|(_, jvm)| jvm.free_port).collect();
    if !advised.is_empty() {
        eprintln!("These flags give a JVM its free port. Every user of its host can then control it:");
        advised.into_iter().for_each(|port| eprintln!("  {}", flags(port)));
    }
    found.retain(|(_, jvm)| matches!(jvm.access, Access::Open(..)));
    if found.is_empty() {
        return Ok(false);
    }
    let may_ask = !args.yes && std::io::stdin().is_terminal() && std::io::stderr().is_terminal();
    if !(args.jvms || may_ask && is_confirmed(false, "Watch those with a port").await) {
        eprintln!("Repeat this with --jvms to watch those with a port.");
        return Ok(false);
    }
    for (host, jvm) in found {
        let Access::Open(transport, port) = jvm.access else { continue };
        let mut jvms = jvms_of(client, host).await?;
        let profile = profile(client, &mut profiles, &jvm.name, (transport, port)).await?;
        jvms.extend((!jvms.contains(&profile)).then_some(profile));
        client.patch(Kind::Node, &host.name, &json!({"jvms": jvms})).await?;
        eprintln!("JVM `{}` of `{}` is now watched", jvm.name, host.name);
    }
    Ok(true)
}

/// The name of a profile for a JVM. Equal JVMs of several hosts share one, and none that exists is changed.
async fn profile(
    client: &Client,
    all: &mut Vec<Value>,
    name: &str,
    (transport, port): (&str, u16),
) -> Result<Value, Failure> {
    let fits = |it: &Value| {
        it["port"] == port && it["transport"] == transport && it["user"].is_null() && it["tls"] != true
    };
    let numbered = (2..).map(|number| format!("{name}-{port}-{number}"));
    let mut names = [name.to_string(), format!("{name}-{port}")].into_iter().chain(numbered);
    let name =
        names.find(|name| all.iter().find(|it| it["name"] == *name).is_none_or(fits)).unwrap_or_default();
    if all.iter().all(|it| it["name"] != name) {
        let document = json!({"name": name, "port": port, "transport": transport});
        all.push(client.create(Kind::JvmProfile, &document).await?);
        eprintln!("jvm-profile `{name}` created");
    }
    Ok(name.into())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    /// What `find_jvms.sh` prints if this folder is `/proc`.
    fn search(root: &std::path::Path) -> String {
        let script = include_str!("find_jvms.sh").replace("/proc/", &format!("{}/", root.display()));
        let printed = std::process::Command::new("sh").args(["-c", &script]).output().unwrap().stdout;
        String::from_utf8(printed).unwrap()
    }

    #[test]
    fn each_jvm_without_a_port_is_advised_one_that_is_free() {
        let root = tempfile::tempdir().unwrap();
        std::fs::create_dir(root.path().join("net")).unwrap();
        // Something listens at 9010 and 9011. The host is only a client of port 9014.
        let tcp = "0: 0100007F:2332 00000000:0000 0A\n1: 0100007F:9000 0100007F:2336 01\n";
        std::fs::write(root.path().join("net/tcp"), tcp).unwrap();
        std::fs::write(root.path().join("net/tcp6"), "0: 0000:2333 0000:0000 0A\n").unwrap();
        let output = search(root.path()) + "1 - 0 - 0 A\n2 rmi 9012 * 0 Starting\n3 - 0 - 0 B\n";
        let advised: Vec<_> =
            unwatched(&output, |port| port == 9013).iter().map(|jvm| jvm.free_port).collect();
        assert_eq!(advised, [Some(9014), None, Some(9015)]);
    }

    #[test]
    fn the_flags_of_a_jvm_say_how_it_is_read() {
        let jmx = |flags: &str| flags.replace('%', "-Dcom.sun.management.jmxremote.");
        let open = Access::Open("rmi-over-ssh", 9010);
        for (arguments, name, access) in [
            (
                format!("-cp /a.jar {} org.apache.catalina.startup.Bootstrap start", flags(9010)),
                "tomcat",
                open,
            ),
            (
                jmx("%port=1 %ssl=false -jar /opt/Shop-Web-1.2.jar %authenticate=false"),
                "shop-web",
                Access::Guarded("rmi-over-ssh", 1),
            ),
            (
                jmx("%port=1 %port=2 %host=10.0.0.1 %ssl=false %authenticate=false kafka.Kafka"),
                "kafka",
                Access::Open("rmi", 2),
            ),
            (
                "-javaagent:/jolokia-jvm.jar=host=*,port=7 a.Main".to_string(),
                "main",
                Access::Open("jolokia", 7),
            ),
            ("-javaagent:/jolokia.jar a.$".to_string(), "java", Access::Local(8778)),
            ("-Dpassword=secret -jar app.jar".to_string(), "app", Access::None),
        ] {
            let root = tempfile::tempdir().unwrap();
            std::fs::create_dir(root.path().join("7")).unwrap();
            std::fs::write(root.path().join("7/comm"), "java\n").unwrap();
            std::fs::write(root.path().join("7/cmdline"), format!("java {arguments} ").replace(' ', "\0"))
                .unwrap();
            let printed = search(root.path());
            assert_eq!(
                Jvm::parse(printed.trim_end()),
                Some(Jvm { pid: 7, name: name.to_string(), access, free_port: None }),
                "{printed}"
            );
        }
    }
}
