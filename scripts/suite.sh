# shellcheck shell=bash
# Chooses tests, provides their tools, and runs them. It is a part of `scripts/test`.

# shellcheck source=scripts/lib.sh
. scripts/lib.sh

# Prints `TEST WORD...` for each test that a plain `cargo test` leaves out. The words are those of its `#[ignore]`:
# `slow`, and the tools that it needs. tests/tidy.rs checks their form.
marked_tests() {
    grep -rhA1 --include='*.rs' --exclude-dir=target '^ *#\[ignore = "' src raft api ui/src tests | awk -F '"' '
        /#\[ignore/ { words = $2; gsub(/needs |,/, "", words) }
        match($0, /fn [a-z0-9_]+/) { print substr($0, RSTART + 3, RLENGTH - 3), words }'
}

# tests_with WORD...: the filterset of the tests that are marked with one of these words.
tests_with() {
    local IFS='|'
    echo "test(/(^|::)($(marked_tests | grep -E " ($*)( |\$)" | cut -d ' ' -f 1 | sort -u | paste -sd '|'))\$/)"
}

# tools_of PART: the names of the tools of `quick` or `rest`.
tools_of() {
    awk -v part="$1" '$1 == part { print $2 }' .config/test-tools.txt
}

# requirements [TOOL...]: prints `TOOL METHOD PROGRAM [PACKAGE...]` for each part of these tools, or of all.
requirements() {
    awk -v wanted=" $* " '/^[a-z]/ { tool = $2 } /^ / && (wanted == "  " || index(wanted, " " tool " ")) { print tool, $0 }' \
        .config/test-tools.txt
}

# The filterset of all tests that have a mark.
marked() {
    tests_with '[a-z-]+'
}

# The filterset of the tests that `scripts/test` builds, but does not run.
marked_for_rest() {
    local tools
    mapfile -t tools < <(tools_of rest)
    tests_with slow "${tools[@]}"
}

# The filterset of the test programs that are slow as a whole. Their manifests say `test = false`.
slow_programs() {
    cargo metadata --no-deps --format-version 1 | node -e '
        for (const { targets } of JSON.parse(fs.readFileSync(0)).packages)
            for (const { kind, name, test } of targets) if (kind.includes("test") && !test) console.log(name)' |
        sed 's/.*/binary(=&)/' | paste -sd '|'
}

# install_system_tools REQUIREMENTS: offers to install all missing system packages at once.
install_system_tools() {
    local method tool package missing
    mapfile -t missing < <(while read -r _ method tool package; do
        [ "$method" != system ] || has "$tool" || echo "$package"
    done <<<"$1" | sort -u)
    [ ${#missing[@]} = 0 ] || install_packages "${missing[@]}"
}

# provide_tool METHOD TOOL [DEBIAN-PACKAGE [CONDA-PACKAGE]]: fails if the tool is still missing.
provide_tool() {
    case $1 in
    unpack) unpack "${@:2}" ;;
    provide) "provide_$2" ;;
    system) has "$2" ;;
    *) echo "test-tools.txt: unknown method $1" >&2 && return 1 ;;
    esac </dev/null
}

provide_all_tools() {
    local words status=0
    install_system_tools "$(requirements)"
    while read -r -a words; do
        provide_tool "${words[@]:1}" && continue
        echo "${words[2]} is missing" >&2
        status=1
    done < <(requirements)
    return $status
}

provide_nextest() {
    cargo_tool nextest "$(sed -n 's/^nextest-version = "\(.*\)"/\1/p' .config/nextest.toml)"
}

# nextest COMMAND ARGUMENTS...: nextest on the build of this run, and also on the tests that are marked.
nextest() {
    cargo nextest "$1" --locked --run-ignored all "${@:2}"
}

# without_cached_tools COMMAND...: runs the command so that tests find no tool in the cache. Only nextest stays on the path.
without_cached_tools() {
    local empty status=0
    provide_nextest
    empty=$(mktemp -d)
    ln -s "$(type -P cargo-nextest)" "$empty"
    XDG_CACHE_HOME=$empty PATH=$empty:${system_path//"$cache/bin:"/} "$@" || status=$?
    rm -r "$empty"
    return $status
}

# needed_tools ARGUMENTS...: the tools of the tests that these arguments of nextest select.
needed_tools() {
    local tests
    tests=$(nextest list --cargo-quiet --color never --message-format oneline "$@") || return 1
    awk 'NR == FNR { sub(/.*(::| )/, ""); selected[$0]; next } $1 in selected { for (n = 2; n <= NF; n++) print $n }' \
        <(echo "$tests") <(marked_tests) | sed "s/^slow$/$(tools_of quick | xargs)/" | xargs -r
}

# run_tests NAME FILTERSET ARGUMENTS...: the step that runs tests, except those that lack a tool.
run_tests() {
    local name=$1 filter="($2)" tools needed tool method program debian conda if_none=fail
    shift 2
    if ! provide_nextest || ! tools=$(needed_tools -E "$filter" "$@"); then
        step "$name" false
        return
    fi
    needed=$(requirements "${tools:-none}")
    install_system_tools "$needed"
    while read -r tool method program debian conda; do
        if [ -n "$tool" ] && ! provide_tool "$method" "$program" "$debian" "$conda"; then
            filter+=" - $(tests_with "$tool")"
            if_none=warn
            skip "${debian:-$program} is missing: the tests that need $tool"
        fi
    done <<<"$needed"

    local reports=target/nextest/${NEXTEST_PROFILE:-default}
    local report=$reports/${name// /-}.xml
    rm -f "$reports/junit.xml" "$report"
    step "$name" nextest run --no-tests $if_none -E "$filter" "$@"
    # The next part would overwrite it.
    cp "$reports/junit.xml" "$report"
    summarize_report "$report"
}

# summarize_report FILE: notes the tests that failed, were flaky, were skipped or took longest.
summarize_report() {
    local lines verdict test
    if ! provide_python; then
        skip "Python is missing: the slowest and the skipped tests are only in $1"
    elif lines=$(scripts/test-report "$1"); then
        while IFS=$'\t' read -r verdict test; do
            case $verdict:$test in
            # A clone lacks the public data, and must pass its own CI.
            skipped:*"RSCALER_TEST_PROMETHEUS_DATA is not set")
                note "  skipped" "$test (run scripts/fetch-test-data)"
                ;;
            skipped:*) skip "$test" ;;
            *) note "  $verdict" "$test" ;;
            esac
        done <<<"$lines"
    else
        step "report of tests" false
    fi
}

# in_background COMMAND...: starts the one background job. It can't ask, and its output is held back.
in_background() {
    job_output=$(mktemp)
    # In its own process group, it can be ended with all its children.
    set -m
    "$@" </dev/null >"$job_output" 2>&1 &
    job=$!
    set +m
    trap 'kill -- "-$job" 2>/dev/null; rm -f "$job_output"' EXIT
}

# Waits for the background job, shows its output, takes over its skips, and returns its status.
background_result() {
    local status=0 line
    wait "$job" || status=$?
    trap - EXIT
    cat "$job_output"
    while read -r _ line; do
        note "  skipped" "$line"
    done < <(grep '^  skipped ' "$job_output")
    rm "$job_output"
    return $status
}
