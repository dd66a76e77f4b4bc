//! Reads what the search for JVMs has printed, and says how each JVM can be identified and read.

use rscaler_types::{FoundJvm, Name};
use serde_json::{Value, json};

/// The script that lists the JVMs of a host.
pub(super) const SEARCH: &str =
    concat!(include_str!("../../../../src/jvm/hsperfdata/origin.sh"), include_str!("find_jvms.sh"));

/// A JVM that runs on a host.
#[derive(PartialEq, Debug)]
pub(super) struct Jvm {
    pub(super) pid: u32,
    /// Its main class, or the name of its JAR.
    main: Option<String>,
    /// Its service or its container.
    unit: Option<String>,
    origin: Origin,
    agent: Option<Agent>,
    /// A value for a profile's field `process` that matches only this JVM, even after the JVM restarts.
    process: Option<String>,
}

/// What has started a JVM.
#[derive(PartialEq, Debug)]
enum Origin {
    /// A long-running system service that exists to run this JVM.
    Service,
    /// A timer, a oneshot unit or cron. Such a JVM is meant to end.
    Job,
    Other,
}

/// The JMX listener of a JVM.
#[derive(PartialEq, Debug)]
struct Agent {
    is_jolokia: bool,
    host: String,
    port: u16,
    /// Whether the listener requires a password or has a certificate.
    is_guarded: bool,
}

impl Agent {
    /// Returns the fields of each profile that may reach this listener, the best one first.
    fn profiles(&self) -> Vec<Value> {
        let Agent { host, port, .. } = self;
        let (protocol, url) = match self.is_jolokia {
            true => ("jolokia", format!("http://{host}:{port}/jolokia/")),
            false => ("rmi", format!("service:jmx:rmi:///jndi/rmi://{host}:{port}/jmxrmi")),
        };
        let over_ssh = format!("{protocol}-over-ssh");
        let direct = json!({"transport": protocol, "port": port});
        match host.as_str() {
            "localhost" | "127.0.0.1" => vec![json!({"transport": over_ssh, "port": port})],
            // Also offer a direct connection, because the host may forbid SSH port forwarding.
            "*" | "0.0.0.0" => vec![json!({"transport": over_ssh, "port": port}), direct],
            // Offer the profile with the listener's address last. Other hosts can't share it, but it also works behind a jump host.
            _ => vec![direct, json!({"transport": over_ssh, "url": url})],
        }
    }
}

impl Jvm {
    /// Reads a line of `find_jvms.sh`.
    fn parse(line: &str) -> Option<Jvm> {
        let [pid, protocol, port, host, is_guarded, origin, unit, main] =
            line.splitn(8, ' ').collect::<Vec<_>>()[..]
        else {
            return None;
        };
        let agent = port.parse().ok().filter(|port| *port != 0).map(|port| Agent {
            is_jolokia: protocol == "jolokia",
            host: host.to_string(),
            port,
            is_guarded: is_guarded == "1",
        });
        let origin = match origin {
            "service" => Origin::Service,
            "job" => Origin::Job,
            _ => Origin::Other,
        };
        Some(Jvm {
            pid: pid.parse().ok()?,
            main: known(main),
            unit: known(unit),
            origin,
            agent,
            process: None,
        })
    }

    /// Returns the preferred name for this JVM's profile.
    pub(super) fn name(&self) -> String {
        name_of(self.main.as_deref().unwrap_or_default())
    }

    fn matches(&self, process: &str) -> bool {
        self.main.iter().chain(&self.unit).any(|text| is_like(text, process))
    }

    pub(super) fn is_read_by(&self, profile: &Value) -> bool {
        self.agent.as_ref().is_some_and(|agent| has_port(profile, agent.port))
            || profile["process"].as_str().is_some_and(|process| self.matches(process))
    }

    /// Returns the fields of each profile that may read this JVM, the best one first.
    pub(super) fn profiles(&self) -> Vec<Value> {
        if self.origin == Origin::Job {
            return Vec::new();
        }
        let with_jmx = self.agent.iter().filter(|agent| !agent.is_guarded).flat_map(Agent::profiles);
        let without =
            self.process.iter().map(|process| json!({"transport": "hsperfdata", "process": process}));
        with_jmx.chain(without).collect()
    }

    /// The JVM as the API shows it.
    pub(super) fn show(&self, watched_as: Option<Name>) -> FoundJvm {
        FoundJvm {
            pid: self.pid,
            name: self.name(),
            main: self.main.clone(),
            unit: self.unit.clone(),
            process: self.process.clone(),
            port: self.agent.as_ref().map(|agent| agent.port),
            status: self.status(),
            watched_as,
            is_watchable: !self.profiles().is_empty(),
        }
    }

    pub(super) fn status(&self) -> String {
        match (&self.agent, &self.process) {
            _ if self.origin == Origin::Job => format!(
                "a job of {} has started it, so it is left out: its end would be an alert. If it is meant to last, make a \
                 jvm-profile, and name it in the host's `jvms`",
                self.unit.as_deref().unwrap_or("a timer")
            ),
            (Some(agent @ Agent { port, is_guarded: true, .. }), _) => format!(
                "port {port} wants a login or TLS. For its MBeans, give its jvm-profile `port: {port}`, `transport: {}` and its \
                 `user`, `password` or `tls`",
                agent.profiles()[0]["transport"].as_str().unwrap_or_default()
            ),
            (Some(agent), _) => format!("port {}", agent.port),
            (None, Some(_)) => "no port for JMX, so its hsperfdata file is to be read".to_string(),
            (None, None) => "no port for JMX, and neither its class nor its unit distinguishes it from the others: make a jvm-profile with \
                             `transport: hsperfdata` and one of its arguments as `process`, and name it in the host's `jvms`"
                .to_string(),
        }
    }
}

fn has_port(profile: &Value, port: u16) -> bool {
    profile["port"] == port || profile["url"].as_str().is_some_and(|url| url.contains(&format!(":{port}/")))
}

/// The script writes `-` for a field that it does not know.
fn known(text: &str) -> Option<String> {
    (text != "-").then(|| text.to_string())
}

/// Whether `text` is `pattern`, in which `*` stands for any text.
fn is_like(text: &str, pattern: &str) -> bool {
    let Some((first, rest)) = pattern.split_once('*') else { return text == pattern };
    let (middle, last) = rest.rsplit_once('*').unwrap_or(("", rest));
    let Some(inner) = text.strip_prefix(first).and_then(|text| text.strip_suffix(last)) else { return false };
    middle.split('*').try_fold(inner, |left, part| Some(left.split_once(part)?.1)).is_some()
}

/// Replaces the version in a file name with `*`, so that a profile still matches after an upgrade: `shop-1.2.jar` becomes `shop-*.jar`.
fn any_version(main: &str) -> Option<String> {
    let (stem, ending) = main.rsplit_once('.').filter(|(_, ending)| ["jar", "war"].contains(ending))?;
    let mut marks = stem.match_indices(['-', '_']).map(|(at, _)| at + 1);
    let version = marks.find(|at| stem[*at..].starts_with(|c: char| c.is_ascii_digit()))?;
    Some(format!("{}*.{ending}", &stem[..version]))
}

/// The JVMs in the output of `find_jvms.sh`.
pub(super) fn parse_all(output: &str) -> Vec<Jvm> {
    let mut jvms: Vec<_> = output.lines().filter_map(Jvm::parse).collect();
    let processes: Vec<_> = jvms.iter().map(|jvm| unique_process(jvm, &jvms)).collect();
    jvms.iter_mut().zip(processes).for_each(|(jvm, process)| jvm.process = process);
    jvms
}

/// A value for the field `process` of a profile that matches only one of `jvms`.
fn unique_process(jvm: &Jvm, jvms: &[Jvm]) -> Option<String> {
    // A service's own unit comes first, because its JAR may also be run by hand or by a job. Any other unit comes last: it may be
    // that of cron or sshd, in which any JVM can start.
    let own_unit =
        jvm.unit.clone().filter(|unit| jvm.origin == Origin::Service && unit.ends_with(".service"));
    let mut choices =
        [own_unit, jvm.main.as_deref().and_then(any_version), jvm.main.clone(), jvm.unit.clone()]
            .into_iter()
            .flatten();
    choices.find(|process| jvms.iter().filter(|other| other.matches(process)).count() == 1)
}

/// Derives a short name from a main class or a JAR: `tomcat` for Tomcat's main class, `shop` for `shop-1.2.jar`, and `kafka` for
/// `kafka.Kafka`.
fn name_of(main: &str) -> String {
    let archive = main.strip_suffix(".jar").or(main.strip_suffix(".war"));
    let name = match archive {
        _ if main.starts_with("org.apache.catalina.") => "tomcat".to_string(),
        _ if main.starts_with("org.apache.zookeeper.server.") => "zookeeper".to_string(),
        Some(stem) => {
            let words =
                stem.split(['-', '_']).take_while(|word| !word.starts_with(|c: char| c.is_ascii_digit()));
            words.collect::<Vec<_>>().join("-")
        }
        None => main.rsplit('.').next().unwrap_or_default().to_string(),
    };
    Some(format!("{:.40}", name.to_lowercase()))
        .filter(|name| Name::new(name).is_ok())
        .unwrap_or_else(|| "java".to_string())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    /// The JVMs of a host whose Java processes have these units and arguments. `%` stands for the prefix of JMX's options.
    fn search(processes: &[(&str, &str)]) -> Vec<Jvm> {
        let root = tempfile::tempdir().unwrap();
        for (pid, (unit, arguments)) in processes.iter().enumerate() {
            let folder = root.path().join(pid.to_string());
            let arguments = format!("java {arguments} ").replace('%', "-Dcom.sun.management.jmxremote.");
            std::fs::create_dir(&folder).unwrap();
            std::fs::write(folder.join("comm"), "java\n").unwrap();
            std::fs::write(folder.join("cgroup"), format!("0::/system.slice/{unit}\n")).unwrap();
            std::fs::write(folder.join("cmdline"), arguments.replace(' ', "\0")).unwrap();
        }
        let script = SEARCH.replace("/proc/", &format!("{}/", root.path().display()));
        let systemctl = "timeout() { case $* in *once*) echo Type=oneshot ActiveState=activating ;; \
                         *daemon*) echo Type=oneshot ActiveState=active ;; *nightly*) echo TriggeredBy=a.timer ;; esac; }";
        let script = format!("{systemctl}\n{script}");
        let printed = std::process::Command::new("sh").args(["-c", &script]).output().unwrap().stdout;
        parse_all(&String::from_utf8(printed).unwrap())
    }

    #[test]
    fn a_jvm_without_a_port_is_chosen_by_what_no_other_has() {
        let jvms = search(&[
            ("cron.service", "-jar /opt/shop-1.2.jar"),
            ("blue.service", "-cp a.jar a.Main"),
            ("green.service", "-cp a.jar a.Main"),
            ("session-1.scope", "a.Twin one"),
            ("session-1.scope", "a.Twin two"),
        ]);
        let processes: Vec<_> = jvms.iter().map(|jvm| jvm.process.as_deref()).collect();
        assert_eq!(processes, [Some("shop-*.jar"), Some("blue.service"), Some("green.service"), None, None]);
        let watched: Vec<_> =
            jvms.iter().map(|jvm| jvm.is_read_by(&json!({"process": "*e*n*ice"}))).collect();
        assert_eq!(watched, [false, false, true, false, false]);
    }

    #[test]
    fn a_service_is_chosen_by_its_unit_and_a_job_is_left_out() {
        let jvms = search(&[
            ("shop.service", "-jar shop-1.jar"),
            ("daemon.service", "a.Daemon"),
            ("once.service", "a.Once"),
            ("nightly.service", "%port=1 %ssl=false %authenticate=false a.Report"),
        ]);
        let processes =
            Vec::from_iter(jvms.iter().flat_map(Jvm::profiles).map(|profile| profile["process"].clone()));
        assert_eq!(processes, ["shop.service", "daemon.service"]);
        assert!(jvms[3].status().contains("a job of nightly.service has started it"));
    }

    #[test]
    fn the_flags_of_a_jvm_say_how_it_is_read() {
        let open = "%ssl=false %authenticate=false";
        for (arguments, name, port, transports) in [
            (
                format!(
                    "-cp /a.jar %port=9010 %host=127.0.0.1 {open} org.apache.catalina.startup.Bootstrap start"
                ),
                "tomcat",
                Some(9010),
                "rmi-over-ssh hsperfdata",
            ),
            (
                "%port=1 %ssl=false -jar /opt/Shop-Web-1.2.jar %authenticate=false".to_string(),
                "shop-web",
                Some(1),
                "hsperfdata",
            ),
            (
                format!("%port=1 %port=2 %host=10.0.0.1 {open} kafka.Kafka"),
                "kafka",
                Some(2),
                "rmi rmi-over-ssh hsperfdata",
            ),
            (
                "-javaagent:/jolokia-jvm.jar=host=*,port=7 a.Main".to_string(),
                "main",
                Some(7),
                "jolokia-over-ssh jolokia hsperfdata",
            ),
            ("-javaagent:/jolokia.jar a.$".to_string(), "java", Some(8778), "jolokia-over-ssh hsperfdata"),
            ("@arguments secret".to_string(), "java", None, "hsperfdata"),
            ("@arguments -jar app.jar".to_string(), "app", None, "hsperfdata"),
            ("--module=shop/a.Main secret".to_string(), "main", None, "hsperfdata"),
            ("--limit-modules java.base a.Main".to_string(), "main", None, "hsperfdata"),
            ("-Dpassword=secret -jar app.jar".to_string(), "app", None, "hsperfdata"),
        ] {
            let jvm = search(&[("a.service", &arguments)]).remove(0);
            let profiles = jvm.profiles();
            let found =
                Vec::from_iter(profiles.iter().map(|fields| fields["transport"].as_str().unwrap())).join(" ");
            assert_eq!(
                (jvm.name().as_str(), jvm.agent.map(|agent| agent.port), found.as_str()),
                (name, port, transports)
            );
        }
    }
}
