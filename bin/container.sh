#!/bin/sh
# Process 1 of the container image: passes signals on to Carillon, ends with its exit code, and reaps processes that
# jobs leave behind, which Node.js doesn't do.

# All users of the host can read the command line of this process. So it starts again, with secret flags as variables.
# src/config/secret-flags.ts has the same names, and also those that can be repeated.
if [ "${1-}" = agent ]; then
  variable='' hidden=''
  for word do
    shift
    flag=${word%%=*}
    if [ -n "$variable" ]; then
      export "$variable=$word"
      variable=''
      continue
    fi
    case $flag in
      --encrypt | --register | --secrets-key | --oidc-client-secret | --mail-password | --*-endpoint | --webhook-url)
        hidden=CARILLON_$(echo "${flag#--}" | tr 'a-z-' 'A-Z_')
        if [ "$flag" = "$word" ]; then variable=$hidden; else export "$hidden=${word#*=}"; fi
        ;;
      *) set -- "$@" "$word" ;;
    esac
  done
  [ -z "$hidden" ] || exec sh "$0" "$@"
fi

[ $# -gt 0 ] || set -- agent --server --bootstrap-expect=1

# Jobs start in /jobs, away from the link to the data. But if a volume was created while they started in this directory,
# their commands may depend on it. DKRON_JOB_DIR has a lower precedence than CARILLON_JOB_DIR.
jobs=${PWD%/*}/jobs
if [ "${1-}" = agent ] && [ -d "$jobs" ]; then
  [ -e carillon.data/oldest-release ] || (umask 077 && touch carillon.data/has-job-dir) 2>/dev/null
  if [ -e carillon.data/has-job-dir ] || [ ! -e carillon.data/oldest-release ]; then
    export DKRON_JOB_DIR="${DKRON_JOB_DIR:-$jobs}"
  fi
  # This is the home of a user who isn't in /etc/passwd, and it contains the data.
  [ "${HOME:-/}" != / ] || export HOME="$jobs"
fi

# A shell redirects the standard input of background commands to /dev/null, so it is copied before the command starts.
exec 3<&0
sh bin/carillon.cjs "$@" <&3 3<&- &
carillon=$!
trap 'kill -TERM "$carillon"' TERM
trap 'kill -INT "$carillon"' INT
trap 'kill -HUP "$carillon"' HUP
trap 'kill -USR1 "$carillon"' USR1
wait "$carillon"
status=$?
# A signal interrupts `wait`, so it is repeated until Carillon has ended.
while kill -0 "$carillon" 2>/dev/null; do
  wait "$carillon"
  status=$?
done
exit "$status"
