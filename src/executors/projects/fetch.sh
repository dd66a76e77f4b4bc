#!/bin/sh
# Checks out one commit of a repository into `tree`, with its submodules, and describes it in `commit`.
#
# Arguments: the repository, and a ref, which may be empty. Variables: SSH_KEY or TOKEN, if there is a secret; `known_hosts` is in
# the working directory.
set -eu
repository=$1 ref=$2

if ! command -v git >/dev/null; then
    echo "this peer has no git: install it" >&2
    exit 1
fi
if [ -n "${SSH_KEY:-}" ]; then
    (umask 077 && printf '%s\n' "$SSH_KEY" | tr -d '\r' >"$HOME/key")
    GIT_SSH_COMMAND="$GIT_SSH_COMMAND -i '$HOME/key' -o IdentitiesOnly=yes"
fi
unset SSH_KEY

check_out() {
    rm -rf tree
    case $ref in
        "") git clone --quiet --template= "$@" -- "$repository" tree ;;
        refs/* | ????????????????????????????????????????*)
            git init --quiet --template= tree &&
                git -C tree remote add origin "$repository" &&
                git -C tree fetch --quiet "$@" origin "$ref" &&
                git -C tree checkout --quiet --detach FETCH_HEAD
            ;;
        *) git clone --quiet --template= "$@" --branch "$ref" -- "$repository" tree ;;
    esac && git -C tree submodule --quiet update --init --recursive "$@"
}

if ! check_out --depth 1 2>errors; then
    # A plain web server can only send the whole history.
    if ! grep -q 'does not support shallow' errors; then
        cat errors >&2
        exit 1
    fi
    check_out
fi

large=$(git -C tree ls-files ':(attr:filter=lfs)' | head -n 1)
if [ -n "$large" ]; then
    echo "$large is stored with Git LFS, which is not fetched: upload a checkout with \`rscaler projects push\`" >&2
    exit 1
fi
if ! git -C tree log -1 --format='%H %s' >commit 2>/dev/null; then
    echo "the repository's default branch has no commit: name a branch in \`ref\`" >&2
    exit 1
fi
rm -rf tree/.git/logs
