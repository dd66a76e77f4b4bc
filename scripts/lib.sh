# Functions for the other scripts: steps whose results are summarized, and the checks that they share.

. scripts/tools.sh

step_names=()
step_results=()
failures=0

# step NAME COMMAND...: runs the command and remembers its result for the summary.
step() {
    local name=$1 began=$SECONDS
    shift
    printf '\n== %s\n' "$name"
    if "$@"; then
        step_results+=("ok      $((SECONDS - began)) s")
    else
        step_results+=("FAILED  $((SECONDS - began)) s")
        failures=$((failures + 1))
    fi
    step_names+=("$name")
}

# note NAME TEXT: adds a line to the summary that is not a step.
note() {
    step_names+=("$1")
    step_results+=("$2")
}

# skip TEXT: tells in the summary what this machine can't check. In CI that is a failure.
skip() {
    if [ "${NEXTEST_PROFILE:-}" = ci ]; then
        note "  skipped" "FAILED  $1"
        failures=$((failures + 1))
    else
        note "  skipped" "$1"
    fi
}

summary() {
    printf '\n== summary\n'
    for i in "${!step_names[@]}"; do
        printf '%-20s %s\n' "${step_names[$i]}" "${step_results[$i]}"
    done
    [ "$failures" = 0 ]
}

# node_modules WEB: installs the web UI's npm packages, unless they already match the lock file.
node_modules() {
    cmp -s "$1/package-lock.json" "$1/node_modules/.rscaler-lock" && return 0
    echo "installing the web UI's packages"
    (cd "$1" && npm ci --no-audit --no-fund --loglevel=error) && cp "$1/package-lock.json" "$1/node_modules/.rscaler-lock"
}

# Checks the types, lints and unit tests of the web UI, and the lints of the API's documentation page.
web() {
    node -e 'process.exit(Number.parseInt(process.versions.node) < 20 ? 1 : 0)' || {
        echo "Node.js 20 or newer is needed, but this is $(node --version)" >&2
        return 1
    }
    node_modules ui/web && (cd ui/web && npm run --silent typecheck && npm run --silent lint &&
        npm test --silent)
}

# Selected beside another package, it gives the dependencies the features of the whole test build.
features_package=rscaler-test-features

# The packages of the workspace that have tests.
packages() {
    cargo tree --workspace --locked --quiet --edges normal --depth 0 | cut -d ' ' -f 1 | grep -vxF -e '' -e "$features_package"
}

deny() {
    cargo deny --all-features check "$@"
}

# Checks dependencies for known vulnerabilities, if the database of advisories can be downloaded.
advisories() {
    local said
    if said=$(deny advisories 2>&1); then
        note "advisories" "ok"
    elif grep -qiE 'failed to (fetch|clone|connect|open)|could not (resolve|connect)|network' <<<"$said"; then
        note "advisories" "not checked: the advisory database can't be reached"
    else
        echo "$said"
        note "advisories" "FAILED"
        failures=$((failures + 1))
    fi
}
