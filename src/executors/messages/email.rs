//! Sends a message by mail.

use std::sync::OnceLock;

use anyhow::anyhow;
use async_trait::async_trait;
use lettre::Address;
use lettre::message::{Mailbox, MultiPart};
use lettre::transport::smtp::authentication::Credentials;
use lettre::transport::smtp::client::{Certificate, CertificateStore, Tls, TlsParameters};
use rscaler_command::Ending;
use rscaler_model::{EmailAction, SmtpSecurity, TaskCheckpoint};

use super::message::Message;
use super::smtp::{Delivery, Server};
use super::template::{Syntax, fill_in};
use super::{MessageExecutor, Refusal, filled, text_of};
use crate::{Executor, OutputSink, Work};

#[async_trait]
impl Executor<EmailAction> for MessageExecutor {
    async fn execute(&self, action: &EmailAction, work: &Work) -> Ending {
        let missed = OnceLock::new();
        let ending = self.attempt(self.mail(action, &missed, work), work).await;
        Ending { reason: ending.reason.or(missed.into_inner()), ..ending }
    }
}

impl MessageExecutor {
    /// Sends the mail. If this succeeds although some recipients will never get the mail, `missed` says why.
    async fn mail(
        &self,
        action: &EmailAction,
        missed: &OnceLock<String>,
        work: &Work,
    ) -> Result<String, Refusal> {
        let mail = compose(action, self.message(work)?, &work.output).await?;
        let host = &action.host;
        let from = mailbox(&action.from)?.email;
        let all = mail.envelope().to();
        let earlier = work.checkpoint.as_ref();
        let Undelivered { later: to, mut never } = Undelivered::of(all, earlier);
        let Delivery { answer, refused } =
            self.server(action, &work.output)?.send(&from, &to, &mail.formatted()).await?;
        let mut refusals: Vec<String> =
            refused.iter().map(|one| format!("{}: {}", one.to, one.why)).collect();
        refusals.extend(never.iter().map(|to| format!("{to}: refused at an earlier attempt")));
        refusals.extend(action.to.iter().filter_map(|to| mailbox(to).err()).map(|error| error.to_string()));
        let why = format!("{host} does not take it for {}", refusals.join("; "));
        let mut later = Vec::new();
        for one in refused {
            work.output.note(&format!("not delivered to {}: {}", one.to, one.why));
            if one.is_permanent { never.push(one.to) } else { later.push(one.to) }
        }
        if answer.is_none() && earlier.is_none() {
            return Err(if later.is_empty() { Refusal::Permanent(why) } else { Refusal::Temporary(why) });
        }
        if !later.is_empty() {
            let checkpoint = Undelivered { later, never }.checkpoint(all);
            if earlier != Some(&checkpoint) {
                work.reports.reached(checkpoint).await;
            }
            return Err(Refusal::Temporary(format!("{why}. The other recipients have got the message")));
        }
        if !refusals.is_empty() {
            missed.get_or_init(|| work.output.cleaned(&why));
        }
        Ok(match answer {
            Some(answer) => {
                format!("{host} answered {} {}", answer.code(), answer.first_line().unwrap_or_default())
            }
            None => format!("{host} accepted the message for the other recipients at an earlier attempt"),
        })
    }

    /// Sends the mail once, without a task. It succeeds if any recipient gets the mail, because nothing records who has it already.
    pub(super) async fn mail_once(
        &self,
        action: &EmailAction,
        message: Message,
        output: &OutputSink,
    ) -> Result<(), Refusal> {
        let mail = compose(action, message, output).await?;
        let from = mailbox(&action.from)?.email;
        let delivery =
            self.server(action, output)?.send(&from, mail.envelope().to(), &mail.formatted()).await?;
        let why = format!("{} refuses all recipients", action.host);
        match delivery.answer {
            Some(_) => Ok(()),
            None if delivery.refused.iter().all(|refusal| refusal.is_permanent) => {
                Err(Refusal::Permanent(why))
            }
            None => Err(Refusal::Temporary(why)),
        }
    }

    fn server(&self, action: &EmailAction, output: &OutputSink) -> anyhow::Result<Server> {
        let (tls, port) = match action.security {
            SmtpSecurity::Starttls => (Tls::Required(self.tls_parameters(action, output)?), 587),
            SmtpSecurity::Tls => (Tls::Wrapper(self.tls_parameters(action, output)?), 465),
            SmtpSecurity::None => (Tls::None, 25),
        };
        let login = action.username.clone().zip(text_of(&self.0, action.password.as_ref(), output)?);
        let credentials = login.map(|(user, password)| Credentials::new(user, password));
        Ok(Server { host: action.host.clone(), port: action.port.unwrap_or(port), tls, credentials })
    }

    fn tls_parameters(&self, action: &EmailAction, output: &OutputSink) -> anyhow::Result<TlsParameters> {
        let mut tls = TlsParameters::builder(action.host.clone());
        if let Some(pem) = text_of(&self.0, action.ca.as_ref(), output)? {
            let authority =
                Certificate::from_pem(pem.as_bytes()).map_err(|error| anyhow!("`ca`: {error}"))?;
            tls = tls.certificate_store(CertificateStore::None).add_root_certificate(authority);
        }
        tls.build().map_err(|error| anyhow!("TLS can't be set up: {error}"))
    }
}

/// The recipients that have not got the mail yet. The task's checkpoint stores their positions among all recipients.
struct Undelivered {
    /// These recipients will be tried again.
    later: Vec<Address>,
    /// The server has refused them permanently.
    never: Vec<Address>,
}

impl Undelivered {
    fn of(all: &[Address], checkpoint: Option<&TaskCheckpoint>) -> Undelivered {
        match checkpoint {
            Some(TaskCheckpoint::PartlyDelivered { pending, refused }) => {
                Undelivered { later: at_positions(all, pending), never: at_positions(all, refused) }
            }
            _ => Undelivered { later: all.to_vec(), never: Vec::new() },
        }
    }

    fn checkpoint(&self, all: &[Address]) -> TaskCheckpoint {
        TaskCheckpoint::PartlyDelivered {
            pending: positions_of(all, &self.later),
            refused: positions_of(all, &self.never),
        }
    }
}

fn at_positions(all: &[Address], positions: &[u32]) -> Vec<Address> {
    (1..).zip(all).filter(|(position, _)| positions.contains(position)).map(|(_, to)| to.clone()).collect()
}

fn positions_of(all: &[Address], some: &[Address]) -> Vec<u32> {
    (1..).zip(all).filter(|(_, to)| some.contains(to)).map(|(position, _)| position).collect()
}

/// A name may have commas and the like without being quoted, as in `Ops, Team <ops@example.com>`.
fn mailbox(text: &str) -> anyhow::Result<Mailbox> {
    text.parse::<Mailbox>().or_else(|error| {
        let parts = text.trim().strip_suffix('>').and_then(|text| text.rsplit_once('<'));
        let mailbox = parts.and_then(|(name, address)| {
            Some(Mailbox::new(Some(name.trim().to_string()), address.trim().parse().ok()?))
        });
        mailbox.ok_or_else(|| anyhow!("`{text}` is not a mail address: {error}"))
    })
}

async fn compose(
    action: &EmailAction,
    mut message: Message,
    output: &OutputSink,
) -> anyhow::Result<lettre::Message> {
    let from = mailbox(&action.from)?;
    let subject = filled(action.subject.as_deref(), Syntax::Text, &message, output).await?;
    let body = filled(action.body.as_deref(), Syntax::Text, &message, output).await?;
    message.title = subject.unwrap_or(message.title);
    message.text = body.unwrap_or(message.text);
    let domain = from.email.domain().to_string();
    let mut mail = lettre::Message::builder()
        .message_id(Some(format!("<{}@{domain}>", message.id)))
        // With this, mail programs show the messages of an incident as one thread.
        .references(format!("<incident.{}@{domain}>", message.incident))
        .from(from)
        .subject(message.title.replace(char::is_control, " "));
    for to in &action.to {
        // An address may be invalid, because older releases stored addresses without parsing them.
        match mailbox(to) {
            Ok(to) => mail = mail.to(to),
            Err(error) => output.note(&error.to_string()),
        }
    }
    let html = fill_in(include_str!("email.html"), Syntax::Html, &message)?;
    let text = format!("{}\n\n{}", message.text, message.url.unwrap_or_default());
    mail.multipart(MultiPart::alternative_plain_html(text, html)).map_err(|error| anyhow!("{error}"))
}
