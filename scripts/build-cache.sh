# shellcheck shell=bash
# Carries the builds of other projects' crates from one clone to the next. Cargo still decides which of them it can use.
# A cache that is missing, outdated or can't be written only costs time.

# shellcheck source=scripts/tools.sh
. scripts/tools.sh

builds=${CARGO_TARGET_DIR:-target}/debug
# It holds one archive, which is named after its checksum.
saved_builds=$cache/ci-builds
# Builds of versions that are no longer used add up. Beyond this size, about three times that of one build, the cache starts anew.
saved_bytes_max=$((5 << 30))

name_by_content() {
    echo "$saved_builds/$(cksum <"$1" | tr ' ' -).tar"
}

restore_builds() {
    local archive
    [ ! -e "$builds" ] || return 0
    for archive in "$saved_builds"/*.tar; do
        [[ -f $archive && $(stat --format %s "$archive") -le $saved_bytes_max ]] || continue
        [ "$(name_by_content "$archive")" = "$archive" ] || { echo "$archive is damaged" >&2 && continue; }
        echo "taking the builds of dependencies from $archive"
        mkdir -p "$builds"
        tar --extract --file "$archive" --directory "$builds" && return 0
        rm -rf "$builds"
    done
}

# Crates of this repository are left out, because cargo would judge them by the times of their files, and not by their content.
third_party_files() {
    (cd "$builds" && find .fingerprint build deps -mindepth 1 -maxdepth 1 \( ! -path 'deps/*' -o -name 'lib*' \) \
        ! -name '*rscaler*' ! -name '*base2histogram*')
}

# Saves only a build that has come as far as the program, so that an early failure does not replace a whole archive.
save_builds() {
    local unfinished='' archive
    [ -x "$builds/rscaler" ] || return 0
    # The POSIX format keeps fractions of seconds, which cargo compares.
    if mkdir -p "$saved_builds" && unfinished=$(mktemp --tmpdir="$saved_builds") &&
        third_party_files | tar --create --format posix --file "$unfinished" --directory "$builds" --files-from - &&
        archive=$(name_by_content "$unfinished") && mv "$unfinished" "$archive"; then
        find "$saved_builds" -type f ! -samefile "$archive" -delete || true
    else
        rm -f "$unfinished"
        echo "the builds of dependencies are not saved in $saved_builds" >&2
    fi
}
