# Boots this machine's systemd in separate namespaces, on a copy of its system whose changes only exist in memory. The host
# has no network, and ends when stdin is closed. $1: an empty folder; $2: the folder that appears as /opt/packages; $3: the
# one that appears as /opt/repository; $4: the installation of Node.js, which appears as /opt/node.
set -e
if [ $$ != 1 ]; then
  # systemd manages all groups below the one in which it starts, so it gets an empty one.
  group=$(findmnt --noheadings --first-only --types cgroup2 --output TARGET)$(sed -n 's/^0:://p' /proc/self/cgroup)
  group=$group/carillon-test-$$
  mkdir "$group"
  namespaces='--mount --net --pid --uts --ipc --cgroup'
  sh -c 'echo $$ >"$0/cgroup.procs" && exec "$@"' "$group" unshare $namespaces --fork --kill-child sh "$0" "$@" &
  read -r _ || kill -KILL $! || true
  while grep -q 'populated 1' "$group/cgroup.events"; do sleep 0.1; done
  exec find "$group" -depth -type d -delete
fi

umask 022
ip link set lo up
mount -t tmpfs -o mode=755 none "$1"
cd "$1"
mkdir -m 700 .changes .work root
mkdir -p dev home opt/node opt/packages opt/repository proc run srv sys tmp .machine
chmod 1777 tmp
for folder in bin etc lib lib64 sbin usr var; do
  if [ -L "/$folder" ]; then
    cp -P "/$folder" .
  elif [ -d "/$folder" ]; then
    mkdir "$folder" ".changes/$folder" ".work/$folder"
    mount -t overlay overlay -o "lowerdir=/$folder,upperdir=$1/.changes/$folder,workdir=$1/.work/$folder" "$folder"
  fi
done
mount --bind -o ro "$2" opt/packages
mount --bind -o ro "$3" opt/repository
mount --bind -o ro "$4" opt/node
touch var/tmp
# Unless /dev is a mount point, systemd mounts the devices of the machine there.
mount -t tmpfs -o mode=755 none dev
for device in full null random tty urandom zero; do
  touch "dev/$device"
  mount --bind "/dev/$device" "dev/$device"
done
ln -s /proc/self/fd dev/fd
mount -t tmpfs -o mode=755 none run

# The kernel is that of the machine, so the host must not configure it, and starts none of the machine's services.
mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 none sys/fs/cgroup
rm -rf etc/systemd/system/* lib/systemd/system/*.wants lib/systemd/system-generators etc/resolv.conf etc/hostname etc/hosts
echo s1 >etc/hostname
echo '127.0.0.1 localhost s1' >etc/hosts
: >etc/machine-id
# An image for containers forbids packages to start services.
rm -f usr/sbin/policy-rc.d
mkdir etc/systemd/system/multi-user.target.wants
ln -s /lib/systemd/system/systemd-journald.service etc/systemd/system/multi-user.target.wants
systemd-machine-id-setup --root=. 2>/dev/null

pivot_root . .machine
umount --lazy /.machine
cd /
exec setpriv --bounding-set=-sys_boot,-sys_module,-sys_time,-sys_rawio,-mknod,-syslog \
  env -i container=carillon-test /lib/systemd/systemd --unit=multi-user.target
