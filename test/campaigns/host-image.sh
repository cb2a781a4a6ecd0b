#!/bin/sh
# Builds the disk of the guest of `npm run campaign host` in the folder $1: Debian 12 as the host web1, with the package
# of the last commit. /opt has this package as an RPM, and a newer Debian package.
set -eu
repository=$(cd "$(dirname "$0")/../.." && pwd)
mkdir -p "$1"
cd "$1"
umask 022

# Debian itself is only installed once, from the mirror that apt uses on this machine.
if [ ! -d root ]; then
  mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' 'Codename: bookworm' | head -n 1)
  eval "$(apt-config shell proxy Acquire::http::Proxy)"
  included=systemd,systemd-sysv,udev,dbus,libpam-systemd,linux-image-cloud-amd64,cron,curl,needrestart,openssh-server,procps,rpm,zstd
  rm -rf --one-file-system new-root
  http_proxy=${proxy:-${http_proxy:-}} debootstrap --variant=minbase --include="$included" bookworm new-root $mirror
  mv new-root root
fi

rm -f base.img new.img
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
node "$repository/src/packaging/package.mjs" --for-tests "$work"
cp -a root "$work"/root
root="$work"/root

# In the newer package, the files with the shared code have other names, so a process that mixes the versions fails.
dpkg-deb --raw-extract "$work"/packages/*.deb "$work"/newer
version=$(dpkg-deb --field "$work"/packages/*.deb Version)
newer=${version%.*}.$((${version##*.} + 1))
bundle="$work"/newer/usr/lib/carillon/dist/bundle
mv "$bundle/chunks" "$bundle/newer-chunks"
find "$bundle" -name '*.js' -exec sed -i -e 's,/chunks/,/newer-chunks/,g' -e "s/$version/$newer/g" {} +
sed -i "s/^Version: .*/Version: $newer/" "$work"/newer/DEBIAN/control
dpkg-deb --root-owner-group -Zzstd -z1 --build "$work"/newer "$root/opt/newer.deb"
cp "$work"/packages/*.rpm "$root/opt/carillon.rpm"
# In the emulator, this would take minutes.
cp "$work"/packages/*.deb "$root/carillon.deb"
chroot "$root" dpkg --force-unsafe-io --install /carillon.deb
rm "$root/carillon.deb"

[ -e key ] || ssh-keygen -q -t ed25519 -N '' -C guest -f key
install -D -m 600 key.pub "$root/root/.ssh/authorized_keys"
echo web1 >"$root/etc/hostname"
printf '127.0.0.1 localhost\n127.0.1.1 web1\n' >"$root/etc/hosts"
rm -f "$root/etc/resolv.conf" "$root/etc/apt/sources.list" "$root"/var/cache/apt/archives/*.deb "$root"/var/lib/apt/lists/*_*
echo '/dev/vda / ext4 defaults 0 0' >"$root/etc/fstab"
echo force-unsafe-io >"$root/etc/dpkg/dpkg.cfg.d/fast"
printf '[Match]\nName=e*\n[Network]\nAddress=10.0.2.15/24\nLinkLocalAddressing=no\nIPv6AcceptRA=no\n' >"$root/etc/systemd/network/wired.network"
# A session of PAM would slow down each command.
echo 'UsePAM no' >"$root/etc/ssh/sshd_config.d/driver.conf"
chroot "$root" systemctl --quiet enable systemd-networkd
chroot "$root" useradd --create-home ann
rm -f "$root"/etc/systemd/system/timers.target.wants/*
install -d -m 1777 "$root/srv/case"
cp "$root"/boot/vmlinuz-* kernel
cp "$root"/boot/initrd.img-* initrd
mke2fs -q -t ext4 -d "$root" new.img 4G
mv new.img base.img
