//! JVMs for the tests to monitor. They are real ones, which run the fixture in `tests/jmx`, each on its own port.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use crate::plane::free_address;

/// A running JVM. It is killed when this is dropped.
pub struct Jvm {
    process: Child,
    pub port: u16,
    _dir: tempfile::TempDir,
}

/// Options that the fixture needs to send objects that no constructor can create.
const FORGES: &str = "--add-opens=java.management/javax.management.openmbean=ALL-UNNAMED \
                      --add-exports=java.rmi/sun.rmi.server=ALL-UNNAMED --add-exports=java.rmi/sun.rmi.transport=ALL-UNNAMED \
                      --add-exports=java.rmi/sun.rmi.transport.tcp=ALL-UNNAMED";

/// Options for JVMs that end before the optimising compiler would pay off.
const SHORT_LIVED: [&str; 2] = ["-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"];

/// A port that is currently free.
pub fn free_port() -> u16 {
    free_address().rsplit_once(':').unwrap().1.parse().unwrap()
}

/// How a JVM accepts connections.
#[derive(Clone, Default)]
pub struct JmxAccess {
    /// The port. 0 means any free one.
    pub port: u16,
    /// The host name that the JVM reports, if it is not the real one.
    pub hostname: Option<String>,
    /// User and password.
    pub credentials: Option<(String, String)>,
    /// The Java runtime. `None` for the one in `PATH`.
    pub java_home: Option<PathBuf>,
    /// A key store with the certificate (PKCS #12, password `changeit`), and whether the registry uses TLS, too.
    pub tls: Option<(PathBuf, bool)>,
}

/// These files of `tests/jmx`, compiled. They are kept beside the test programs, because nextest runs each test in a process of
/// its own.
fn classes(names: &[&str], class_path: &str) -> PathBuf {
    let sources: Vec<PathBuf> =
        names.iter().map(|name| crate::in_repository("tests/jmx").join(name)).collect();
    let mut hasher = DefaultHasher::new();
    sources.iter().for_each(|source| std::fs::read(source).unwrap().hash(&mut hasher));
    let kept = std::env::current_exe().unwrap().with_file_name(format!("jmx-fixture-{:x}", hasher.finish()));
    if !kept.exists() {
        let new = tempfile::tempdir_in(kept.parent().unwrap()).unwrap();
        compile(&sources, new.path(), class_path);
        // This fails if another test was faster.
        let _ = std::fs::rename(new.path(), &kept);
    }
    kept
}

/// Compiles Java classes into a directory.
pub fn compile(sources: &[PathBuf], into: &Path, class_path: &str) {
    let mut javac = jdk_tool("javac");
    // Java 8 is the oldest supported version. Java 25 would print a warning about it.
    javac.args(["--release", "8", "-nowarn", "-Xlint:-options", "-cp"]).arg(class_path);
    javac.arg("-d").arg(into).args(sources);
    assert!(javac.status().expect("the tests need a JDK: openjdk-17-jdk-headless").success());
}

impl Jvm {
    /// Starts a JVM without a password, and waits until it is ready.
    pub fn start() -> Jvm {
        Jvm::start_as(&JmxAccess::default())
    }

    /// Starts a JVM and waits until it is ready.
    pub fn start_as(jmx_access: &JmxAccess) -> Jvm {
        Jvm::start_with(jmx_access, &[])
    }

    fn start_with(jmx_access: &JmxAccess, more: &[String]) -> Jvm {
        let port = match jmx_access.port {
            0 => free_port(),
            port => port,
        };
        let hostname = jmx_access.hostname.clone().unwrap_or_else(|| "127.0.0.1".to_string());
        let dir = tempfile::tempdir().unwrap();
        let property = |name: &str, value: &dyn std::fmt::Display| {
            format!("-Dcom.sun.management.jmxremote.{name}={value}")
        };
        let java =
            jmx_access.java_home.as_ref().map_or_else(|| PathBuf::from("java"), |home| home.join("bin/java"));
        let mut command = Command::new(java);
        command
            // Needed for forged objects. Java 8 ignores this variable and does not need it.
            .env("JDK_JAVA_OPTIONS", FORGES)
            .arg("-Xmx1g")
            .args(SHORT_LIVED)
            .arg(property("port", &port))
            // Sockets with and without TLS can't share a port.
            .arg(property(
                "rmi.port",
                &if matches!(jmx_access.tls, Some((_, false))) { free_port() } else { port },
            ))
            .arg(property("host", &"127.0.0.1"))
            .arg(property("authenticate", &jmx_access.credentials.is_some()))
            .arg(property("ssl", &jmx_access.tls.is_some()))
            .arg(format!("-Djava.rmi.server.hostname={hostname}"));
        if let Some((user, password)) = &jmx_access.credentials {
            let passwords = dir.path().join("passwords");
            let access = dir.path().join("access");
            std::fs::write(&passwords, format!("{user} {password}\n")).unwrap();
            std::fs::write(&access, format!("{user} readwrite\n")).unwrap();
            let private = std::os::unix::fs::PermissionsExt::from_mode(0o600);
            std::fs::set_permissions(&passwords, private).unwrap();
            command.arg(property("password.file", &passwords.display()));
            command.arg(property("access.file", &access.display()));
        }
        if let Some((store, registry)) = &jmx_access.tls {
            command.arg(format!("-Djavax.net.ssl.keyStore={}", store.display()));
            command.arg("-Djavax.net.ssl.keyStorePassword=changeit");
            command.arg(property("registry.ssl", registry));
        }
        command.arg("-cp").arg(classes(&["Fixture.java", "Samples.java"], "")).arg("Fixture").args(more);
        Jvm::begin(command, port, dir)
    }

    /// Starts a JVM with this many additional agents, and returns their ports.
    #[allow(dead_code, reason = "the benchmarks ask for it")]
    pub fn start_many(jmx_access: &JmxAccess, count: usize) -> (Jvm, Vec<u16>) {
        let ports: Vec<u16> = (0..count).map(|_| free_port()).collect();
        let more: Vec<String> = ports.iter().map(u16::to_string).collect();
        (Jvm::start_with(jmx_access, &more), ports)
    }

    /// Starts a JVM with one additional agent, and returns its port. `guard` accepts any login, counts the logins, and uses
    /// TLS, but its registry does not. `trap` is not an agent: its registry returns an object of an unknown class.
    pub fn start_beside(jmx_access: &JmxAccess, agent: &str) -> (Jvm, u16) {
        let port = free_port();
        (Jvm::start_with(jmx_access, &[format!("{agent}={port}")]), port)
    }

    /// Its process id.
    #[allow(dead_code, reason = "the benchmarks ask for it")]
    pub fn pid(&self) -> u32 {
        self.process.id()
    }

    /// The fixture's MBeans behind Jolokia, in a Jetty.
    pub fn jolokia() -> Jvm {
        Jvm::jolokia_as(&JmxAccess::default())
    }

    /// The same, with user and password, and with TLS if `jmx_access` says so.
    pub fn jolokia_as(jmx_access: &JmxAccess) -> Jvm {
        let jars =
            ["http", "io", "security", "server", "servlet", "util"].map(|part| format!("jetty9-{part}"));
        let jars = jars.iter().map(String::as_str).chain(["jolokia-core", "json-simple", "servlet-api"]);
        let jars: Vec<String> = jars.map(|jar| format!("/usr/share/java/{jar}.jar")).collect();
        for jar in &jars {
            assert!(Path::new(jar).exists(), "{jar}: the tests need libjolokia-core-java and libjetty9-java");
        }
        let jars = jars.join(":");
        let classes = classes(&["Fixture.java", "Samples.java", "JolokiaFixture.java"], &jars);
        let class_path = format!("{jars}:{}", classes.display());
        let port = free_port();
        let mut command = Command::new("java");
        command.args(SHORT_LIVED);
        command.args(["-Xmx256m", "-cp", &class_path, "JolokiaFixture", &port.to_string()]);
        if let Some((user, password)) = &jmx_access.credentials {
            command.args([user, password]);
        }
        if let Some((store, _)) = &jmx_access.tls {
            command.arg(store);
        }
        Jvm::begin(command, port, tempfile::tempdir().unwrap())
    }

    /// A Tomcat with one application. Also returns its HTTP port.
    pub fn tomcat() -> (Jvm, u16) {
        let home = Path::new("/usr/share/tomcat10");
        assert!(
            home.join("bin/bootstrap.jar").exists(),
            "the tests need tomcat10-common and libtomcat10-java"
        );
        let dir = tempfile::tempdir().unwrap();
        for part in ["conf", "logs", "temp", "webapps/ROOT", "work"] {
            std::fs::create_dir_all(dir.path().join(part)).unwrap();
        }
        let port = free_port();
        let http = free_port();
        let server = format!(
            "<Server port='-1'><Listener className='org.apache.catalina.mbeans.GlobalResourcesLifecycleListener'/>\
             <GlobalNamingResources><Resource name='jdbc/shop' type='javax.sql.DataSource' url='jdbc:none' maxTotal='7'/>\
             </GlobalNamingResources><Service name='Catalina'><Connector port='{http}' address='127.0.0.1'/><Engine name='Catalina' \
             defaultHost='localhost'><Host name='localhost' appBase='webapps'/></Engine></Service></Server>"
        );
        std::fs::write(dir.path().join("conf/server.xml"), server).unwrap();
        std::fs::write(dir.path().join("webapps/ROOT/index.html"), "here").unwrap();
        let web = "<web-app xmlns='https://jakarta.ee/xml/ns/jakartaee' version='5.0'><servlet><servlet-name>default</servlet-name><servlet-class>\
                   org.apache.catalina.servlets.DefaultServlet</servlet-class></servlet><servlet-mapping><servlet-name>default</servlet-name>\
                   <url-pattern>/</url-pattern></servlet-mapping></web-app>";
        std::fs::write(dir.path().join("conf/web.xml"), web).unwrap();
        let mut command = Command::new("java");
        command
            .args(["-Xmx256m", "-cp"])
            .arg(format!("{0}/bin/bootstrap.jar:{0}/bin/tomcat-juli.jar", home.display()))
            .arg(format!("-Dcatalina.home={}", home.display()))
            .arg(format!("-Dcatalina.base={}", dir.path().display()))
            .arg(format!("-Djava.io.tmpdir={}", dir.path().join("temp").display()))
            .args(["authenticate", "ssl"].map(|what| format!("-Dcom.sun.management.jmxremote.{what}=false")))
            .args(["port", "rmi.port"].map(|what| format!("-Dcom.sun.management.jmxremote.{what}={port}")))
            .args(["-Dcom.sun.management.jmxremote.host=127.0.0.1", "-Djava.rmi.server.hostname=127.0.0.1"])
            .args(["org.apache.catalina.startup.Bootstrap", "start"])
            .stdout(Stdio::null())
            .stderr(Stdio::null());
        let process = command.spawn().expect("the tests need Java");
        (Jvm { process, port, _dir: dir }, http)
    }

    /// Starts a program that prints when it is ready.
    fn begin(mut command: Command, port: u16, dir: tempfile::TempDir) -> Jvm {
        let mut process = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("the tests need Java: openjdk-17-jdk-headless");
        let mut line = String::new();
        BufReader::new(process.stdout.take().unwrap()).read_line(&mut line).unwrap();
        assert_eq!(line.trim(), "READY", "port {port}");
        Jvm { process, port, _dir: dir }
    }

    /// Kills the process, like a crash.
    pub fn kill(mut self) {
        self.process.kill().unwrap();
        self.process.wait().unwrap();
    }

    /// Stops the process with SIGSTOP, or continues it.
    pub fn freeze(&self, freeze: bool) {
        let signal = if freeze { rustix::process::Signal::STOP } else { rustix::process::Signal::CONT };
        rustix::process::kill_process(rustix::process::Pid::from_child(&self.process), signal).unwrap();
    }
}

impl Drop for Jvm {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// Creates a key store with a new certificate for `127.0.0.1`, and returns the certificate as PEM.
pub fn key_store(dir: &Path, name: &str) -> (PathBuf, String) {
    key_store_for(dir, name, "ip:127.0.0.1")
}

/// The same for another host: `dns:NAME` or `ip:ADDRESS`.
pub fn key_store_for(dir: &Path, name: &str, host: &str) -> (PathBuf, String) {
    let host = format!("san={host}");
    let store = dir.join(format!("{name}.p12"));
    let path = store.to_str().unwrap();
    // Uses an encryption that Java 8 can read.
    let with = [
        "-J-Dkeystore.pkcs12.legacy",
        "-keystore",
        path,
        "-storetype",
        "PKCS12",
        "-storepass",
        "changeit",
        "-alias",
        "jvm",
    ];
    let make = ["-genkeypair", "-keyalg", "EC", "-dname", "CN=jvm", "-ext", &host, "-validity", "30"];
    keytool(&[&make[..], &with[..]].concat());
    let pem = keytool(&[&["-exportcert", "-rfc"][..], &with[..]].concat());
    (store, pem)
}

/// The same key store in the older format JKS.
pub fn jks(store: &Path) -> PathBuf {
    let made = store.with_extension("jks");
    keytool(&[
        "-importkeystore",
        "-srckeystore",
        store.to_str().unwrap(),
        "-srcstorepass",
        "changeit",
        "-destkeystore",
        made.to_str().unwrap(),
        "-deststoretype",
        "JKS",
        "-deststorepass",
        "changeit",
    ]);
    made
}

fn jdk_tool(name: &str) -> Command {
    let mut command = Command::new(name);
    command.args(SHORT_LIVED.map(|option| format!("-J{option}")));
    command
}

fn keytool(arguments: &[&str]) -> String {
    let printed = jdk_tool("keytool").args(arguments).output().unwrap();
    assert!(printed.status.success(), "{}", String::from_utf8_lossy(&printed.stdout));
    String::from_utf8_lossy(&printed.stdout).into_owned()
}
