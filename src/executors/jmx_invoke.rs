//! Invokes operations of MBeans.

use std::sync::Arc;

use async_trait::async_trait;
use rscaler_command::{Ending, EndingResult};
use rscaler_handle::Handle;
use rscaler_model::{JmxInvokeAction, Name, Stream};
use tokio::time::Instant;

use super::{Executor, Work, ending, failed_ending};
use rscaler_inventory::JvmTargets;
use rscaler_jvm::{Fault, FaultKind, Invocation, Jvms};

/// Why an action has no JVM to invoke its operation in.
#[derive(Debug, thiserror::Error)]
enum JvmChoiceError {
    #[error("host `{node}` has no JVM `{jvm}`")]
    Unknown { node: Name, jvm: Name },
    #[error("host `{node}` has no JVM")]
    NoJvm { node: Name },
    #[error("host `{node}` has several JVMs: name one of {} as `jvm`", .names.join(", "))]
    Ambiguous { node: Name, names: Vec<String> },
}

/// Executes [`JmxInvokeAction`]s. The result of the operation is the task's output.
pub(super) struct JmxInvokeExecutor {
    handle: Handle,
    targets: Arc<JvmTargets>,
    jvms: Arc<Jvms>,
}

impl JmxInvokeExecutor {
    /// Creates an executor that finds JVMs through `targets`.
    pub(super) fn new(handle: Handle, targets: Arc<JvmTargets>, jvms: Arc<Jvms>) -> JmxInvokeExecutor {
        JmxInvokeExecutor { handle, targets, jvms }
    }

    /// The JVM to use: the one that the action names, or else the node's only one, or else the one that the alert is about.
    fn jvm(
        &self,
        node: &Name,
        action: &JmxInvokeAction,
        of_alert: Option<&str>,
    ) -> Result<Name, JvmChoiceError> {
        let jvms = self.targets.jvms(node);
        match (&action.jvm, jvms.as_slice()) {
            (Some(jvm), _) if jvms.contains(jvm) => Ok(jvm.clone()),
            (Some(jvm), _) => Err(JvmChoiceError::Unknown { node: node.clone(), jvm: jvm.clone() }),
            (None, [one]) => Ok(one.clone()),
            (None, []) => Err(JvmChoiceError::NoJvm { node: node.clone() }),
            (None, several) if let Some(jvm) = several.iter().find(|jvm| Some(jvm.as_str()) == of_alert) => {
                Ok(jvm.clone())
            }
            (None, several) => {
                let names = several.iter().map(Name::to_string).collect();
                Err(JvmChoiceError::Ambiguous { node: node.clone(), names })
            }
        }
    }

    async fn invoke(&self, node: &Name, action: &JmxInvokeAction, work: &Work) -> Result<String, Ending> {
        let labels = self.handle.read(|state| state.labels_for(&work.task));
        let of_alert =
            labels.iter().find(|(name, _)| name == "RSCALER_LABEL_jvm").map(|(_, jvm)| jvm.as_str());
        let jvm = self.jvm(node, action, of_alert).map_err(failed_ending)?;
        let address = self.targets.address(node, &jvm).map_err(failed_ending)?;
        let mut args = Vec::new();
        for arg in &action.args {
            let text = rscaler_inventory::text_in(&self.handle, work.task.run, arg, |secret| {
                work.output.hide(secret)
            });
            args.push(text.map_err(failed_ending)?);
        }
        let invocation = Invocation {
            mbean: action.mbean.clone(),
            operation: action.operation.clone(),
            args,
            signature: action.signature.clone(),
        };
        if work.is_requested(&self.handle) {
            self.jvms.end_pauses(node.as_str());
        }
        let limit = work.deadline.saturating_duration_since(Instant::now());
        let invoked = self.jvms.invoke((node.as_str(), jvm.as_str()), &address, &invocation, limit);
        let result = tokio::select! {
            biased;
            () = work.cancel.cancelled() => {
                let reason = "it was cancelled; the operation may go on in the JVM";
                return Err(ending(EndingResult::Cancelled, None, reason));
            }
            result = invoked => result,
        };
        result.map_err(|fault| judge(&jvm, &fault))
    }
}

/// Converts a fault to the task's ending. If the operation may have been carried out, the ending is not `Failed`.
fn judge(jvm: &Name, fault: &Fault) -> Ending {
    let result = match fault.kind {
        FaultKind::TimedOut => EndingResult::TimedOut,
        FaultKind::Unavailable => EndingResult::Unknown,
        _ => EndingResult::Failed,
    };
    ending(result, None, format!("jvm `{jvm}`: {fault}"))
}

#[async_trait]
impl Executor<JmxInvokeAction> for JmxInvokeExecutor {
    async fn execute(&self, action: &JmxInvokeAction, work: &Work) -> Ending {
        let Some(node) = &work.task.node else {
            return ending(EndingResult::Failed, None, "an operation needs a host");
        };
        match self.invoke(node, action, work).await {
            Ok(result) => {
                work.output.write(Stream::Stdout, result.as_bytes());
                if !result.is_empty() && !result.ends_with('\n') {
                    work.output.write(Stream::Stdout, b"\n");
                }
                ending(EndingResult::Succeeded, None, "")
            }
            Err(ending) => ending,
        }
    }
}
