//! Takes machines that are out of service out of their provider's load balancers, and puts them back. Only the leader does this.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::StreamExt;
use rscaler_command::{Attachment, Command};
use rscaler_handle::Handle;
use rscaler_model::{Actor, Kind, MachineSource, Name, Registration};
use rscaler_state::State;
use tokio::time::{Instant, timeout};

use super::Providers;

pub(super) const PERIOD: Duration = Duration::from_secs(1);
/// How long a provider may take, and the pause after it has failed.
const TIMEOUT: Duration = Duration::from_secs(30);
const PAUSE: Duration = Duration::from_secs(15);
const AT_ONCE: usize = 8;

/// A registration that has to change.
struct Change {
    node: Name,
    source: MachineSource,
    instance: String,
    /// `None` if an earlier release has registered the machine.
    registered: Option<Vec<Registration>>,
    present: Attachment,
    wanted: Attachment,
}

/// Remembers when the changes that have failed are tried again.
#[derive(Default)]
pub(super) struct Attachments(BTreeMap<Name, Instant>);

impl Attachments {
    pub(super) async fn follow(&mut self, handle: &Handle, providers: &Providers) {
        self.0.retain(|_, due| *due > Instant::now());
        let mut changes = handle.read(changes);
        changes.retain(|change| !self.0.contains_key(&change.node));
        let made = futures::stream::iter(changes)
            .map(|change| async move { (change.make(handle, providers).await, change.node) });
        let made: Vec<_> = made.buffer_unordered(AT_ONCE).collect().await;
        self.0.extend(
            made.into_iter()
                .filter(|(done, _)| done.is_none())
                .map(|(_, node)| (node, Instant::now() + PAUSE)),
        );
    }
}

fn changes(state: &State) -> Vec<Change> {
    let clusters =
        state.objects_of(Kind::Cluster).filter(|_| state.has_rotation() && !state.is_plane_paused());
    let wanted = clusters.flat_map(|(cluster, _)| state.wanted_attachments(cluster));
    let change = |(node, wanted): (&Name, Attachment)| {
        let machine = state.machine(node)?;
        Some(Change {
            node: node.clone(),
            source: machine.source.clone(),
            instance: machine.instance.clone()?,
            registered: state.machine_facts(node).and_then(|facts| facts.registered.clone()),
            present: state.attachment(node).clone(),
            wanted,
        })
    };
    wanted.filter_map(change).collect()
}

impl Change {
    /// The change is noted first, so that the next leader undoes it if that is wanted by then. `None` if it has failed.
    async fn make(&self, handle: &Handle, providers: &Providers) -> Option<()> {
        let note = |attachment| {
            handle.submit(
                Actor::System,
                Command::NoteAttachment {
                    node: self.node.clone(),
                    instance: self.instance.clone(),
                    attachment,
                },
            )
        };
        let begun = if matches!(self.present, Attachment::Changing(_)) {
            self.present.clone()
        } else {
            Attachment::Changing(None)
        };
        note(begun).await.ok()?;
        let done = timeout(TIMEOUT, self.ask(providers))
            .await
            .unwrap_or_else(|_| Err("no answer in time".to_string()));
        note(done.clone().map_or_else(|why| Attachment::Changing(Some(why)), |()| self.wanted.clone()))
            .await
            .ok()?;
        done.ok()
    }

    async fn ask(&self, providers: &Providers) -> Result<(), String> {
        let provider = providers.of(&self.source).await?;
        let registered = match self.registered.clone() {
            Some(registered) => registered,
            None => provider.registrations(&self.instance).await.map_err(|error| error.to_string())?,
        };
        let done = if self.wanted == Attachment::Attached {
            provider.enter_service(&self.instance, &registered).await
        } else {
            provider.leave_service(&self.instance, &registered).await
        };
        done.map_err(|error| error.to_string())
    }
}
