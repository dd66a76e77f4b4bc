//! Extracts facts from the failure messages of released versions, which have no fields for them.

use rscaler_util::encodings::{JvmNote, NOT_RMI, PORT_CLOSED, SshFailure};

use crate::{JvmFault, PortFault};

/// What a reading's failure or warning says about each JVM.
pub fn jvm_faults(detail: &str) -> Vec<JvmFault> {
    JvmNote::read_all(detail)
        .into_iter()
        .map(|note| JvmFault {
            jvm: note.jvm.to_string(),
            unreachable: note.unreachable,
            reason: note.reason.to_string(),
        })
        .collect()
}

/// What a JVM's failed test says about its port. Most of these words are Java's.
pub fn port_fault(detail: &str, port: u16) -> Option<PortFault> {
    const NOT_JMX: [&str; 4] = ["eofexception", "connection reset", "read timed out", NOT_RMI];
    const CLOSED: [&str; 3] = [PORT_CLOSED, "connection refused", "connect timed out"];
    if !detail.contains(&format!(":{port}: ")) || SshFailure::read(detail).is_some() {
        return None;
    }
    let detail = detail.to_lowercase();
    if NOT_JMX.iter().any(|words| detail.contains(&words.to_lowercase())) {
        return Some(PortFault::NotJmx);
    }
    CLOSED.iter().any(|words| detail.contains(&words.to_lowercase())).then_some(PortFault::Closed)
}
