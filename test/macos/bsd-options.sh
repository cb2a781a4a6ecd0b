# Starts the GNU `program` as the BSD program of the same name would behave: it only accepts `options`, and only before
# the first operand.
name=${0##*/} words=() lines=''
[[ $name != sed ]] || words=(--posix)
while getopts ":${options//::/}" option; do
  case $name:$option in
    *:[?]) echo "$name: illegal option -- $OPTARG" >&2 && exit 1 ;;
    *::) echo "$name: option requires an argument -- $OPTARG" >&2 && exit 1 ;;
    # The suffix of the backup is required, so `sed -i SCRIPT FILE` takes the name of the file as its script.
    sed:i) words+=("-i$OPTARG") ;;
    # GNU's mkfifo would need /proc to set the mode.
    mkfifo:m) umask "$(printf %o $((8#777 & ~8#$OPTARG)))" ;;
    date:r) words+=(-d "@$OPTARG") ;;
    # The digits of `head -20` are separate options.
    head:[0-9] | tail:[0-9]) lines+=$option ;;
    *) words+=("-$option" ${OPTARG+"$OPTARG"}) ;;
  esac
done
shift $((OPTIND - 1))
words+=(${lines:+-n "$lines"} -- "$@")

[[ $name == wc ]] || exec -a "$name" "$program" "${words[@]}"
# Each number is padded to eight columns.
set -o pipefail
"$program" "${words[@]}" | while read -ra fields; do
  for field in "${fields[@]}"; do
    if [[ $field == +([0-9]) ]]; then printf ' %7d' "$field"; else printf ' %s' "$field"; fi
  done
  echo
done
