//! The commands that work through the public API, and what all commands share: contexts, output, failures and completion.
//!
//! Start reading at [`FleetCommand`]. [`grammar`] has the other spellings of the commands.

/// Replaces the macro of `std`, which panics if standard error is closed, as in `rscaler logs 7 2>&1 | head`.
macro_rules! eprintln {
    ($($arguments:tt)*) => {{
        use std::io::Write as _;
        let _ = writeln!(std::io::stderr(), $($arguments)*);
    }};
}

mod access;
mod commands;
pub mod complete;
pub mod connection;
pub mod context;
mod csv;
pub mod failure;
pub mod filter;
mod fleet;
pub mod grammar;
pub mod list;
mod monitoring;
mod objects;
pub mod output;
mod period;
pub mod plane;
pub mod prompt;
mod repeated;
mod runs;
mod sort;
mod suggest;
mod values;

pub use commands::{AdminCommand, FleetCommand};
use failure::{Done, Failure};
pub use fleet::machines::warn_of_disowned_machines;
pub use objects::explain::{ExplainArgs, explain};

/// Fails if a confirmation is needed but the user can't be asked. Commands call this before they begin lengthy work.
pub fn check_can_ask(yes: bool, what: &str) -> Done {
    if !yes && !std::io::IsTerminal::is_terminal(&std::io::stdin()) {
        return Err(Failure::Usage(format!("{what}: say --yes to do it without being asked")));
    }
    Ok(())
}

/// Asks on the terminal before something is destroyed. With `--yes`, it does not ask.
pub fn confirm(yes: bool, what: &str) -> Done {
    use std::io::Write;
    if yes {
        return Ok(());
    }
    check_can_ask(yes, what)?;
    eprint!("{what}? [y/N] ");
    std::io::stderr().flush()?;
    let mut answer = String::new();
    std::io::stdin().read_line(&mut answer)?;
    if matches!(answer.trim(), "y" | "Y" | "yes") {
        Ok(())
    } else {
        Err(Failure::Failed("nothing done".to_string()))
    }
}
