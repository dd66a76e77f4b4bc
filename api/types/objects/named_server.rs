use rscaler_model::Name;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{FieldError, Span, Text};

/// A server of a pack: where it is, how to log in, or that it is not to be watched.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NamedServer {
    /// The pack that reads the server.
    #[schema(value_type = String, example = "postgresql")]
    pub pack: Name,
    /// An address, or a server that `rscaler services` lists. Without it, `ignore` is for the whole pack.
    #[schema(example = "orders.example.org:5432")]
    pub server: Option<String>,
    /// The host that reads the server. Default: each host of the cluster.
    #[schema(value_type = Option<String>)]
    pub node: Option<Name>,
    /// Don't read the server, or report it as missing. Its history stays.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub ignore: bool,
    /// The account in the server.
    pub user: Option<String>,
    /// A secret with the password of that account.
    pub password: Option<Text>,
    /// Read it only over TLS, and verify its certificate.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub tls: bool,
    /// With `tls`: the certificates of the authority to trust, in PEM. Default: those that the host trusts.
    pub ca: Option<Text>,
    /// How long the server may take to answer. It gets at most 5 seconds less than the `timeout` of the pack's counter.
    pub timeout: Option<Span>,
    /// A further user of the host whose port or socket may get the password, such as the user of a local proxy.
    pub owner: Option<String>,
}

impl NamedServer {
    /// Returns the name under which a pack lists a server. A port number alone means that port on 127.0.0.1, except in the
    /// packs `postgresql` and `jvm`, where it stays as it is.
    pub fn listed_name(pack: &str, server: &str) -> String {
        let is_port = server.parse::<u16>().is_ok() && !["postgresql", "jvm"].contains(&pack);
        if is_port { format!("127.0.0.1:{server}") } else { server.to_string() }
    }

    pub(super) fn convert_all(
        entries: Vec<NamedServer>,
    ) -> Result<Vec<rscaler_model::NamedServer>, FieldError> {
        entries.into_iter().enumerate().map(|(position, entry)| entry.convert(position)).collect()
    }

    fn convert(self, position: usize) -> Result<rscaler_model::NamedServer, FieldError> {
        let NamedServer { pack, server, node, ignore, user, password, tls, ca, timeout, owner } = self;
        let password = match password {
            None => None,
            Some(Text::Secret(name)) => Some(name),
            Some(_) => {
                return Err(FieldError::new(
                    format!("/services/{position}/password"),
                    "every viewer could read this: store it with `rscaler secret set`, and write `{secret: NAME}`",
                ));
            }
        };
        let server = server.map(|server| NamedServer::listed_name(pack.as_str(), &server));
        let ca = ca.map(Into::into);
        let timeout = timeout.map(|span| span.0);
        Ok(rscaler_model::NamedServer {
            pack,
            server,
            node,
            is_ignored: ignore,
            user,
            password,
            tls,
            ca,
            timeout,
            owner,
        })
    }

    pub(super) fn show(stored: &rscaler_model::NamedServer) -> NamedServer {
        let rscaler_model::NamedServer {
            pack,
            server,
            node,
            is_ignored,
            user,
            password,
            tls,
            ca,
            timeout,
            owner,
        } = stored.clone();
        NamedServer {
            pack,
            server,
            node,
            ignore: is_ignored,
            user,
            password: password.map(Text::Secret),
            tls,
            ca: ca.as_ref().map(Into::into),
            timeout: timeout.map(Span),
            owner,
        }
    }
}
