#!/bin/sh
# Builds the files of a stand-in for the Dockerfile's base image in $1/root, so that `npm run campaign docker` needs no
# container registry: Debian 13, the Node.js at the path $2, npm, the user `node`, and Carillon's npm packages.
set -eu
repository=$(cd "$(dirname "$0")/../.." && pwd)
mkdir -p "$1"
cd "$1"
umask 022

# Debian itself is only installed once, from the mirror that apt uses on this machine.
if [ ! -d root ]; then
  mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' 'Label: Debian' | head -n 1)
  eval "$(apt-config shell proxy Acquire::http::Proxy)"
  rm -rf --one-file-system new-root
  http_proxy=${proxy:-${http_proxy:-}} unshare --mount debootstrap --variant=minbase trixie new-root $mirror
  rm -rf new-root/var/cache/apt/archives/*.deb new-root/var/lib/apt/lists/*_* new-root/usr/share/doc new-root/usr/share/locale
  chroot new-root useradd --uid 1000 --create-home node
  mv new-root root
fi

rm -rf root/build root/usr/local/lib/npm
install "$2" root/usr/local/bin/node
if ! chroot root /usr/local/bin/node --eval ''; then
  echo "error: $2 needs libraries that the image lacks. Use a build from nodejs.org, in PATH or with --node" >&2
  exit 1
fi
cp -RL "$(dirname "$(readlink -f "$(command -v npm)")")/.." root/usr/local/lib/npm
ln -sf ../lib/npm/bin/npm-cli.js root/usr/local/bin/npm
echo offline=true >root/root/.npmrc
# The engine has no network, so the build must find the packages installed. Some depend on the version of Node.js.
mkdir root/build
cp "$repository/package.json" "$repository/package-lock.json" "$repository/.npmrc" root/build
PATH=$PWD/root/usr/local/bin:$PATH
cd root/build
npm ci --ignore-scripts --include=dev --prefer-offline
