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

# need PROGRAM DEBIAN-PACKAGE: installs the package if the program is missing.
need() {
    [ -x "/usr/sbin/$1" ] || command -v "$1" >/dev/null 2>&1 && return 0
    echo "installing $2"
    if [ "$(id -u)" = 0 ]; then as_root=; else as_root=sudo; fi
    if [ -z "${apt_updated:-}" ]; then
        $as_root apt-get update -qq && apt_updated=1
    fi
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

# cargo_tool NAME [VERSION]: installs a cargo subcommand if it is missing.
cargo_tool() {
    cargo "$1" --version >/dev/null 2>&1 && return 0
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
    local requirements=src/providers/ec2/testing/requirements.txt version home
    version=$(sed -n 's/^moto==//p' "$requirements")
    home=${XDG_CACHE_HOME:-$HOME/.cache}/rscaler/moto-$version
    [ -d "$home" ] && return 0
    echo "installing moto (20 s, once)"
    rm -rf "$home.new"
    /usr/bin/python3 -m venv "$home.new" &&
        "$home.new/bin/python" -m pip install --quiet --disable-pip-version-check --requirement "$requirements" &&
        mv "$home.new" "$home"
}

install_test_tools() {
    command -v cargo >/dev/null || { echo "a Rust toolchain is needed: https://rustup.rs" >&2; return 1; }
    need cc gcc && need sshd openssh-server && need ssh openssh-client && need sudo sudo && need rsync rsync &&
        need openssl openssl && need ps procps && need ip iproute2 && need bash bash && need dash dash &&
        need javac openjdk-17-jdk-headless &&
        need_file /usr/share/tomcat10/bin/bootstrap.jar tomcat10-common &&
        need_file /usr/share/java/tomcat10-catalina.jar libtomcat10-java &&
        need_file /usr/share/java/jolokia-core.jar libjolokia-core-java &&
        need_file /usr/share/java/jetty9-server.jar libjetty9-java &&
        need_file /usr/lib/python3/dist-packages/aiosmtpd/smtp.py python3-aiosmtpd &&
        need_file /usr/bin/prometheus prometheus &&
        need node nodejs && need npm npm && need chromium chromium && need puppet puppet-agent &&
        { /usr/bin/python3 -c 'import ensurepip' 2>/dev/null || need /nonexistent python3-venv; } && moto &&
        cargo_tool nextest && cargo_tool deny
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
