# shellcheck shell=sh
# A step with the next line becomes root as a step with `sudo: true` does. If it can't, it runs as the login, with the rules below.
: as root if the profile has a sudo_password
# Refusals must reach the peer also from within a pipeline.
exec 4>&1

# The peer pauses a use of sudo that was refused. A change of the rules or of the login's groups makes a new key, and so ends the pause.
sudo_key() { echo "$1,$({ id -G; stat -c '%i %z' /etc/sudoers* /etc/sudoers.d/*; } 2>/dev/null | cksum | tr -dc 0-9)"; }
# sudo_refused USE [NOTE]
sudo_refused() { [ -z "${RSCALER_PAUSED+set}" ] || echo "# REFUSED $(sudo_key "$1") ${2-by sudo}" >&4; }
is_sudo_paused() { [ "${RSCALER_PAUSED-}" ] && case $RSCALER_PAUSED in *"$(sudo_key "$1") "*) ;; *) false ;; esac }

# may_sudo USE [-u '#UID'] COMMAND...: whether to try the command. sudo mails root about a refusal, so its rules are read first.
# If sudo hides them, as with listpw=always, only trying tells. The caller then reports a refusal with `sudo_refused USE`.
may_sudo() {
    [ "$(id -u)" != 0 ] && command -v sudo >/dev/null && ! has_packaged_sudoers || return 1
    if is_sudo_paused "$1"; then sudo_refused "$1"; return 1; fi
    shift
    list_sudo_rules
    [ -z "$sudo_rules" ] || needs_no_password "$@"
}

# can_sudo PROBE PROGRAM ARGUMENT...: whether sudo will run the command. If sudo hides its rules, this tries the program with the
# arguments PROBE.
can_sudo() {
    sudo_probe=$1
    shift
    may_sudo "$1" "$@" || return 1
    # shellcheck disable=SC2086 # There may be several.
    [ "$sudo_rules" ] || sudo -n "$1" $sudo_probe >/dev/null 2>&1 || { sudo_refused "$1"; return 1; }
}

# Whether $sudo_rules allow a command without a password.
needs_no_password() {
    # This also succeeds for a command that needs the password. The last rule that matches says whether it does.
    sudo_command=$(sudo -n -l "$@" 2>/dev/null) || return 1
    for sudo_group in $(id -Gn 2>/dev/null); do
        case $sudo_rules in *"exempt_group=$sudo_group"[,[:space:]]*) return 0 ;; esac
    done
    sudo_uid=0
    [ "$1" != -u ] || sudo_uid=${2#?}
    sudo_names=$({ id -un "$sudo_uid" && id -Gn "$sudo_uid" | sed 's/^/%/; s/ / %/g'; } 2>/dev/null | tr '\n' ' ') || true
    [ "$sudo_uid" != 0 ] || sudo_names="root $sudo_names"
    printf '%s\n' "$sudo_rules" | COMMAND=$sudo_command TARGET=" ALL #$sudo_uid $sudo_names" awk '
        function has_target(list,    names, count, at, is_negated, found) {
            count = split(list, names, /[ ,>]+/)
            for (at = 1; at <= count; at++) {
                is_negated = sub(/^!/, "", names[at])
                if (index(ENVIRON["TARGET"], " " names[at] " ")) found = !is_negated
            }
            return found
        }
        function is_link(path) {
            return path ~ "^/[-A-Za-z0-9/._+]*$" && index(path, name) && !system("test " path " -ef \"${COMMAND%% *}\"")
        }
        function matches(text, pattern) {
            if (pattern ~ /^\^.*\$$/) return text ~ pattern
            gsub(/\\/, "", pattern); gsub(/[.+(){}|$]/, "[&]", pattern); gsub(/\[!/, "[^", pattern); gsub(/\?/, ".", pattern); gsub(/\*/, ".*", pattern)
            return text ~ ("^" pattern "$")
        }
        function is_program(pattern) {
            sub(/\/$/, "/*", pattern)
            return pattern == "ALL" || matches(program, pattern) || matches("/usr" program, pattern) || is_link(pattern)
        }
        BEGIN {
            program = arguments = ENVIRON["COMMAND"]
            sub(/ .*/, "", program); sub(/^\/usr/, "", program); sub(/^[^ ]* ?/, "", arguments)
            name = program; sub(/.*\//, "/", name)
        }
        $1 == "RunAsUsers:" { has_rules = 1; is_target = has_target($0); is_free = is_free_by_default }
        !has_rules && /!authenticate/ && ($1 !~ /^Defaults[!>]/ || index($0, program) || has_target($1)) { is_free_by_default = 1 }
        $1 == "Options:" && /authenticate/ { is_free = /!authenticate/ }
        is_target && sub(/^\t(sha[0-9]+:[^ ]* )*/, "") && is_program($1) && (NF == 1 || matches(arguments, substr($0, length($1) + 2))) { may = is_free }
        END { exit !may }'
}

# Sets $sudo_rules, which is empty if sudo hides them. A sudo before 1.9.16p1 mails root about that refusal too.
list_sudo_rules() {
    [ -z "${sudo_rules+asked}" ] || return 0
    if is_sudo_paused list || has_no_sudo_rule || ! sudo_rules=$(LC_ALL=C sudo -n -l -l 2>/dev/null); then
        sudo_rules=
        sudo_refused list ''
    fi
}

# `sudo -v` tells this without a mail, unless a rule of the login needs the password. So it is asked only if nothing hints at a rule.
has_no_sudo_rule() {
    case " $(id -Gn 2>/dev/null) " in *' sudo '* | *' wheel '* | *' admin '*) return 1 ;; esac
    case $(cd /etc/sudoers.d 2>/dev/null && echo ./*) in *rscaler* | *"$(id -un 2>/dev/null)"*) return 1 ;; esac
    if ! is_sudo_paused verify; then
        sudo_answer=$(LC_ALL=C sudo -n -v 2>&1) && return 1
        case $sudo_answer in *'may not run sudo'*) return 0 ;; esac
    fi
    sudo_refused verify ''
    return 1
}

# Whether the rules are still those of Debian's package, which all need a password. The login can see only the times of the files.
has_packaged_sudoers() {
    [ "$(echo /etc/sudoers.d/*)" = /etc/sudoers.d/README ] && [ ! -e /etc/sudoers-rs ] || return 1
    ! grep -qsE '^sudoers:.*(sss|ldap)' /etc/nsswitch.conf || return 1
    # shellcheck disable=SC2046 # Each time becomes an argument.
    set -- $(stat -c %Y /etc/sudoers /etc/sudoers.d/README /etc/passwd)
    # Some images give all files the same time.
    [ "$1" = "$2" ] && [ "$1" != "${3-}" ]
}
