//! Peers behind a real nginx, with the configuration of the manual, and behind a real HAProxy.

use std::io::{BufRead, BufReader};
use std::net::{IpAddr, TcpStream};
use std::process::{Child, Command, Stdio};

use serde_json::{Value, json};

use rscaler_test_support::plane::{Plane, STARTING, free_address, http_client};
use rscaler_test_support::wait::eventually;

pub(crate) struct Nginx {
    process: Child,
    /// With the sub-path.
    pub(crate) url: String,
}

impl Nginx {
    /// Without TLS, which peers on a loopback address don't have.
    pub(crate) async fn before(plane: &Plane) -> Nginx {
        Nginx::without(plane, &[]).await
    }

    /// Leaves out the lines that contain one of these texts.
    async fn without(plane: &Plane, forgotten: &[&str]) -> Nginx {
        Nginx::start(plane, forgotten, &[]).await
    }

    /// Also adds directives to the block `http`.
    async fn start(plane: &Plane, forgotten: &[&str], directives: &[String]) -> Nginx {
        let manual = include_str!("../../../docs/operate/peers.md");
        let example = manual.split("```nginx").nth(1).and_then(|rest| rest.split("```").next()).unwrap();
        let address = free_address();
        let mut example = example.replace("443 ssl", &address).replace("https://", "http://");
        for (place, peer) in plane.peers.iter().enumerate() {
            example = example.replace(&format!("10.0.0.{}:7700", place + 1), &peer.api);
        }
        let mut lines: Vec<String> =
            example.lines().filter(|line| !line.contains("ssl_")).map(Into::into).collect();
        // The manual has three peers, and the control plane may have fewer.
        lines.retain(|line| !line.contains("server 10.0.0."));
        lines.retain(|line| !forgotten.iter().any(|text| line.contains(text)));
        lines.extend(
            ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
                .map(|module| format!("{module}_temp_path {module};")),
        );
        lines.extend_from_slice(directives);
        let dir = plane.path("nginx");
        std::fs::create_dir(&dir).unwrap();
        let main = "daemon off; master_process off; pid pid; events {}";
        let config = format!("{main}\nhttp {{ access_log off;\n{}\n}}", lines.join("\n"));
        std::fs::write(dir.join("nginx.conf"), config).unwrap();
        let process = Command::new("nginx").args(["-e", "stderr", "-c", "nginx.conf", "-p"]).arg(dir).spawn();
        let nginx =
            Nginx { process: process.expect("nginx is there"), url: format!("http://{address}/rscaler") };
        eventually("nginx to listen", STARTING, || TcpStream::connect(&address).is_ok()).await;
        nginx
    }
}

impl Drop for Nginx {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// Without `option redispatch`, so it answers 503 for a stopped peer until the health check has failed.
struct Haproxy {
    process: Child,
    url: String,
}

impl Haproxy {
    async fn before(plane: &Plane) -> Haproxy {
        let address = free_address();
        let mut config = format!(
            "defaults\n mode http\n retries 0\n timeout connect 2s\n timeout client 1h\n timeout server 1h\n\
             listen rscaler\n bind {address}\n option httpchk GET /readyz\n"
        );
        for peer in &plane.peers {
            config += &format!(" server {} {} check\n", peer.name, peer.api);
        }
        let path = plane.path("haproxy.cfg");
        std::fs::write(&path, config).unwrap();
        let process = Command::new("haproxy").args(["-db", "-f"]).arg(path).spawn();
        let haproxy =
            Haproxy { process: process.expect("haproxy is there"), url: format!("http://{address}") };
        eventually("HAProxy to listen", STARTING, || TcpStream::connect(&address).is_ok()).await;
        haproxy
    }
}

impl Drop for Haproxy {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// Starts a job through a proxy, and kills and restarts the first peer while the command waits for the job's approval.
async fn follow_a_run_through_a_restart(plane: &mut Plane, proxy_url: &str) {
    plane.apply(
        "- {kind: action, name: wait, type: pause}\n- {kind: job, name: release, steps: [{action: wait, approve: true}]}",
    );
    let mut command = plane.cli_command(&["jobs", "run", "release"]);
    let mut follower = command.env("RSCALER_API", proxy_url).stderr(Stdio::piped()).spawn().unwrap();
    let mut messages = BufReader::new(follower.stderr.take().unwrap()).lines().map(Result::unwrap);
    assert!(messages.any(|line| line.contains("needs approval")));

    plane.peers[0].kill();
    // This is the outage. The command asks the proxy several times during it.
    tokio::time::sleep(std::time::Duration::from_secs(1)).await;
    plane.peers[0].restart();
    plane.ready(0).await;
    plane.cli_ok(&["runs", "approve", "1"]);
    let messages: Vec<String> = messages.collect();
    assert_eq!(follower.wait().unwrap().code(), Some(0), "{messages:?}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs haproxy"]
async fn a_command_follows_its_run_while_one_of_three_peers_restarts_behind_haproxy() {
    let mut plane = Plane::start(3).await;
    let haproxy = Haproxy::before(&plane).await;
    follow_a_run_through_a_restart(&mut plane, &haproxy.url).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs nginx"]
async fn a_command_follows_its_run_while_the_only_peer_restarts_behind_nginx() {
    let mut plane = Plane::start(1).await;
    let nginx = Nginx::before(&plane).await;
    follow_a_run_through_a_restart(&mut plane, &nginx.url).await;

    plane.peers[0].kill();
    // Unlike most commands, `doctor` does not wait for a peer to return.
    let output = plane.cli_command(&["doctor"]).env("RSCALER_API", &nginx.url).output().unwrap();
    assert_eq!(output.status.code(), Some(3), "{output:?}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs nginx"]
async fn a_browser_logs_in_behind_basic_authentication_and_the_command_line_says_why_it_can_not() {
    let plane = Plane::start(1).await;
    let users = plane.path("users");
    std::fs::write(&users, "gate:{PLAIN}sesame\n").unwrap();
    let directives = format!("auth_basic ops; auth_basic_user_file {};", users.display());
    let nginx = Nginx::start(&plane, &[], &[directives]).await;

    let browser = http_client().build().unwrap();
    let login = browser.post(format!("{}/api/v1/session", nginx.url)).basic_auth("gate", Some("sesame"));
    let session = login.json(&json!({"token": plane.token})).send().await.unwrap();
    let cookie = session.headers()["set-cookie"].to_str().unwrap().split(';').next().unwrap();
    for path in ["api/v1/whoami", "api/v1/watch", "prometheus/api/v1/query?query=1"] {
        let request = browser.get(format!("{}/{path}", nginx.url)).basic_auth("gate", Some("sesame"));
        assert_eq!(request.header("cookie", cookie).send().await.unwrap().status(), 200, "{path}");
    }

    for url in [nginx.url.clone(), nginx.url.replace("://", "://gate:sesame@")] {
        let output = plane.cli_command(&["whoami"]).env("RSCALER_API", url).output().unwrap();
        let message = String::from_utf8_lossy(&output.stderr);
        assert!(!output.status.success() && message.contains("basic authentication"), "{message}");
        assert!(!message.contains("RSCALER_TOKEN") && !message.contains("sesame"), "{message}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs nginx"]
async fn clients_keep_their_addresses_and_push_large_projects() {
    let plane = Plane::start_with(1, &[("RSCALER_SERVER_TRUSTED_PROXIES", "127.0.0.0/31")]).await;
    let nginx = Nginx::before(&plane).await;
    let client = http_client().local_address(IpAddr::from([127, 0, 0, 9])).build().unwrap();
    let direct = format!("http://{}", plane.peers[0].api);
    for (name, url, location) in
        [("a", &nginx.url, "/rscaler/api/v1/clusters/a"), ("b", &direct, "/api/v1/clusters/b")]
    {
        let request = client.post(format!("{url}/api/v1/clusters")).bearer_auth(&plane.token);
        let made =
            request.header("x-forwarded-for", "192.0.2.7").json(&json!({"name": name})).send().await.unwrap();
        assert_eq!(made.headers()["location"], location);
    }
    let trail = plane.get("events?audit=true&object=cluster").await.unwrap();
    let addresses: Vec<&Value> =
        trail["items"].as_array().unwrap().iter().map(|event| &event["address"]).collect();
    assert_eq!(addresses, ["127.0.0.9", "127.0.0.9"], "{trail}");

    let project = plane.path("shop");
    std::fs::create_dir(&project).unwrap();
    let noise: Vec<u8> = (0..3 << 20).map(|_| rand::random()).collect();
    std::fs::write(project.join("noise"), noise).unwrap();
    let mut push = plane.cli_command(&["projects", "push", "shop", project.to_str().unwrap()]);
    let pushed = push.env("RSCALER_API", &nginx.url).output().unwrap();
    assert!(pushed.status.success(), "{}", String::from_utf8_lossy(&pushed.stderr));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs nginx"]
async fn the_public_url_names_the_sub_path_that_a_proxy_has_forgotten() {
    let plane = Plane::start(1).await;
    let nginx = Nginx::without(&plane, &["X-Forwarded-Prefix"]).await;
    plane.cli_ok(&["settings", "set", &format!("public_url={}", nginx.url)]);
    let client = http_client().build().unwrap();
    let direct = format!("http://{}", plane.peers[0].api);
    for (url, is_rebased) in [(&nginx.url, true), (&direct, false)] {
        let page = client.get(format!("{url}/")).header("accept", "text/html").send().await.unwrap();
        let page = page.error_for_status().unwrap().text().await.unwrap();
        assert_eq!(page.contains("=\"/rscaler/"), is_rebased, "{page}");
        let peers = client.get(format!("{url}/api/v1/peers")).bearer_auth(&plane.token).send().await.unwrap();
        assert_eq!(peers.status(), 200);
    }
}
