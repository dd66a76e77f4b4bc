//! One method for each endpoint, by resource. All of them fail with [`Error`](super::Error).

mod nodes;
mod objects;
mod plane;
mod projects;
mod releases;
mod runs;
mod samples;
mod scaling;
mod services;
mod triggers;

pub use nodes::CheckFilter;
pub use plane::EventFilter;
pub use runs::{RunFilter, TaskFilter};
pub use samples::PromqlGraph;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

/// Escapes text that becomes one segment of a path, so that `../x` is looked up as a name and leads nowhere else.
pub(super) fn segment(text: &str) -> String {
    const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~');
    let out = utf8_percent_encode(text, RESERVED).to_string();
    // Escape a segment that has only dots, because `..` would refer to the parent path.
    if out.bytes().all(|byte| byte == b'.') { out.replace('.', "%2E") } else { out }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rscaler_types::Kind;

    #[test]
    fn a_wrong_name_stays_one_segment() {
        assert_eq!(objects::object_path(Kind::Node, "web01"), "/api/v1/nodes/web01");
        assert_eq!(segment("../x y"), "..%2Fx%20y");
        assert_eq!(segment(".."), "%2E%2E");
    }
}
