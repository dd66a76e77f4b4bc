//! Uses the traits and conversions of the released types in generic code.

use rscaler_api::types::{self, Document};
use rscaler_raft::consensus::RaftEngine;
use rscaler_raft::handle::Engine;
use rscaler_raft::in_memory::InMemoryEngine;
use rscaler_raft::model::{self, ActionContent, Kind, ObjectContent};

/// The kind of a document, and whether its filters have names.
fn kind_of<T: Document<Content = Content>, Content: ObjectContent>() -> Kind {
    assert!(T::FILTERS.iter().all(|(parameter, ..)| !parameter.is_empty()));
    assert_eq!(Content::info().names[0], T::KIND.as_str());
    T::KIND
}

#[test]
fn each_kind_has_its_document() {
    macro_rules! kinds {
        ($($kind:ident)+) => {
            $(assert_eq!(kind_of::<types::$kind, model::$kind>(), Kind::$kind);)+
        };
    }
    kinds!(Cluster Node SshProfile Counter Trigger Action File Secret User Token MaintenanceWindow JvmProfile Ec2Profile);
    kinds!(ScalingPolicy Schedule Group IdentityProvider Project Dashboard RemoteStore);
    assert_eq!(types::Trigger::FILTERS[0].0, "cluster");
}

fn converts<Shown: for<'a> From<&'a Stored>, Stored: From<Shown> + ActionContent>() {}

fn is_content<T: ActionContent>() {}

fn is_engine<T: Engine>() {}

const _: () = {
    macro_rules! actions {
        ($($action:ident)+) => {
            $(let _ = converts::<types::$action, model::$action>;)+
        };
    }
    actions!(AddNodeAction AnsibleAction CommandAction CopyAction DeployNodeAction EmailAction FabricAction JmxInvokeAction);
    actions!(PauseAction PuppetAction RemoveNodeAction SyncProjectAction TerminalAction WebhookAction);
    let _ = is_content::<model::ProjectAction>;
    let _ = [is_engine::<RaftEngine>, is_engine::<InMemoryEngine>];
};
