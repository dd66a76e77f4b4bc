//! Checks what triggers with an expression and recording rules have in common.

use rscaler_model::{ClusterSelector, Name};

use crate::FieldError;

/// Reads the field `clusters`, and adds what is wrong with it to `errors`.
pub(super) fn cluster_selectors(texts: &[String], errors: &mut Vec<FieldError>) -> Vec<ClusterSelector> {
    let mut clusters = Vec::new();
    for (position, text) in texts.iter().enumerate() {
        match Name::new(text) {
            Ok(name) => clusters.push(ClusterSelector::Named(name)),
            Err(_) if text == "*" => clusters.push(ClusterSelector::All),
            Err(error) => errors.push(FieldError::new(format!("/clusters/{position}"), error.to_string())),
        }
    }
    clusters
}

pub(super) fn show_clusters(clusters: &[ClusterSelector]) -> Vec<String> {
    clusters.iter().map(|cluster| cluster.name().map_or("*", Name::as_str).to_string()).collect()
}

pub(super) fn is_zero(position: &u32) -> bool {
    *position == 0
}
