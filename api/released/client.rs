//! The released items of `rscaler-client`.

use std::time::Duration;

use rscaler_client as current;
use rscaler_raft::convert::wraps;
use serde_json::Value;

use crate::convert::from_current;
use crate::types::{
    Acknowledge, Check, ClusterScaling, Event, Identity, Input, Login, LoginAnswer, NodeState, Peer,
    RenewalRequest, Run, ScalingTest, Settings, Task, TestScaling, TriggerState, Usage,
};

pub use rscaler_client::{
    ByteStream, CheckFilter, Error, EventFilter, FollowedOutput, ITEMS_MAX, Listing, RunFilter, RunSearch,
    TaskFilter, Trust, WatchEvent, WatchStream, Written, fingerprint_text, parse_fingerprint,
};

pub mod json {
    pub use rscaler_client::json::{Body, path};
}

#[derive(Clone, Debug)]
pub struct Client(current::Client);

wraps!(Client: current::Client);

#[derive(Clone, Debug, Default)]
pub struct Builder(current::Builder);

impl Builder {
    #[must_use]
    pub fn endpoint(self, endpoint: impl Into<String>) -> Builder {
        Builder(self.0.endpoint(endpoint))
    }

    #[must_use]
    pub fn token(self, token: impl Into<String>) -> Builder {
        Builder(self.0.token(token))
    }

    #[must_use]
    pub fn trust(self, trust: Trust) -> Builder {
        Builder(self.0.trust(trust))
    }

    #[must_use]
    pub fn patience(self, patience: Duration) -> Builder {
        Builder(self.0.patience(patience))
    }

    pub fn build(self) -> Result<Client, Error> {
        self.0.build().map(Client)
    }
}

/// The calls that answer with a copy, or with a list of copies.
macro_rules! calls {
    (one { $($one:ident($($argument:ident: $type:ty),*) -> $answer:ty;)+ }
     many { $($many:ident($($filter:ident: $filter_type:ty),*) -> $item:ty;)+ }) => {
        $(pub async fn $one(&self, $($argument: $type),*) -> Result<$answer, Error> {
            Ok(from_current(&self.0.$one($($argument),*).await?))
        })+

        $(pub async fn $many(&self, $($filter: $filter_type),*) -> Result<Vec<$item>, Error> {
            Ok(self.0.$many($($filter),*).await?.iter().map(from_current).collect())
        })+
    };
}

impl Client {
    pub fn builder() -> Builder {
        Builder(current::Client::builder())
    }

    calls! {
        one {
            acknowledge(trigger: &str, request: &Acknowledge) -> TriggerState;
            answer_task(task: u64, input: &Input) -> Task;
            approve_step(run: u64, step: u32) -> Run;
            change_settings(patch: &Value) -> Settings;
            login(login: &Login) -> LoginAnswer;
            pause_run(run: u64) -> Run;
            reject_step(run: u64, step: u32) -> Run;
            renew(cluster: &str, request: &RenewalRequest) -> ClusterScaling;
            resume_run(run: u64) -> Run;
            run(run: u64) -> Run;
            scale(cluster: &str, nodes: u32) -> ClusterScaling;
            scaling(cluster: &str) -> ClusterScaling;
            settings() -> Settings;
            task(task: u64) -> Task;
            test_scaling(policy: &str, request: &TestScaling) -> ScalingTest;
            trigger_state(trigger: &str) -> TriggerState;
            whoami() -> Identity;
        }
        many {
            checks(node: &str) -> Check;
            events(filter: &EventFilter, limit: usize) -> Event;
            node_states() -> NodeState;
            peers() -> Peer;
            runs(filter: &RunFilter, limit: usize) -> Run;
            search_checks(filter: &CheckFilter, limit: usize) -> Check;
            search_runs(filter: &RunFilter, search: &RunSearch, limit: usize) -> Run;
            tasks(filter: &TaskFilter, limit: usize) -> Task;
            trigger_states() -> TriggerState;
            usage() -> Usage;
        }
    }
}
