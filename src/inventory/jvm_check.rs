//! Reads JVMs once, over new connections that are closed afterwards. Changes and records nothing.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use rscaler_jvm::{Fault, FaultKind, Identity, Jvms};
use rscaler_model::{JvmProfile, Name, Node};
use rscaler_ssh::HostKeys;
use rscaler_types::{JvmTest, JvmTestQuestion};

use super::JvmTargets;
use super::connection_check::test_pool;

const LIMIT_MAX: Duration = Duration::from_secs(60);

/// Tests the JVMs in parallel. Takes at most the limit in the question, and a few seconds to close the connections.
pub async fn run(
    targets: &JvmTargets,
    jvms: &Jvms,
    record: Arc<dyn HostKeys>,
    question: &JvmTestQuestion,
) -> Vec<JvmTest> {
    let pool = test_pool(record);
    let jvms = jvms.apart(pool.clone());
    let tests = question.profiles.iter().map(|(jvm, profile)| test(targets, &jvms, question, jvm, profile));
    let tested = tokio::select! {
        biased;
        tested = join_all(tests) => tested,
        () = jvms.run() => Vec::new(),
    };
    pool.shutdown().await;
    tested
}

async fn test(
    targets: &JvmTargets,
    jvms: &Jvms,
    question: &JvmTestQuestion,
    jvm: &Name,
    profile: &JvmProfile,
) -> JvmTest {
    let limit = Duration::from_millis(u64::from(question.limit_ms)).min(LIMIT_MAX);
    let document = Node::from(question.document.clone());
    let identified = match targets.draft(&question.node, &document, jvm, profile) {
        Ok(address) => jvms.identify((question.node.as_str(), jvm.as_str()), &Arc::new(address), limit).await,
        Err(error) => Err(Fault::new(FaultKind::Invalid, error.to_string())),
    };
    match identified {
        Ok(Identity { version, is_tomcat, warning }) => {
            let java = version.map_or_else(|| "Java".to_string(), |version| format!("Java {version}"));
            let detail = if is_tomcat { format!("Tomcat on {java}") } else { java };
            JvmTest::passed(jvm.clone(), detail, is_tomcat, warning)
        }
        Err(fault) => JvmTest::failed(jvm.clone(), fault.kind.code(), targets.reason(&fault)),
    }
}
