#!/System/Linux/bin/bash
# A part of Apple's ps(1), as in adv_cmds-237. It has no keyword for the session ID, and start times in whole seconds.
keywords=() pids=() shows_environment='' has_header=''
while getopts :AEaxwo:p: option; do
  case $option in
    E) shows_environment=yes ;;
    o) keywords+=(${OPTARG//,/ }) ;;
    p) pids+=(${OPTARG//,/ }) ;;
    [?:]) echo "ps: illegal option -- $OPTARG" >&2 && exit 1 ;;
  esac
done
[[ ${#keywords[@]} != 0 ]] || keywords=(pid command)
for keyword in "${keywords[@]}"; do
  [[ ${keyword%=} == @(pid|ppid|pgid|nice|rss|stat|lstart|command) ]] || { echo "ps: $keyword: keyword not found" >&2 && exit 1; }
  [[ $keyword == *= ]] || has_header=yes
done
keywords=("${keywords[@]%=}")
[[ -z $has_header ]] || echo "${keywords[@]^^}"

cd /Proc || exit
[[ ${#pids[@]} != 0 ]] || pids=([0-9]*)
while read -r key value; do [[ $key != btime ]] || boot=$value; done <stat
status=1
# A process may end while its files are read.
exec 2>/dev/null
for pid in "${pids[@]}"; do
  read -r line <"$pid/stat" || continue
  # The fields after the name, as in proc(5).
  fields=(${line##*) })
  status=0
  for keyword in "${keywords[@]}"; do
    case $keyword in
      pid) printf '%5d ' "$pid" ;;
      ppid) printf '%5d ' "${fields[1]}" ;;
      pgid) printf '%5d ' "${fields[2]}" ;;
      nice) printf '%2d ' "${fields[16]}" ;;
      rss) printf '%6d ' $((fields[21] * 4)) ;;
      stat) printf '%-4s ' "${fields[0]/D/U}" ;;
      lstart) printf '%(%c)T     ' $((boot + fields[19] / 100)) ;;
      command)
        words=()
        mapfile -d '' words <"$pid/cmdline"
        # macOS hides the environment of its own programs.
        [[ -z $shows_environment || ${words[0]} != */node ]] || mapfile -d '' -O "${#words[@]}" words <"$pid/environ"
        printf '%s' "${words[*]//$'\n'/\\012}"
        ;;
    esac
  done
  echo
done
exit "$status"
