# shellcheck shell=bash
# Chooses tests, provides their tools, and runs them. It is a part of `scripts/test`.

# shellcheck source=scripts/lib.sh
. scripts/lib.sh

# One line for each tool that some tests need: PROGRAM-PATTERN NAME-PATTERN METHOD TOOL [PACKAGE...].
requirements() {
    awk '$1 == "tests" { tests = $2 " " $3 } /^ / { print tests, $0 }' .config/test-tools.txt
}

# requirements_of TESTS: only the lines that apply to a list of tests, as `list_tests` prints it.
requirements_of() {
    local programs names tool
    requirements | while read -r programs names tool; do
        if [ "$(count_tests "$1" "$programs" "$names")" != 0 ]; then
            echo "$programs $names $tool"
        fi
    done
}

# count_tests TESTS PROGRAM-PATTERN NAME-PATTERN
count_tests() {
    grep -E "^($2) " <<<"$1" | cut -d ' ' -f 2- | grep -cE "$3"
}

# filterset PROGRAM-PATTERN NAME-PATTERN
filterset() {
    echo "(binary_id(/^($1)\$/) & test(/$2/))"
}

# The filterset of the slow rest. The first part is its negation, so each test is in exactly one of them.
slow_tests() {
    local programs names method
    {
        sed -z 's/\\\n//g' .config/slow-tests.txt | sed -E '/^(#|$)/d; s/.*/(&)/'
        requirements | while read -r programs names method _; do
            [ "$method" != system ] || filterset "$programs" "$names"
        done
    } | uniq | paste -sd '|'
}

# Cargo's flags for the test programs that are not slow as a whole, one on each line.
quick_targets() {
    printf '%s\n' --lib --bins
    cargo metadata --no-deps --format-version 1 | node -e '
        for (const { targets } of JSON.parse(fs.readFileSync(0)).packages)
            for (const { kind, name } of targets) if (kind.includes("test")) console.log(name)' |
        grep -vxFf <(sed -n 's/^binary(=\(\w*\))$/\1/p' .config/slow-tests.txt) | sed 's/^/--test=/'
}

# install_system_tools REQUIREMENTS: offers to install all missing system packages at once.
install_system_tools() {
    local method tool package missing
    mapfile -t missing < <(while read -r _ _ method tool package; do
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
        provide_tool "${words[@]:2}" && continue
        echo "${words[3]} is missing" >&2
        status=1
    done < <(requirements)
    return $status
}

provide_nextest() {
    cargo_tool nextest "$(sed -n 's/^nextest-version = "\(.*\)"/\1/p' .config/nextest.toml)"
}

# list_tests ARGUMENTS...: prints `PROGRAM NAME` for each test that these arguments of nextest select.
list_tests() {
    cargo nextest list --locked --cargo-quiet --color never --message-format oneline "$@"
}

# run_tests NAME FILTERSET ARGUMENTS...: the step that runs tests, except those that lack a tool.
run_tests() {
    local name=$1 filter="($2)" tests needed programs names method tool debian conda if_none=fail
    shift 2
    if ! provide_nextest || ! tests=$(list_tests -E "$filter" "$@"); then
        step "$name" false
        return
    fi
    needed=$(requirements_of "$tests")
    install_system_tools "$needed"
    while read -r programs names method tool debian conda; do
        if [ -n "$tool" ] && ! provide_tool "$method" "$tool" "$debian" "$conda"; then
            filter+=" - $(filterset "$programs" "$names")"
            if_none=warn
            skip "${debian:-$tool} is missing: $(describe_tests "$tests" "$programs" "$names")"
        fi
    done <<<"$needed"

    local reports=target/nextest/${NEXTEST_PROFILE:-default}
    local report=$reports/${name// /-}.xml
    rm -f "$reports/junit.xml" "$report"
    step "$name" cargo nextest run --locked --no-tests $if_none -E "$filter" "$@"
    # The next part would overwrite it.
    cp "$reports/junit.xml" "$report"
    summarize_report "$report"
}

# describe_tests TESTS PROGRAM-PATTERN NAME-PATTERN: how many tests match in each module.
describe_tests() {
    awk -v programs="^($2)\$" -v names="$3" '$1 ~ programs && $2 ~ names { sub(/::.*/, "", $2); print }' \
        <<<"$1" | sort | uniq -c | awk '{ printf "%s%s in %s %s", (NR > 1 ? ", " : ""), $1, $2, $3 }'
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
