//! Reads the log filter and the API's certificate again at SIGHUP.

use rscaler_handle::Handle;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tracing::{error, info, warn};

use super::api::ShownCertificate;
use crate::config::{Config, Flags};
use crate::telemetry;

pub(crate) struct Reloader {
    flags: Flags,
    hangups: Signal,
}

impl Reloader {
    /// Installs the handler, so that SIGHUP no longer ends the process. A SIGHUP that arrives while the peer starts is handled after the
    /// start.
    pub(crate) fn new(flags: Flags) -> std::io::Result<Reloader> {
        Ok(Reloader { flags, hangups: signal(SignalKind::hangup())? })
    }

    /// Reloads at each SIGHUP. Never returns; cancel safe.
    pub(super) async fn run(mut self, certificate: ShownCertificate, handle: Handle) {
        while self.hangups.recv().await.is_some() {
            match self.reload(&certificate, &handle) {
                Ok(()) => {
                    info!("`log` and the API's certificate were read again; other settings need a restart")
                }
                Err(why) => error!("not reloaded, the peer goes on as before: {why:#}"),
            }
        }
        std::future::pending().await
    }

    fn reload(&self, certificate: &ShownCertificate, handle: &Handle) -> anyhow::Result<()> {
        let config = Config::read(&Flags { resume: true, ..self.flags.clone() })?;
        certificate.read_again(config.api_tls.as_ref(), &handle.keyring())?;
        telemetry::set_filter(&config.log)?;
        config.warnings().iter().for_each(|warning| warn!("{warning}"));
        Ok(())
    }
}
