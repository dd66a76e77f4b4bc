# Functions for the other scripts: steps whose results are summarized, and the installation of tools.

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

summary() {
    printf '\n== summary\n'
    for i in "${!step_names[@]}"; do
        printf '%-20s %s\n' "${step_names[$i]}" "${step_results[$i]}"
    done
    [ "$failures" = 0 ]
}

# Updates apt's lists once, and sets `as_root`.
update_apt() {
    if [ "$(id -u)" = 0 ]; then as_root=; else as_root=sudo; fi
    if [ -z "${apt_updated:-}" ] && $as_root apt-get update -qq; then
        apt_updated=1
    fi
}

# need PROGRAM DEBIAN-PACKAGE: installs the package if the program is missing.
need() {
    [ -x "/usr/sbin/$1" ] || command -v "$1" >/dev/null 2>&1 && return 0
    echo "installing $2"
    update_apt
    DEBIAN_FRONTEND=noninteractive $as_root apt-get install -y -qq --no-install-recommends "$2" >/dev/null || {
        echo "could not install $2, which the tests need for $1" >&2
        return 1
    }
}

# need_file FILE DEBIAN-PACKAGE: installs the package if the file is missing.
need_file() {
    [ -e "$1" ] || need "/nonexistent${1##*/}" "$2"
}

# prebuilt PROGRAM [VERSION]: installs conda-forge's build of a program beside cargo. Fails if the machine has no micromamba.
prebuilt() {
    local home=${XDG_CACHE_HOME:-$HOME/.cache}/rscaler/$1
    command -v micromamba >/dev/null || return 1
    echo "installing $1"
    micromamba create --yes --quiet --prefix "$home" --override-channels --channel conda-forge "$1${2:+=$2}" >/dev/null &&
        ln -sf "$home/bin/$1" "${CARGO_HOME:-$HOME/.cargo}/bin/$1"
}

# is_at_least VERSION COMMAND...: whether the command prints this version or a later one. Any will do if VERSION is empty.
is_at_least() {
    local said
    said=$("${@:2}" 2>/dev/null) || return 1
    printf '%s\n' "$1" "$(grep -oE '[0-9]+(\.[0-9]+)+' <<<"$said" | head -n 1)" | sort --version-sort --check=quiet
}

# cargo_tool NAME [VERSION]: installs a cargo subcommand if it is missing or older.
cargo_tool() {
    is_at_least "${2:-}" cargo "$1" --version && return 0
    prebuilt "cargo-$1" "${2:-}" && return 0
    echo "installing cargo-$1 (a few minutes, once)"
    # An optimized build would take much longer than it saves.
    cargo install --debug --locked --quiet "cargo-$1${2:+@$2}"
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

# Installs moto, a local EC2 API, in the directory in which the tests look for it.
moto() {
    local requirements=tests/support/ec2/requirements.txt version home
    version=$(sed -n 's/^moto==//p' "$requirements")
    home=${XDG_CACHE_HOME:-$HOME/.cache}/rscaler/moto-$version
    [ -d "$home" ] && return 0
    echo "installing moto (20 s, once)"
    rm -rf "$home.new"
    /usr/bin/python3 -m venv "$home.new" &&
        "$home.new/bin/python" -m pip install --quiet --disable-pip-version-check --requirement "$requirements" &&
        mv "$home.new" "$home"
}

# Unpacks Debian's Alertmanager in the directory in which the tests look for it. To install it would start a service.
alertmanager() {
    local home=${XDG_CACHE_HOME:-$HOME/.cache}/rscaler/alertmanager templates=/usr/share/prometheus/alertmanager
    [ -d "$home" ] && [ -e $templates/default.tmpl ] && return 0
    echo "installing prometheus-alertmanager"
    rm -rf "$home" "$home.new"
    mkdir -p "$home.new" && update_apt && (cd "$home.new" && apt-get download -qq prometheus-alertmanager) &&
        dpkg-deb --extract "$home.new"/*.deb "$home.new" && rm "$home.new"/*.deb || return 1
    # This build does not start without its templates in their usual place.
    [ -e $templates/default.tmpl ] || $as_root install -D -m 644 -t $templates "$home.new$templates"/*.tmpl || return 1
    mv "$home.new" "$home"
}

# unpack DIRECTORY DEBIAN-PACKAGE: unpacks a package where the tests look for it. To install it would start a service.
unpack() {
    local home=${XDG_CACHE_HOME:-$HOME/.cache}/rscaler/$1
    [ -d "$home" ] && return 0
    echo "installing $2"
    rm -rf "$home.new"
    mkdir -p "$home.new" && update_apt && (cd "$home.new" && apt-get download -qq "$2") &&
        dpkg-deb --extract "$home.new"/*.deb "$home.new" && rm "$home.new"/*.deb && mv "$home.new" "$home"
}

node_exporter() {
    unpack node-exporter prometheus-node-exporter
}

need_venv() {
    /usr/bin/python3 -c 'import ensurepip' 2>/dev/null || need /nonexistent python3-venv
}

# The directory of ruff and mypy, which is another one for other versions.
linters_home() {
    echo "${XDG_CACHE_HOME:-$HOME/.cache}/rscaler/linters-$(sha256sum <.config/lint-requirements.txt | cut -c 1-12)"
}

python_linters() {
    local home
    home=$(linters_home)
    [ -d "$home" ] && return 0
    echo "installing ruff and mypy (20 s, once)"
    rm -rf "$home.new"
    need_venv && /usr/bin/python3 -m venv "$home.new" &&
        "$home.new/bin/python" -m pip install --quiet --disable-pip-version-check --requirement .config/lint-requirements.txt &&
        mv "$home.new" "$home"
}

# Puts conda-forge's shellcheck first on the path. A machine without micromamba gets Debian's, whose version can't be chosen.
pinned_shellcheck() {
    local version=0.11.0 bin=${XDG_CACHE_HOME:-$HOME/.cache}/rscaler/shellcheck/bin
    PATH=$bin:$PATH
    is_at_least $version shellcheck --version || prebuilt shellcheck $version || need shellcheck shellcheck
    local status=$?
    hash -r
    return $status
}

install_lint_tools() {
    python_linters && pinned_shellcheck && cargo_tool machete 0.9.1
}

install_test_tools() {
    command -v cargo >/dev/null || { echo "a Rust toolchain is needed: https://rustup.rs" >&2; return 1; }
    need cc gcc && need sshd openssh-server && need ssh openssh-client && need sudo sudo && need rsync rsync &&
        need openssl openssl && need ps procps && need ip iproute2 && need bash bash && need dash dash &&
        need curl curl && need mount mount && need unshare util-linux && need script bsdutils &&
        need dropbear dropbear-bin && need puttygen putty-tools &&
        need javac openjdk-17-jdk-headless &&
        need_file /usr/share/tomcat10/bin/bootstrap.jar tomcat10-common &&
        need_file /usr/share/java/tomcat10-catalina.jar libtomcat10-java &&
        need_file /usr/share/java/jolokia-core.jar libjolokia-core-java &&
        need_file /usr/share/java/jetty9-server.jar libjetty9-java &&
        need_file /usr/lib/python3/dist-packages/aiosmtpd/smtp.py python3-aiosmtpd &&
        need_file /usr/bin/prometheus prometheus && alertmanager && node_exporter && need busybox busybox &&
        unpack victoria-metrics victoria-metrics &&
        need node nodejs && need npm npm && need chromium chromium && need puppet puppet-agent &&
        need_venv && moto && cargo_tool nextest 0.9.132 && cargo_tool deny 0.19.0
}

# Selected beside another package, it gives the dependencies the features of the whole test build.
features_package=rscaler-test-features

# The packages of the workspace that have tests.
packages() {
    cargo tree --workspace --locked --quiet --edges normal --depth 0 | cut -d ' ' -f 1 | grep -vxF -e '' -e "$features_package"
}

# The names of the test programs in the packages' directories `tests`.
integration_tests() {
    cargo metadata --no-deps --format-version 1 | /usr/bin/python3 -c 'import json, sys
for package in json.load(sys.stdin)["packages"]:
    for target in package["targets"]:
        if target["kind"] == ["test"]:
            print(target["name"])'
}

# nextest ARGUMENTS...: the step that runs tests. The summary names those that failed, were flaky or were skipped.
nextest() {
    local profile=${NEXTEST_PROFILE:-default} report found verdict test
    report=target/nextest/$profile/junit.xml
    rm -f "$report"
    step "tests" cargo nextest run --locked "$@"
    if ! found=$([ -f "$report" ] && scripts/test-report "$report"); then
        note "report of tests" "FAILED  $report can't be read"
        failures=$((failures + 1))
        return
    fi
    while IFS=$'\t' read -r verdict test; do
        if [ "$verdict" = skipped ] && [ "$profile" = ci ]; then
            note "  skipped" "FAILED  $test"
            failures=$((failures + 1))
        elif [ -n "$verdict" ]; then
            note "  $verdict" "$test"
        fi
    done <<<"$found"
    note "  times" "$report"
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
