//! etcd, for comparison.

use std::process::{Child, Command, Stdio};
use std::time::Duration;

use crate::http::Http2;
use rscaler_test_support::wait::until;

/// A cluster of three etcd members on loopback.
pub(crate) struct Etcd {
    members: Vec<Child>,
    clients: Vec<String>,
    _dir: tempfile::TempDir,
}

impl Etcd {
    pub(crate) fn is_installed() -> bool {
        Command::new("etcd").arg("--version").output().is_ok_and(|printed| printed.status.success())
    }

    pub(crate) async fn start() -> Etcd {
        let dir = tempfile::tempdir().unwrap();
        let free = || std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let ports: Vec<_> = (0..6).map(|_| free()).collect();
        let at: Vec<String> = ports.iter().map(|port| port.local_addr().unwrap().to_string()).collect();
        drop(ports);
        let cluster: Vec<String> = (0..3).map(|m| format!("m{m}=http://{}", at[m + 3])).collect();
        let members = (0..3)
            .map(|m| {
                let log = std::fs::File::create(dir.path().join(format!("m{m}.log"))).unwrap();
                Command::new("etcd")
                    .args(["--name", &format!("m{m}"), "--initial-cluster-state", "new"])
                    .args(["--listen-client-urls", &format!("http://{}", at[m])])
                    .args(["--advertise-client-urls", &format!("http://{}", at[m])])
                    .args(["--listen-peer-urls", &format!("http://{}", at[m + 3])])
                    .args(["--initial-advertise-peer-urls", &format!("http://{}", at[m + 3])])
                    .args(["--initial-cluster", &cluster.join(",")])
                    .arg("--data-dir")
                    .arg(dir.path().join(format!("m{m}")))
                    .stdin(Stdio::null())
                    .stdout(log.try_clone().unwrap())
                    .stderr(log)
                    .spawn()
                    .unwrap()
            })
            .collect();
        let etcd = Etcd { members, clients: at[..3].to_vec(), _dir: dir };
        until("etcd to take writes", Duration::from_secs(30), || async {
            let mut http = Http2::connect(&etcd.clients[0], "").await.map_err(|error| error.to_string())?;
            let put = http.call("POST", "/etcdserverpb.KV/Put", "application/grpc", etcd_put("a", b"b"));
            let answer = put.await.map_err(|error| error.to_string())?;
            if answer.body.len() > 5 { Ok(()) } else { Err(format!("{answer:?}")) }
        })
        .await;
        etcd
    }

    pub(crate) fn pids(&self) -> Vec<u32> {
        self.members.iter().map(Child::id).collect()
    }

    /// The address for clients of the leader. In the leader's `StatusResponse`, its own id (in the header, field 2) is also the
    /// leader's (field 4).
    pub(crate) async fn leader(&self) -> String {
        for client in &self.clients {
            let mut http = Http2::connect(client, "").await.unwrap();
            let answer =
                http.call("POST", "/etcdserverpb.Maintenance/Status", "application/grpc", vec![0; 5]);
            let fields = varints(&answer.await.unwrap().body[5..]);
            if fields.iter().any(|(at, value)| *at == 4 && fields.contains(&(102, *value))) {
                return client.clone();
            }
        }
        panic!("no member of etcd leads");
    }
}

impl Drop for Etcd {
    fn drop(&mut self) {
        for member in &mut self.members {
            let _ = member.kill();
            let _ = member.wait();
        }
    }
}

/// The integer fields of a protobuf message, with their numbers. 100 is added to the numbers of fields in the
/// embedded message 1.
fn varints(mut bytes: &[u8]) -> Vec<(u64, u64)> {
    fn next(bytes: &mut &[u8]) -> u64 {
        let mut value = 0;
        for shift in (0..64).step_by(7) {
            let Some((first, rest)) = bytes.split_first() else { break };
            *bytes = rest;
            value |= u64::from(first & 0x7f) << shift;
            if first & 0x80 == 0 {
                break;
            }
        }
        value
    }
    let mut found = Vec::new();
    while !bytes.is_empty() {
        let tag = next(&mut bytes);
        let value = next(&mut bytes);
        if tag & 7 == 2 {
            let (inside, rest) = bytes.split_at(bytes.len().min(value as usize));
            bytes = rest;
            if tag >> 3 == 1 {
                found.extend(varints(inside).into_iter().map(|(field, value)| (field + 100, value)));
            }
        } else {
            found.push((tag >> 3, value));
        }
    }
    found
}

/// Encodes a gRPC frame with a `PutRequest`: key is field 1, value field 2.
pub(crate) fn etcd_put(key: &str, value: &[u8]) -> Vec<u8> {
    let mut message = vec![0x0a, u8::try_from(key.len()).unwrap()];
    message.extend_from_slice(key.as_bytes());
    message.push(0x12);
    let mut length = value.len();
    while length >= 0x80 {
        message.push((length & 0x7f) as u8 | 0x80);
        length >>= 7;
    }
    message.push(length as u8);
    message.extend_from_slice(value);
    let mut frame = vec![0];
    frame.extend_from_slice(&u32::try_from(message.len()).unwrap().to_be_bytes());
    frame.extend_from_slice(&message);
    frame
}
