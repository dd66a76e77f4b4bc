//! Reads secrets from standard input. On a command line, every user of the machine could see them.

use std::io::{self, BufRead, IsTerminal, Write};

/// Reads a line from standard input, without its newline. On a terminal it prints a prompt and hides the input.
///
/// # Errors
/// Standard input can't be read.
pub fn secret_line(what: &str) -> io::Result<String> {
    let stdin = io::stdin();
    if !stdin.is_terminal() {
        return read_line(&stdin);
    }
    eprint!("{what}: ");
    io::stderr().flush()?;
    let shown = rustix::termios::tcgetattr(&stdin)?;
    let mut hidden = shown.clone();
    hidden.local_modes.remove(rustix::termios::LocalModes::ECHO);
    rustix::termios::tcsetattr(&stdin, rustix::termios::OptionalActions::Now, &hidden)?;
    let line = read_line(&stdin);
    rustix::termios::tcsetattr(&stdin, rustix::termios::OptionalActions::Now, &shown)?;
    eprintln!();
    line
}

fn read_line(stdin: &io::Stdin) -> io::Result<String> {
    let mut line = Vec::new();
    stdin.lock().read_until(b'\n', &mut line)?;
    Ok(rscaler_util::text::decode(&line)?.trim_end_matches(['\n', '\r']).to_string())
}
