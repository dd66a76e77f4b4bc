# shellcheck shell=bash
# How the scripts compile programs that are not shipped. They agree on this, so that each reuses what another has built.

export RUSTC_WRAPPER=${RUSTC_WRAPPER:-$PWD/scripts/rustc}
# Without debug information, panics still name their file and line, and backtraces their functions.
export CARGO_PROFILE_DEV_DEBUG=${CARGO_PROFILE_DEV_DEBUG:-false}

# What the quickstart builds: neither the AWS SDK nor jemalloc. `scripts/lint` checks that.
# shellcheck disable=SC2034
demo_selection=(--package rscaler --no-default-features --features ui)

# Incremental compilation slows the first build down. It pays while you work on one crate.
compile_at_once() {
    export CARGO_INCREMENTAL=${CARGO_INCREMENTAL:-0}
}

# Clippy compiles as usual, and also reports lints. `cargo clippy` would take ten minutes more, because it reads all
# dependencies a second time.
compile_with_clippy() {
    export RUSTC_WORKSPACE_WRAPPER=clippy-driver CLIPPY_ARGS=-Dwarnings
}

# test_program FLAG NAME: prints the path of a test or a benchmark, such as `--test sim`, as `scripts/test rest` builds it.
test_program() {
    local found
    echo "building $2 (the first time takes long, unless scripts/test rest has run)" >&2
    compile_at_once
    ! clippy-driver --version >/dev/null 2>&1 || compile_with_clippy
    found=$(cargo test --workspace --locked --no-run "$1" "$2" \
        --message-format json-render-diagnostics | sed -n 's/.*"name":"'"$2"'".*"executable":"\([^"]*\)".*/\1/p')
    [ -x "$found" ] || { echo "$2 was not built" >&2; return 1; }
    echo "$found"
}

# given_program OPTION [FILE]: prints the whole path of a program that the user has built. `caller_directory` is where they are.
given_program() {
    local file
    file=$(cd "${caller_directory:?}" && realpath -m -- "${2:-.}")
    [[ -f $file && -x $file ]] || { echo "$1 needs a program, but ${2:-nothing} is none" >&2; return 2; }
    echo "$file"
}
