//! Quotes text for shells.

/// Returns `text` as one literal word of a POSIX shell. A word that needs no quotes gets none. Newlines are kept.
///
/// The shell's locale must be C or UTF-8. For a host's shell, whose locale is unknown, use `rscaler_ssh::shell_word`.
pub fn quote(text: &str) -> String {
    let quoted = shlex::Quoter::new().allow_nul(true).quote(text);
    quoted.expect("only NUL can't be quoted, and it is allowed").into_owned()
}
