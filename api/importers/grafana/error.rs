//! Why a dashboard, or one of its panels, can't be converted.

use rscaler_types::FieldError;

/// Why a file can't be converted into a dashboard.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("this is Grafana's model V2: export the dashboard with the model \"Classic\"")]
    ModelV2,
    #[error("this is a dashboard of rscaler already: apply it as it is")]
    AlreadyConverted,
    #[error("this is no dashboard of Grafana: it has neither `panels` nor `rows`")]
    NotADashboard,
    #[error("a dashboard has at most 32 variables")]
    TooManyVariables,
    #[error("a dashboard has at most 1,000 panels")]
    TooManyPanels,
    #[error("its panels take more than 8 MiB")]
    PanelsTooLarge,
    #[error("the converted dashboard would be refused: {}", join_field_errors(.0))]
    InvalidFields(Vec<FieldError>),
}

/// Why a panel can't be drawn. The import goes on, and puts a text with this message in the panel's place.
#[derive(Debug, thiserror::Error)]
pub(crate) enum PanelError {
    #[error("there are no panels of the type `{kind}`")]
    UnknownType { kind: String },
    #[error("it is in Grafana's library; export the dashboard for another instance")]
    InLibrary,
    #[error("it has no query in PromQL")]
    NoPromql,
}

fn join_field_errors(errors: &[FieldError]) -> String {
    let details: Vec<_> = errors.iter().map(|error| format!("{}: {}", error.pointer, error.detail)).collect();
    details.join("; ")
}
