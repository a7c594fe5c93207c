#!/usr/bin/env bash
# Builds archives for Linux and macOS, deb and rpm packages, and their checksums into build/dist.
#   dist.sh [PLATFORM…]   such as linux/amd64; all by default
set -euo pipefail
cd "$(dirname "$0")/../.."
nfpm="github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.43.0"
out=build/dist
# The version is the last tag and the number of commits since. Without any tag, it is the newest version of the
# changelog and the commit: that of a deb package must begin with a digit.
if ! VERSION="$(git describe --tags --dirty=.dirty 2> /dev/null | sed -E 's|^v||; s|-([0-9]+)-g|+\1.g|')"; then
  VERSION="$(awk '/^## [0-9]/ { print $2; exit }' CHANGELOG.md)+g$(git describe --always --dirty=.dirty)"
fi
export VERSION ARCH STAGE
rm -rf "$out"
mkdir -p "$out"
build/connectd version > /dev/null
for platform in "${@:-linux/amd64 linux/arm64 darwin/amd64 darwin/arm64}"; do
  for p in $platform; do
    os="${p%/*}" ARCH="${p#*/}"
    STAGE="build/stage/connectd-$VERSION-$os-$ARCH"
    rm -rf "$STAGE"
    mkdir -p "$STAGE"
    GOOS="$os" GOARCH="$ARCH" make --no-print-directory build BUILD="$STAGE" CHECKOUT= > /dev/null
    for shell in bash zsh fish; do build/connectd completion "$shell" > "$STAGE/completion.$shell"; done
    cp LICENSE README.md CHANGELOG.md config/connectd.properties deploy/packages/connectd.service "$STAGE"
    tar -C build/stage --owner=0 --group=0 --sort=name -czf "$out/connectd-$VERSION-$os-$ARCH.tar.gz" "$(basename "$STAGE")"
    [ "$os" = linux ] || continue
    for format in deb rpm; do go run "$nfpm" package -f deploy/packages/nfpm.yaml -p "$format" -t "$out"; done
  done
done
rm -rf build/stage
(cd "$out" && sha256sum -- * > SHA256SUMS && cat SHA256SUMS)
