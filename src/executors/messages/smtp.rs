//! Hands a mail to an SMTP server. lettre's own transport gives up at the first recipient that is refused; this goes on with the
//! others, in the same transaction.

use lettre::Address;
use lettre::transport::smtp::Error;
use lettre::transport::smtp::authentication::{Credentials, DEFAULT_MECHANISMS};
use lettre::transport::smtp::client::{AsyncSmtpConnection, Tls};
use lettre::transport::smtp::commands::{Data, Mail, Rcpt};
use lettre::transport::smtp::extension::{ClientId, Extension, MailBodyParameter, MailParameter};
use lettre::transport::smtp::response::Response;

use super::Refusal;

/// A server, and how to log in to it.
pub(super) struct Server {
    pub(super) host: String,
    pub(super) port: u16,
    pub(super) tls: Tls,
    pub(super) credentials: Option<Credentials>,
}

/// A recipient that the server has not taken.
pub(super) struct Refused {
    pub(super) to: Address,
    pub(super) why: String,
    pub(super) is_permanent: bool,
}

/// What has become of a mail.
#[derive(Default)]
pub(super) struct Delivery {
    /// The server's answer to the mail; `None` if it has refused all recipients.
    pub(super) answer: Option<Response>,
    pub(super) refused: Vec<Refused>,
}

impl Delivery {
    fn has_refused(&self, to: &Address) -> bool {
        self.refused.iter().any(|refused| refused.to == *to)
    }
}

impl Server {
    /// Sends one mail. An error means that no recipient has the mail, or that the server's answer was lost.
    pub(super) async fn send(
        &self,
        from: &Address,
        to: &[Address],
        content: &[u8],
    ) -> Result<Delivery, Refusal> {
        let mut delivery = Delivery::default();
        // Some servers hang up at a recipient that they refuse. Each further connection has at least one recipient less.
        let mut connection = loop {
            // An error while connecting is not permanent, even with a 5xx code: it is not about this mail, and a wrong password can be
            // corrected.
            let mut connection =
                self.connect(from).await.map_err(|error| Refusal::Temporary(self.reason(&error)))?;
            let known = delivery.refused.len();
            match address(&mut connection, from, to, content, &mut delivery).await {
                Ok(()) => break connection,
                Err(_) if delivery.refused.len() > known => {}
                Err(error) => return Err(self.refusal(&error)),
            }
        };
        if !to.iter().all(|to| delivery.has_refused(to)) {
            delivery.answer = Some(connection.message(content).await.map_err(|error| self.refusal(&error))?);
        }
        // The mail is delivered. Limit the wait for closing, so that a slow server does not make the mail count as unanswered.
        let _ = tokio::time::timeout(std::time::Duration::from_secs(1), connection.abort()).await;
        Ok(delivery)
    }

    fn reason(&self, error: &Error) -> String {
        format!("{}: {error}", self.host)
    }

    fn refusal(&self, error: &Error) -> Refusal {
        match error.is_permanent() {
            true => Refusal::Permanent(self.reason(error)),
            false => Refusal::Temporary(self.reason(error)),
        }
    }

    async fn connect(&self, from: &Address) -> Result<AsyncSmtpConnection, Error> {
        let own_name = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
        let name = greeting(own_name.trim(), from);
        let wrapped = if let Tls::Wrapper(tls) = &self.tls { Some(tls.clone()) } else { None };
        let server = (self.host.as_str(), self.port);
        let mut connection = AsyncSmtpConnection::connect_tokio1(server, None, &name, wrapped, None).await?;
        if let Tls::Required(tls) = &self.tls {
            connection.starttls(tls.clone(), &name).await?;
        }
        if let Some(credentials) = &self.credentials {
            connection.auth(DEFAULT_MECHANISMS, credentials).await?;
        }
        Ok(connection)
    }
}

/// Names the sender and the recipients that were not refused yet. If the server takes one, it then waits for the content.
async fn address(
    connection: &mut AsyncSmtpConnection,
    from: &Address,
    to: &[Address],
    content: &[u8],
    delivery: &mut Delivery,
) -> Result<(), Error> {
    let takes_utf8 = connection.server_info().supports_feature(Extension::SmtpUtfEight);
    let mut parameters = Vec::new();
    if takes_utf8 && !(is_ascii(from) && to.iter().all(is_ascii)) {
        parameters.push(MailParameter::SmtpUtfEight);
    }
    if connection.server_info().supports_feature(Extension::EightBitMime) && !content.is_ascii() {
        parameters.push(MailParameter::Body(MailBodyParameter::EightBitMime));
    }
    connection.command(Mail::new(Some(from.clone()), parameters)).await?;
    let known = delivery.refused.len();
    for to in to {
        if delivery.has_refused(to) {
            continue;
        }
        let (why, is_permanent) = if takes_utf8 || is_ascii(to) {
            match connection.command(Rcpt::new(to.clone(), Vec::new())).await {
                Ok(_) => continue,
                // Treat 552 as temporary: some servers use it for "too many recipients" (RFC 5321, 4.5.3.1.10).
                Err(error) => match error.status().map(u16::from) {
                    Some(code) => (error.to_string(), error.is_permanent() && code != 552),
                    None => {
                        // If a recipient was just refused, that refusal has more likely ended the connection than this recipient.
                        if delivery.refused.len() == known {
                            let why = error.to_string();
                            delivery.refused.push(Refused { to: to.clone(), why, is_permanent: false });
                        }
                        return Err(error);
                    }
                },
            }
        } else {
            ("the server takes only addresses in ASCII (no SMTPUTF8)".to_string(), true)
        };
        delivery.refused.push(Refused { to: to.clone(), why, is_permanent });
    }
    if !to.iter().all(|to| delivery.has_refused(to)) {
        connection.command(Data).await?;
    }
    Ok(())
}

fn is_ascii(address: &Address) -> bool {
    address.user().is_ascii() && address.domain().is_ascii()
}

/// The name in `EHLO`. Relays refuse a loopback address and a name without a domain, so a host that has no full name gives the
/// domain of the sender.
fn greeting(host: &str, from: &Address) -> ClientId {
    let name = [host, from.domain()].into_iter().find(|name| is_full_name(name)).unwrap_or("rscaler.invalid");
    ClientId::Domain(name.to_string())
}

fn is_full_name(name: &str) -> bool {
    name.contains('.')
        && !name.starts_with("localhost.")
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-".contains(&byte))
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
    use tokio::net::{TcpListener, TcpStream};

    use super::*;

    /// A server that takes no log-in. The name of a sender or a recipient says how it is treated.
    async fn serve(mut stream: TcpStream) -> std::io::Result<()> {
        let (input, mut output) = stream.split();
        let mut lines = BufReader::new(input).lines();
        output.write_all(b"220 ready\r\n").await?;
        while let Some(line) = lines.next_line().await? {
            let answer = match line.as_str() {
                "content" => continue,
                "DATA" => "354 go on",
                _ if line.starts_with("EHLO") => "250-test\r\n250 AUTH PLAIN",
                _ if line.starts_with("AUTH") => "535 wrong password",
                _ if line.contains("<banned") => "550 not you",
                _ if line.contains("<rude") => return output.write_all(b"554 go away\r\n").await,
                _ if line.contains("<mute") => return Ok(()),
                _ => "250 ok",
            };
            output.write_all(format!("{answer}\r\n").as_bytes()).await?;
        }
        Ok(())
    }

    async fn send(credentials: Option<Credentials>, from: &str, to: &[&str]) -> Result<Delivery, Refusal> {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let _ = serve(stream).await;
            }
        });
        let address = |user: &str| Address::new(user, "example.com").unwrap();
        let to: Vec<Address> = to.iter().copied().map(address).collect();
        let server = Server { host: "127.0.0.1".to_string(), port, tls: Tls::None, credentials };
        server.send(&address(from), &to, b"content").await
    }

    #[tokio::test]
    async fn recipients_at_which_the_server_hangs_up_cost_the_others_nothing() {
        let delivery = send(None, "me", &["rude1", "rude2", "ada", "mute", "rude3", "bob"]).await.unwrap();
        let refused: Vec<_> = delivery.refused.iter().map(|one| (one.to.user(), one.is_permanent)).collect();
        assert_eq!(refused, [("rude1", true), ("rude2", true), ("mute", false), ("rude3", true)]);
        assert!(delivery.answer.is_some());
    }

    #[tokio::test]
    async fn a_wrong_password_is_tried_again_and_a_refused_sender_is_not() {
        let login = Credentials::new("ops".to_string(), "wrong".to_string());
        let refusal = send(Some(login), "me", &["ada"]).await.err().unwrap();
        assert!(matches!(&refusal, Refusal::Temporary(why) if why.contains("535")), "{refusal:?}");
        let refusal = send(None, "banned", &["ada"]).await.err().unwrap();
        assert!(matches!(&refusal, Refusal::Permanent(why) if why.contains("550")), "{refusal:?}");
    }

    #[test]
    fn the_greeting_is_a_full_name() {
        for (host, from, expected) in [
            ("p1.example.net", "a@example.com", "p1.example.net"),
            ("p1", "a@example.com", "example.com"),
            ("localhost.localdomain", "a@example.com", "example.com"),
            ("", "root@localhost", "rscaler.invalid"),
        ] {
            assert_eq!(greeting(host, &from.parse().unwrap()).to_string(), expected);
        }
    }
}
