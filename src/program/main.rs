//! The binary: parses arguments and hands over to [`rscaler::main`].

#[cfg(feature = "jemalloc")]
mod allocator;

use std::process::ExitCode;

fn main() -> ExitCode {
    rscaler::main()
}
