# shellcheck shell=bash
# Answers `--help` with the comment at the top of the script that sources this, before that script does anything.
for argument; do
    case $argument in
    -h | --help)
        sed -n '2,/^[^#]/{/^#/s/^# \{0,1\}//p}' "$0"
        exit
        ;;
    esac
done
