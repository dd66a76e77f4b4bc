//! The first line of a connection to a gateway: `TOKEN control`, `TOKEN find`, `TOKEN sudo NODE`,
//! `TOKEN connection-errors NODE` or `TOKEN ssh HOST [PORT]`.

use ring::digest::{SHA256, digest};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, BufReader};
use tokio::net::UnixStream;

/// The maximum length of the line.
const LINE_MAX: u64 = 512;

/// What a client wants.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    /// The client wants to talk to the owner of the gateway.
    Control,
    /// The client wants to ask which nodes have certain addresses.
    Find,
    /// The client wants the sudo password of this node.
    Sudo(String),
    /// The client wants to know which login errors mean that this node did not answer.
    ConnectionErrors(String),
    /// The client wants an SSH connection to the node with this host and port.
    Ssh(String, Option<u16>),
}

/// Reads the line. `None` if it is invalid or has another token.
pub(super) async fn read(stream: &mut BufReader<UnixStream>, token: &str) -> Option<Purpose> {
    let mut line = String::new();
    stream.take(LINE_MAX).read_line(&mut line).await.ok()?;
    parse(&line, token)
}

fn parse(line: &str, token: &str) -> Option<Purpose> {
    let (given, purpose) = line.strip_suffix('\n')?.split_once(' ')?;
    // The hashes are compared instead of the tokens, so that the time of the comparison reveals nothing about the token.
    let hash = |token: &str| digest(&SHA256, token.as_bytes());
    if hash(given).as_ref() != hash(token).as_ref() {
        return None;
    }
    match purpose.split_once(' ') {
        None if purpose == "control" => Some(Purpose::Control),
        None if purpose == "find" => Some(Purpose::Find),
        Some(("sudo", node)) => Some(Purpose::Sudo(node.to_owned())),
        Some(("connection-errors", node)) => Some(Purpose::ConnectionErrors(node.to_owned())),
        Some(("ssh", address)) if !address.is_empty() => match address.split_once(' ') {
            Some((host, port)) => Some(Purpose::Ssh(host.to_owned(), Some(port.parse().ok()?))),
            None => Some(Purpose::Ssh(address.to_owned(), None)),
        },
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_greeting_needs_the_token_and_a_known_purpose() {
        let cases = [
            ("s3cret control\n", Some(Purpose::Control)),
            ("s3cret ssh web01\n", Some(Purpose::Ssh("web01".into(), None))),
            ("s3cret ssh 10.0.0.1 2222\n", Some(Purpose::Ssh("10.0.0.1".into(), Some(2222)))),
            ("s3cret ssh 10.0.0.1 ssh\n", None),
            ("s3cret find\n", Some(Purpose::Find)),
            ("s3cret ssh web01", None),
            ("s3cret ssh \n", None),
            ("s3cret ssh\n", None),
            ("s3cret telnet web01\n", None),
            ("s3cre control\n", None),
            ("s3cret2 control\n", None),
            (" control\n", None),
            ("\n", None),
        ];
        for (line, purpose) in cases {
            assert_eq!(parse(line, "s3cret"), purpose, "{line:?}");
        }
    }
}
