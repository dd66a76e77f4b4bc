//! What the tests share.

/// The folder with Prometheus's test files, a dashboard and rules.
pub(crate) fn public_data() -> Option<std::path::PathBuf> {
    let folder = std::env::var_os("RSCALER_TEST_PROMETHEUS_DATA").map(Into::into);
    if folder.is_none() {
        println!("skipped: RSCALER_TEST_PROMETHEUS_DATA is not set");
    }
    folder
}
