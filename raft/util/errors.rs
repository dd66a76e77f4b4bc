//! Turns an error and its causes into text.

use std::error::Error;

/// The causes of an error, from the outermost to the innermost.
pub fn causes(error: &dyn Error) -> impl Iterator<Item = &(dyn Error + 'static)> {
    std::iter::successors(error.source(), |&cause| cause.source())
}

/// An error and its causes in one line. Some libraries also print the cause in their own message, so a
/// cause that the line already contains is left out.
pub fn chain(error: &dyn Error) -> String {
    let mut line = error.to_string();
    for cause in causes(error) {
        let cause = cause.to_string();
        if !line.contains(&cause) {
            line.push_str(": ");
            line.push_str(&cause);
        }
    }
    line
}

/// The message of the innermost cause, or of the error itself if it has no cause.
pub fn root_cause(error: &dyn Error) -> String {
    causes(error).last().map_or_else(|| error.to_string(), ToString::to_string)
}

#[cfg(test)]
mod tests {
    use std::fmt;

    use super::*;

    #[derive(Debug)]
    struct Layer(&'static str, Option<&'static Layer>);

    impl fmt::Display for Layer {
        fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str(self.0)
        }
    }

    impl Error for Layer {
        fn source(&self) -> Option<&(dyn Error + 'static)> {
            Some(self.1?)
        }
    }

    const REFUSED: Layer = Layer("refused", None);
    const FAILED: Layer = Layer("request failed", Some(&Layer("connect: refused", Some(&REFUSED))));

    #[test]
    fn a_chain_names_each_cause_once() {
        assert_eq!(chain(&FAILED), "request failed: connect: refused");
        assert_eq!(chain(&REFUSED), "refused");
    }

    #[test]
    fn the_root_cause_is_the_innermost_error() {
        assert_eq!(root_cause(&FAILED), "refused");
        assert_eq!(root_cause(&REFUSED), "refused");
    }
}
