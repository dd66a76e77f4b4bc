//! Peers behind a real nginx, with the configuration of the manual.

use std::net::{IpAddr, TcpStream};
use std::process::{Child, Command};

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
        let manual = include_str!("../../../docs/operate/configuration.md");
        let example = manual.split("```nginx").nth(1).and_then(|rest| rest.split("```").next()).unwrap();
        let address = free_address();
        let mut example = example.replace("443 ssl", &address).replace("https://", "http://");
        for place in 0..3 {
            let peer = &plane.peers[place % plane.peers.len()];
            example = example.replace(&format!("10.0.0.{}:7700", place + 1), &peer.api);
        }
        let mut lines: Vec<String> =
            example.lines().filter(|it| !it.contains("ssl_")).map(Into::into).collect();
        lines.retain(|line| !forgotten.iter().any(|text| line.contains(text)));
        lines.extend(
            ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(|it| format!("{it}_temp_path {it};")),
        );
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
    let addresses: Vec<&Value> = trail["items"].as_array().unwrap().iter().map(|it| &it["address"]).collect();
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
