//! Sends a message by mail.

use async_trait::async_trait;
use lettre::address::Envelope;
use lettre::message::{Mailbox, MultiPart};
use lettre::transport::smtp::authentication::Credentials;
use lettre::transport::smtp::client::{Certificate, CertificateStore, Tls, TlsParameters};
use lettre::{AsyncSmtpTransport, AsyncTransport, Tokio1Executor};
use rscaler_raft::command::Ending;
use rscaler_raft::model::{EmailAction, SmtpSecurity};

use super::message::Message;
use super::template::{Syntax, fill_in};
use super::{MessageExecutor, attempt, filled};
use crate::executors::{Executor, Work};

#[async_trait]
impl Executor<EmailAction> for MessageExecutor {
    async fn execute(&self, action: &EmailAction, work: &Work) -> Ending {
        attempt(self.mail(action, work), work).await
    }
}

impl MessageExecutor {
    async fn mail(&self, action: &EmailAction, work: &Work) -> Result<String, String> {
        let mail = compose(action, self.message(work)?, work).await?;
        let host = &action.host;
        let encrypted = || {
            let mut tls = TlsParameters::builder(host.clone());
            if let Some(pem) = self.text(action.ca.as_ref(), work)? {
                let authority =
                    Certificate::from_pem(pem.as_bytes()).map_err(|error| format!("`ca`: {error}"))?;
                tls = tls.certificate_store(CertificateStore::None).add_root_certificate(authority);
            }
            tls.build().map_err(|error| format!("TLS can't be set up: {error}"))
        };
        let (tls, port) = match action.security {
            SmtpSecurity::Starttls => (Tls::Required(encrypted()?), 587),
            SmtpSecurity::Tls => (Tls::Wrapper(encrypted()?), 465),
            SmtpSecurity::None => (Tls::None, 25),
        };
        let mut server = AsyncSmtpTransport::<Tokio1Executor>::builder_dangerous(host)
            .port(action.port.unwrap_or(port))
            .tls(tls);
        if let Some((user, password)) =
            action.username.clone().zip(self.text(action.password.as_ref(), work)?)
        {
            server = server.credentials(Credentials::new(user, password));
        }
        let (server, envelope, content) =
            (server.build::<Tokio1Executor>(), mail.envelope(), mail.formatted());
        let mut answer = server.send_raw(envelope, &content).await;
        // One address that no longer exists must not keep the message from the others.
        if envelope.to().len() > 1
            && answer.as_ref().is_err_and(|error| error.is_permanent() && !is_of_login(error))
        {
            for to in envelope.to() {
                let alone = Envelope::new(envelope.from().cloned(), vec![to.clone()])
                    .map_err(|error| error.to_string())?;
                match server.send_raw(&alone, &content).await {
                    Ok(taken) => answer = Ok(taken),
                    Err(error) if error.is_permanent() => {
                        work.output.note(&format!("not delivered to {to}: {error}"))
                    }
                    Err(error) => return Err(format!("{host}: {error}")),
                }
            }
        }
        let answer = answer.map_err(|error| format!("{host}: {error}"))?;
        Ok(format!("{host} answered {} {}", answer.code(), answer.first_line().unwrap_or_default()))
    }
}

/// Whether the server has refused the login. To try that many times could lock the account.
fn is_of_login(error: &lettre::transport::smtp::Error) -> bool {
    error.status().is_some_and(|code| (530..540).contains(&u16::from(code)))
}

async fn compose(action: &EmailAction, mut message: Message, work: &Work) -> Result<lettre::Message, String> {
    let mailbox =
        |text: &String| text.parse::<Mailbox>().map_err(|error| format!("`{text}` is no address: {error}"));
    let from = mailbox(&action.from)?;
    let subject = filled(action.subject.as_deref(), Syntax::Text, &message, work).await?;
    let body = filled(action.body.as_deref(), Syntax::Text, &message, work).await?;
    (message.title, message.text) = (subject.unwrap_or(message.title), body.unwrap_or(message.text));
    let domain = from.email.domain().to_string();
    let mut mail = lettre::Message::builder()
        .message_id(Some(format!("<{}@{domain}>", message.id)))
        // With this, mail programs show the messages of an incident as one thread.
        .references(format!("<incident.{}@{domain}>", message.incident))
        .from(from)
        .subject(message.title.replace(char::is_control, " "));
    for to in &action.to {
        mail = mail.to(mailbox(to)?);
    }
    let html = fill_in(include_str!("email.html"), Syntax::Html, &message)?;
    let text = format!("{}\n\n{}", message.text, message.url.unwrap_or_default());
    mail.multipart(MultiPart::alternative_plain_html(text, html)).map_err(|error| error.to_string())
}
