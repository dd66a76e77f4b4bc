use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::{KindInfo, ObjectContent};
use crate::level::FIRST;
use crate::{KIB, ValidationErrors, stored};

/// A replicated file, such as a script or a configuration file.
#[stored(fields = 1)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct File {
    /// The present content, at most [`File::BYTES_MAX`].
    #[serde(with = "rscaler_codec::bytes")]
    pub content: Arc<[u8]>,
}

impl File {
    /// Limit (Documents): The size of one stored file.
    ///
    /// A file must fit into one log entry.
    pub const BYTES_MAX: usize = 8 << 20;
    /// How many versions of a file are kept, including the present one.
    pub const VERSIONS_MAX: usize = 10;
}

impl ObjectContent for File {
    fn info() -> KindInfo {
        KindInfo { names: &["file", "files"], level: FIRST, bytes_max: File::BYTES_MAX + KIB, refers: false }
    }

    fn check(&self, errors: &mut ValidationErrors) {
        errors.require(
            self.content.len() <= File::BYTES_MAX,
            "/content",
            "a file takes at most 8 MiB: put larger things where hosts can fetch them",
        );
    }
}
