#!/bin/sh
# `npm run package:try`: installs, upgrades and removes the packages from `npm run package` in a minimal Debian system,
# and runs jobs there, with one server and with three. `npm run package:try -- bullseye` uses another release of Debian
# than that of this machine. The RPM package is installed in the same system. Requires root, mmdebstrap,
# systemd-analyze, nats-server and rabbitmq-server. The system has its own process and network namespaces. OLD_PACKAGE
# can name the Debian package of an earlier release, from which it then upgrades.
set -eu
if [ "${1-}" != inside ]; then
  cd "$(dirname "$0")/../.."
  # The test of the brokers would be skipped without them.
  for program in nats-server epmd /usr/lib/rabbitmq/bin/rabbitmq-server; do
    command -v "$program" >/dev/null || { echo "$program is not installed" >&2; exit 1; }
  done
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  . /etc/os-release
  mmdebstrap --quiet --variant=minbase --include=systemd,rpm "${1-$VERSION_CODENAME}" "$work/root"
  case $(uname -m) in
    x86_64) node=x64 ;;
    aarch64) node=arm64 ;;
  esac
  cp packages/carillon_*_"$(dpkg --print-architecture)".deb "$work/root/new.deb"
  cp packages/carillon-*."$(uname -m)".rpm "$work/root/new.rpm"
  mkdir "$work/root/opt/carillon"
  tar -xzf packages/carillon-*-linux-"$node".tar.gz -C "$work/root/opt/carillon" --strip-components=1
  # The old package is a copy with a lower version, and with a file that the new package no longer contains.
  # Its jobs start in the data directory, which is also their home, as on hosts that have been upgraded many times.
  dpkg-deb --raw-extract "${OLD_PACKAGE:-$work/root/new.deb}" "$work/old"
  sed -i 's,--home-dir /var/lib/carillon-jobs,--home-dir /var/lib/carillon,; /" job-directory/s/sh /: /' "$work/old/DEBIAN/postinst"
  sed -i 's/^Version: .*/Version: 0.2.0~before/' "$work/old/DEBIAN/control"
  touch "$work/old/usr/lib/carillon/gone"
  dpkg-deb --root-owner-group -Znone --build "$work/old" "$work/root/old.deb" >/dev/null
  touch "$work/root/is-test-root"
  unshare --net --mount --pid --fork --mount-proc --kill-child sh src/packaging/try-package.sh inside "$work/root"
  exit
fi

root=$2
ip link set lo up
mount -t proc proc "$root/proc"
debian() { chroot "$root" "$@"; }
# Prints whether a condition is met, and exits if it is not.
holds() {
  what=$1
  shift
  if "$@"; then echo "ok: $what"; else
    echo "FAILED: $what" >&2
    exit 1
  fi
}
# Prints all values of a setting of the service.
setting() {
  cat "$root/usr/lib/systemd/system/carillon.service" "$root"/etc/systemd/system/carillon.service.d/*.conf 2>/dev/null |
    sed -n "s/^$1=//p"
}
start() {
  # Starts the node in the same way as the systemd unit.
  for name in $(setting StateDirectory); do debian install -d -o carillon -g carillon -m 750 "/var/lib/$name"; done
  if [ -n "$(setting ExecStartPre)" ]; then debian install -d -o carillon -g carillon -m 750 /var/lib/carillon-jobs; fi
  home=$(debian getent passwd carillon | cut -d: -f6)
  : >"$root/log"
  chroot "$root" setpriv --reuid=carillon --regid=carillon --init-groups \
    env -C "$(setting WorkingDirectory | sed -n '$s/^-*//p')" HOME="$home" \
    $(setting ExecStart) >"$root/log" 2>&1 &
  node=$!
  until grep -q '[" ]ready: ' "$root/log"; do
    kill -0 "$node" || { cat "$root/log" >&2; exit 1; }
    sleep 0.2
  done
}
stop() {
  kill "$node"
  wait "$node"
}

# Runs the shell command $2 as the job $1, and prints its output.
job() {
  printf 'name: %s\nschedule: "@manually"\nexecutor: shell\nexecutor_config:\n  shell: "true"\n  command: |\n    %s\n' "$1" "$2" |
    debian carillon jobs apply --yes -f - >&2
  debian carillon jobs run "$1" --wait >&2
  debian carillon logs "$1"
}
# Whether the node sends messages to a real NATS and RabbitMQ, and loads the clients of the other brokers.
reaches_brokers() {
  INSTALLED_CARILLON="chroot '$root' carillon" npx vitest run test/cluster/installed-clients.rotation.test.ts >&2
}
warnings() { grep -c 'A JOB THAT CLEANS UP' "$root/log" || true; }
# Checks that a job that empties its working directory and its home harms no data. The node must be running.
cleans_up() {
  holds "$1: the node logs no warning about the directory of jobs" [ "$(warnings)" = 0 ]
  holds "$1: jobs have a separate directory and home" \
    [ "$(job places 'touch a ~/.b; echo "$PWD" ~')" = '/var/lib/carillon-jobs /var/lib/carillon-jobs' ]
  # The first command ensures that the job deletes nothing on any other system.
  job clean-up 'test -e /is-test-root || exit 1; cd /missing; rm -rf ./* ~/* ~/.[!.]*' >/dev/null
  holds "$1: a job empties them" [ -z "$(debian ls -A /var/lib/carillon-jobs)" ]
  stop
  start
  holds "$1: jobs and history remain" \
    [ "$(debian carillon logs places)" = '/var/lib/carillon-jobs /var/lib/carillon-jobs' ]
}

# Starts a cluster of three servers with the command $1, and runs a job in it.
cluster() {
  nodes=
  for number in 1 2 3; do
    chroot "$root" "$1" agent --server --bootstrap-expect 3 --node-name "s$number" --data-dir "/tmp/s$number" \
      --bind-addr "127.0.0.$number" --http-addr "127.0.0.$number:8080" --retry-join 127.0.0.1 --encrypt AAECAwQFBgcICQoLDA0ODw== >"$root/log" 2>&1 &
    nodes="$nodes $!"
  done
  until debian "$1" raft list-peers 2>/dev/null | grep -q s3; do
    for node in $nodes; do kill -0 "$node" || { cat "$root/log" >&2; exit 1; }; done
    sleep 0.2
  done
  printf 'name: three\nschedule: "@manually"\ntags: { region: "global:1" }\nexecutor: shell\nexecutor_config:\n  command: echo rings\n' |
    debian "$1" jobs apply --api http://127.0.0.2:8080 --yes -f -
  debian "$1" jobs run three --wait
  holds "a job runs in a cluster of three ($1)" [ "$(debian "$1" logs three --api http://127.0.0.3:8080)" = rings ]
  kill $nodes
  wait $nodes
  rm -r "$root"/tmp/s?
}

holds 'Node.js is not installed' [ ! -e "$root/usr/bin/node" ]
cluster /opt/carillon/bin/carillon

debian dpkg --install /old.deb
holds 'systemd accepts the unit' systemd-analyze --root="$root" verify carillon.service
holds 'only the user of the service can read the settings' \
  [ "$(debian stat -c '%U:%G %a' /etc/carillon/carillon.yml)" = 'root:carillon 640' ]
echo 'log-level: debug' >>"$root/etc/carillon/carillon.yml"
# The node must look as if an early release had created it.
start
stop
rm -f "$root/var/lib/carillon/first-release"
start
holds 'a job runs as the user of the service' [ "$(job hello 'echo a >report; echo b >~/.netrc; id -un')" = carillon ]
stop

# Without a terminal, dpkg can't ask anything.
debian dpkg --install /new.deb </dev/null
holds 'an upgrade removes old files' [ ! -e "$root/usr/lib/carillon/gone" ]
holds 'an upgrade keeps settings' grep -q 'log-level: debug' "$root/etc/carillon/carillon.yml"
start
holds 'an upgrade keeps jobs and history' [ "$(debian carillon logs hello)" = carillon ]
holds 'an upgrade keeps the files of jobs' [ "$(job files 'echo $(cat report ~/.netrc)')" = 'a b' ]
holds 'the executors for brokers work after an upgrade' reaches_brokers
holds 'the node warns that jobs start in the data directory' [ "$(warnings)" = 1 ]
stop
# The steps of the warning.
debian install -d -o carillon -g carillon -m 750 /var/lib/carillon-jobs
debian mv /var/lib/carillon/report /var/lib/carillon/.netrc /var/lib/carillon-jobs
echo 'job-dir: /var/lib/carillon-jobs' >>"$root/etc/carillon/carillon.yml"
debian usermod --home /var/lib/carillon-jobs carillon
start
cleans_up 'after the steps of the warning'
stop
cluster carillon

debian dpkg --remove carillon
holds 'removing the package removes the code' [ ! -e "$root/usr/lib/carillon" ]
holds 'removing the package keeps the settings' [ -e "$root/etc/carillon/carillon.yml" ]
debian dpkg --purge carillon
holds 'purging the package removes the settings' [ ! -e "$root/etc/carillon" ]
holds 'purging the package keeps the data' [ -d "$root/var/lib/carillon/log" ]

debian userdel carillon
debian rmdir /var/lib/carillon-jobs
debian dpkg --install /new.deb
debian chown -R carillon: /var/lib/carillon
holds 'systemd accepts the unit of a new installation' systemd-analyze --root="$root" verify carillon.service
start
cleans_up 'a new Debian package'
holds 'the executors for brokers work in a new installation' reaches_brokers
stop
holds 'the first installation creates the settings, which only the user of the service can read' \
  [ "$(debian stat -c '%U:%G %a' /etc/carillon/carillon.yml)" = 'root:carillon 640' ]
debian dpkg --purge carillon
holds 'purging the package removes the settings that it created' [ ! -e "$root/etc/carillon" ]

# The names of the libraries in Debian are unknown to rpm.
debian userdel carillon
debian rpm --install --nodeps /new.rpm
debian chown -R carillon: /var/lib/carillon
holds 'the RPM package creates the settings, which only the user of the service can read' \
  [ "$(debian stat -c '%U:%G %a' /etc/carillon/carillon.yml)" = 'root:carillon 640' ]
echo 'log-level: debug' >>"$root/etc/carillon/carillon.yml"
start
holds 'the RPM package opens the data of the Debian package' [ "$(debian carillon logs hello)" = carillon ]
cleans_up 'a new RPM package'
stop
debian rpm --upgrade --force --nodeps /new.rpm
holds 'an upgrade of the RPM package keeps settings' grep -q 'log-level: debug' "$root/etc/carillon/carillon.yml"
debian rpm --erase --nodeps carillon
holds 'removing the RPM package removes the code' [ ! -e "$root/usr/lib/carillon" ]
holds 'removing the RPM package keeps the data' [ -d "$root/var/lib/carillon/log" ]
