#!/bin/sh
# Installs the programs that `npm run campaign release` needs on a Debian host: those of CI, and a few more.
set -eu
cd "$(dirname "$0")/../.."
tools=$HOME/.cache/carillon
.ci/install 24 "$tools/node24"

apt-get update -qq
DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
  mmdebstrap debootstrap qemu-system-x86 qemu-utils socat openssh-client e2fsprogs docker.io unzip

scratch=$(mktemp -d)
trap 'rm -r "$scratch"' EXIT
# Debian 12 only has version 1 of Docker Compose.
if ! command -v docker-compose >/dev/null; then
  micromamba create -q -y -p "$scratch/compose" --no-deps -c conda-forge docker-compose
  cp "$scratch/compose/bin/docker-compose" /usr/local/bin/
fi
if [ ! -d "$tools/keycloak" ]; then
  mvn -q -B dependency:copy -Dartifact=org.keycloak:keycloak-quarkus-dist:26.7.3:zip -DoutputDirectory="$scratch"
  unzip -q "$scratch"/keycloak-*.zip -d "$scratch/unpacked"
  mv "$scratch"/unpacked/keycloak-* "$tools/keycloak"
fi
