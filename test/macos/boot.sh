#!/usr/bin/env bash
# The first process in the namespaces that `run` has created. It builds the folders of macOS below ROOT, runs the
# command there as a normal user, and then looks for processes that are left.
set -euo pipefail
umask 022
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
clone="${here%/test/macos}"
node="$(realpath "$(command -v node)")"
npm="$(realpath "$(command -v npm)")"
home=/Users/tester
# Like the real one, this path is long, contains a link, and ends with a slash.
temporary=/var/folders/zz/zyxvpxvq6csfxvn_n0000000000000/T/

mount -t tmpfs -o mode=755 macos "$ROOT"
cd "$ROOT"
mkdir -p bin dev usr/{bin,sbin,local/bin,share/zoneinfo.default} private/{etc,tmp,var/{db/timezone,empty,root,tmp}} \
  "private$temporary" System/{Linux,node,npm} Proc
ln -s private/etc private/tmp private/var .
chmod 1777 private/tmp private/var/tmp
chmod 700 private/var/root
chown 501:20 "private$temporary"

# The programs and libraries of Linux are below /System, and its processes below /Proc, where Carillon does not look.
mount --bind -o ro /usr System/Linux
mount --bind -o ro "${node%/bin/*}" System/node
mount --bind -o ro "${npm%/bin/*}" System/npm
mount -t proc proc Proc
cp "$here"/{darwin.cjs,bsd-options.sh} System
for folder in lib lib64 usr/lib usr/lib64 usr/share/git-core; do ln -s "/System/Linux/${folder#usr/}" "$folder"; done

for device in null zero random urandom tty; do
  touch "dev/$device"
  mount --bind "/dev/$device" "dev/$device"
done
mkdir dev/pts
mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
ln -s pts/ptmx dev/ptmx
ln -s /Proc/self/fd dev/fd
ln -s fd/0 dev/stdin
ln -s fd/1 dev/stdout
ln -s fd/2 dev/stderr

cp -L /etc/{hosts,resolv.conf,ld.so.cache} etc
mkdir -p etc/ssl
cp -L "${NODE_EXTRA_CA_CERTS:-/etc/ssl/certs/ca-certificates.crt}" etc/ssl/cert.pem || true
printf '%s\n' 'root:*:0:0::/var/root:/bin/sh' 'daemon:*:1:1::/var/root:/usr/bin/false' \
  'nobody:*:-2:-2::/var/empty:/usr/bin/false' "tester:*:501:20::$home:/bin/bash" >etc/passwd
printf '%s\n' 'wheel:*:0:' 'daemon:*:1:' 'staff:*:20:' 'nobody:*:-2:' >etc/group

# These are the links of a Mac that hasn't downloaded newer time zones. Few laptops use UTC.
cp -rL /usr/share/zoneinfo/[A-Z]* usr/share/zoneinfo.default
ln -s /usr/share/zoneinfo.default var/db/timezone/zoneinfo
ln -s /var/db/timezone/zoneinfo usr/share/zoneinfo
ln -s /var/db/timezone/zoneinfo/Europe/Berlin etc/localtime

# Usage: script PATH COMMAND
script() {
  printf '#!/System/Linux/bin/bash\n%s\n' "$2" >".$1"
  chmod 755 ".$1"
}
while read -r path options; do
  [[ $path == /* && -e /usr/bin/${path##*/} ]] || continue
  program="$(realpath "/usr/bin/${path##*/}")"
  program="/System/Linux${program#/usr}"
  if [[ -z $options ]]; then ln -s "$program" ".$path"; else
    script "$path" "program=$program options='$options'; . /System/bsd-options.sh"
  fi
done <"$here/programs.txt"
install "$here/ps.sh" bin/ps
install "$here/dscacheutil.sh" usr/bin/dscacheutil
# Like the real one, this `logger` accepts messages without a socket in /dev.
script /usr/bin/logger "program=/System/Linux/bin/true options='f:ip:st:'; cat >/dev/null; . /System/bsd-options.sh"
install "${OWN_BASH:-/bin/bash}" bin/bash
# The `sh` of macOS is bash, with an `echo` that knows no options.
script /bin/sh 'exec -a "$0" /bin/bash --posix -O xpg_echo "$@"'

# Without /proc, Node.js takes its path from its first argument, and the linker needs the folder of the program.
script /usr/local/bin/node '[[ $NODE_OPTIONS == *darwin.cjs* ]] || export NODE_OPTIONS="-r /System/darwin.cjs $NODE_OPTIONS"
LD_ORIGIN_PATH=/System/node/bin exec -a /usr/local/bin/node /System/node/bin/node "$@"'
ln -s /System/npm/bin/npm-cli.js usr/local/bin/npm
ln -s /System/npm/bin/npx-cli.js usr/local/bin/npx

# The copy has the files as they are now, and the history. In a linked worktree, `.git` only refers to another folder.
copy="$ROOT$home/carillon"
git clone --quiet --no-checkout --no-hardlinks "$clone" "$copy"
git -C "$copy" reset --quiet "$(git -C "$clone" rev-parse HEAD)"
# Other tests may be writing to the caches.
{ git -C "$clone" ls-files -z --cached --others --exclude-standard && printf '%s\0' node_modules dist; } |
  tar -c -C "$clone" --format=posix --ignore-failed-read --warning=none --anchored --exclude=node_modules/{.cache,.vite,.vite-temp} \
    --null -T - | tar -x -C "$copy"
chown -hR 501:20 "$ROOT$home"
# The packages for Linux count as installed.
runtime="$copy/node_modules/.carillon-runtime"
[[ ! -f $runtime ]] || sed -i 's/^linux/darwin/' "$runtime"

# On macOS, 127.0.0.1 is the only IPv4 address of the loopback interface.
if [[ -n $OWN_NETWORK ]]; then
  ip link set lo up
  ip address del 127.0.0.1/8 dev lo
  ip address add 127.0.0.1/32 dev lo
fi

environment=(PATH=/usr/local/bin:/usr/bin:/bin:/usr/sbin HOME="$home" USER=tester LOGNAME=tester SHELL=/bin/bash
  TMPDIR="$temporary" LANG=C.UTF-8 NODE_EXTRA_CA_CERTS=/etc/ssl/cert.pem)
for name in CI TERM TESTS TEST_SEED VITEST_MAX_WORKERS; do [[ -z ${!name:-} ]] || environment+=("$name=${!name}"); done
# A terminal of macOS begins with this limit.
ulimit -Sn 256
status=0
chroot --userspec=501:20 --groups=20 . /usr/bin/env -i -C "$home/carillon" "${environment[@]}" "$@" || status=$?

# Processes that are just ending get five seconds.
for _ in {1..50}; do
  kill -0 -1 2>/dev/null || exit "$status"
  sleep 0.1
done
echo 'these processes were left behind in the stand-in for macOS:' >&2
for process in Proc/[0-9]*; do [[ $process == Proc/1 ]] || chroot . /bin/ps -p "${process#*/}" -o command= >&2 || true; done
exit 1
