//! The scripts of the shipped actions for HAProxy and nginx, with the real programs and without a control plane.

use std::fs;
use std::process::{Child, Command, Output, Stdio};
use std::time::Duration;

use rscaler_test_support::tools::program;
use rscaler_test_support::wait::eventually;
use tempfile::TempDir;

const TWO_HOSTS: &str = "web01 127.0.1.1\nweb02 127.0.1.2";

/// A running load balancer whose file for `web` is `file`.
struct Balancer {
    name: &'static str,
    file: &'static str,
    directory: TempDir,
    master: Child,
}

impl Balancer {
    async fn haproxy(backend: &str) -> Balancer {
        let main = "defaults\n mode http\n timeout connect 2s\n timeout client 2s\n timeout server 2s\n\
                    frontend shop\n bind DIR/socket\n default_backend web\n";
        let arguments = ["-W", "-f", "DIR/haproxy.cfg", "-f", "DIR/conf.d", "-p", "DIR/pid"];
        Balancer::start("haproxy", [("haproxy.cfg", main), ("conf.d/web.cfg", backend)], &arguments).await
    }

    async fn nginx(upstream: &str) -> Balancer {
        let temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
        let temporary = temporary.map(|kind| format!("{kind}_temp_path DIR/{kind};")).concat();
        let main = format!(
            "daemon off; pid DIR/pid; error_log stderr; events {{}}\n\
             http {{ access_log off; {temporary} include conf.d/*.conf;\n\
             server {{ listen unix:DIR/socket; location / {{ proxy_pass http://web; }} }} }}\n"
        );
        let files = [("nginx.conf", main.as_str()), ("conf.d/upstream-web.conf", upstream)];
        Balancer::start("nginx", files, &["-c", "DIR/nginx.conf"]).await
    }

    async fn start(name: &'static str, files: [(&'static str, &str); 2], arguments: &[&str]) -> Balancer {
        let directory = TempDir::new().unwrap();
        let expand = |text: &str| text.replace("DIR", directory.path().to_str().unwrap());
        fs::create_dir(directory.path().join("conf.d")).unwrap();
        for (file, text) in files {
            fs::write(directory.path().join(file), expand(text)).unwrap();
        }
        let mut command = Command::new(program(name));
        command.args(arguments.iter().map(|argument| expand(argument))).stderr(Stdio::null());
        let balancer = Balancer { name, file: files[1].0, master: command.spawn().unwrap(), directory };
        let master = balancer.master.id().to_string();
        let has_worker =
            || Command::new(program("pgrep")).args(["-P", &master]).output().unwrap().status.success();
        eventually("the first worker", Duration::from_secs(30), has_worker).await;
        // A master ignores a reload while it starts.
        tokio::time::sleep(Duration::from_millis(500)).await;
        balancer
    }

    fn run_action(&self, members: &str, server_options: &str) -> Output {
        let path = format!("{}/docs/examples/balancers/{}.yaml", env!("CARGO_MANIFEST_DIR"), self.name);
        let document = fs::read_to_string(path).unwrap();
        let (_, script) = document.split_once("script: |\n").unwrap();
        let tools = [self.name, "pgrep"].map(|tool| program(tool).parent().unwrap().display().to_string());
        Command::new("sh")
            .args(["-c", script])
            .env("PATH", format!("{}:/usr/bin:/bin", tools.join(":")))
            .envs([("backend", "web"), ("upstream", "web"), ("port", "80"), ("drain", "5")])
            .envs([
                ("rscaler_phase", "both"),
                ("RSCALER_MEMBERS", members),
                ("server_options", server_options),
            ])
            .env("directory", self.directory.path())
            .env("pid_file", self.directory.path().join("pid"))
            .output()
            .unwrap()
    }

    /// Sends a list that the load balancer must accept, and returns its file.
    fn accept(&self, members: &str, server_options: &str) -> String {
        let output = self.run_action(members, server_options);
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        self.text()
    }

    fn text(&self) -> String {
        fs::read_to_string(self.directory.path().join(self.file)).unwrap()
    }

    fn assert_survives_unknown_names(&self) {
        let output = self.run_action("gone gone.invalid\nweb02 127.0.1.2", "");
        let said = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success() && said.contains("gone.invalid does not resolve"), "{said}");
        let before = self.text();
        assert!(before.contains("127.0.1.2:80") && !before.contains("127.0.1.1"), "{before}");
        assert!(!self.run_action("gone gone.invalid", "").status.success(), "DNS may be down");
        assert_eq!(self.text(), before);
    }
}

impl Drop for Balancer {
    fn drop(&mut self) {
        Command::new(program("kill")).arg(self.master.id().to_string()).status().unwrap();
        self.master.wait().unwrap();
    }
}

#[tokio::test]
#[ignore = "needs haproxy, sshd"]
async fn haproxy_keeps_all_lines_but_those_of_its_members() {
    let before =
        "# The shop\r\nbackend web\r\n  cookie ID insert # server affinity\r\n  default-server maxconn 9\r\n";
    let after = "  server sorry 127.0.0.1:81 backup\n  http-response set-header X-Shop yes\nbackend other\n  server db 127.0.0.1:82\n";
    let haproxy = Balancer::haproxy(&format!("{before}  server old 127.0.0.9:80 check\n{after}")).await;
    let servers = "    server web01 127.0.1.1:80 cookie web01\n    server web02 127.0.1.2:80 cookie web02\n";
    for _ in 0..2 {
        assert_eq!(haproxy.accept(TWO_HOSTS, "cookie {node}"), format!("{before}{servers}{after}"));
    }
    assert!(!haproxy.run_action("web01 127.0.1.1", "no-such-option").status.success());
    assert_eq!(haproxy.text(), format!("{before}{servers}{after}"));
    assert_eq!(haproxy.accept("", "check"), format!("{before}{after}"));
    haproxy.assert_survives_unknown_names();
}

#[tokio::test]
#[ignore = "needs haproxy, nginx, sshd"]
async fn servers_keep_their_first_options_and_a_linked_file_stays_linked() {
    let backend = "backend web\n cookie ID insert\n server a 127.0.0.8:80 cookie s1 maxconn 9\n server b 127.0.0.9:80 cookie s2 maxconn 9\n";
    let upstream = "upstream web { server 127.0.0.8 max_fails=9; server 127.0.0.9  max_fails=9; }";
    let balancers = [
        (Balancer::haproxy(backend).await, backend, "server web02 127.0.1.2:80 cookie web02 maxconn 9\n"),
        (Balancer::nginx(upstream).await, upstream, "server 127.0.1.2:80 max_fails=9;"),
    ];
    for (balancer, text, wanted) in balancers {
        let [link, target] = [balancer.file, "target"].map(|file| balancer.directory.path().join(file));
        fs::remove_file(&link).unwrap();
        let refusal = || String::from_utf8(balancer.run_action(TWO_HOSTS, "").stderr).unwrap();
        assert!(refusal().contains("does not exist"));
        std::os::unix::fs::symlink(&target, &link).unwrap();
        fs::write(&target, text.replace(" web", " www")).unwrap();
        assert!(refusal().contains("has no"));
        fs::write(&target, text.replacen("=9", "=8", 1).replacen("maxconn 9", "maxconn 8", 1)).unwrap();
        assert!(refusal().contains("give server_options"));

        fs::write(&target, text).unwrap();
        balancer.accept("", "");
        assert!(balancer.accept(TWO_HOSTS, "").contains(wanted), "{}", balancer.text());
        assert!(link.is_symlink());
    }
}

#[tokio::test]
#[ignore = "needs nginx, sshd"]
async fn nginx_keeps_all_statements_but_those_of_its_members() {
    let before = "# upstream web { server 1.2.3.4; }\nupstream other { server 127.0.0.1:82; }\nupstream web {\n    hash \"${arg_user};\" consistent;";
    let after = "\n    server 127.0.0.1:81 backup;\n    keepalive 8; # for speed\n}\n";
    let before_backup = before.replace("hash \"${arg_user};\" consistent", "least_conn");
    for (before, after) in [(before, "\n}\n"), (&before_backup, after)] {
        let nginx =
            Balancer::nginx(&format!("{before}\n    server 127.0.0.9:80\n        weight=2; # old{after}"))
                .await;
        let servers = "\n    server 127.0.1.1:80 max_fails=3;    # web01\n    server 127.0.1.2:80 max_fails=3;    # web02";
        for _ in 0..2 {
            assert_eq!(nginx.accept(TWO_HOSTS, "max_fails=3"), format!("{before}{servers}{after}"));
        }
        assert!(!nginx.run_action("web01 127.0.1.1", "no-such-option").status.success());
        assert_eq!(nginx.text(), format!("{before}{servers}{after}"));
    }
    let nginx = Balancer::nginx("upstream web { keepalive 8; server 127.0.0.1:1 down; }").await;
    assert_eq!(
        nginx.accept("web01 127.0.1.1", ""),
        "upstream web { keepalive 8;\n    server 127.0.1.1:80;    # web01\n}\n"
    );
    assert_eq!(nginx.accept("", ""), "upstream web { keepalive 8;\n    server 127.0.0.1:1 down;\n}\n");
    nginx.assert_survives_unknown_names();
}
