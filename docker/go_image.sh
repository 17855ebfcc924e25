#!/usr/bin/env bash
# Prints the name of an image on which the build stage of the Dockerfile can run. It contacts
# no registry. If Docker has the image that the Dockerfile names, it prints that name.
# Otherwise it assembles an image from the Go of this machine, which must run Linux.
#
# The assembled image has the modules of go.mod, and a build cache with the packages of kvnode
# and kvctl. So a build needs no network, and compiles only the packages whose source differs.
# The image is used again until Go, go.sum or this script changes.
# It takes about 800 MB; remove it with docker rmi.
set -euo pipefail
cd "$(dirname "$0")/.."

official=$(grep -o 'golang:[0-9.]*' docker/Dockerfile)
repository=localhost/clusterkit-golang
assembled=$repository:$(go env GOVERSION | cat - go.sum docker/go_image.sh | cksum | cut -d ' ' -f 1)
for image in "$official" "$assembled"; do
	if docker image inspect "$image" >/dev/null 2>&1; then
		echo "$image"
		exit 0
	fi
done
if [ "$(go env GOHOSTOS)" != linux ]; then
	echo "go_image: the programs of this machine cannot run in a container; run: docker pull $official" >&2
	exit 1
fi

root=$(mktemp -d)
trap 'chmod -R u+w "$root"; rm -rf "$root"' EXIT
mkdir -p "$root/bin" "$root/tmp" "$root/usr/local/go"

# add_program copies a program to /bin, and its shared libraries to their usual places.
add_program() {
	local path
	path=$(type -P "$1")
	cp -L "$path" "$root/bin/"
	for library in $(ldd "$path" | grep -o '/[^ ]*'); do
		cp -L --parents "$library" "$root"
	done
}
add_program sh
add_program mkdir

# The go command may have switched to the toolchain of go.mod. From here on, that one runs directly.
goroot=$(go env GOROOT)
PATH=$goroot/bin:$PATH

# Without BuildKit, each step of a build takes longer with every file, so the tests of Go stay out.
tar -C "$goroot" -ch --exclude=src/cmd --exclude=testdata --exclude='*_test.go' VERSION go.env bin/go pkg src |
	tar -C "$root/usr/local/go" -x

# The flags must be those of the Dockerfile, or the build compiles everything again.
export CGO_ENABLED=0 GOFLAGS="-trimpath -gcflags=all=-dwarf=false"

# Go finds a compiled package by a hash of its source and flags, so the image can use those of
# this machine. The cache has two files for each: HASH-d is the package, and another one names HASH.
compiled=$(go list -deps -export -f '{{.Export}}' ./cmd/kvnode ./cmd/kvctl | sed -n 's|.*/\([0-9a-f]*\)-d$|\1|p')
mkdir -p "$root/go/cache"
(
	cd "$(go env GOCACHE)"
	sed 's|^\(..\).*|\1/&-d|' <<<"$compiled"
	grep -rlF --include='*-a' "$compiled" .
) | tar -C "$(go env GOCACHE)" -c -T - | tar -C "$root/go/cache" -x

# The module cache of this machine serves as the proxy, so only the modules of go.mod are copied.
go mod download
modules=$(go env GOMODCACHE)/cache/download
GOMODCACHE=$root/go/pkg/mod GOPROXY=file://$modules go mod download

outdated=$(docker images --format '{{.Repository}}:{{.Tag}}' "$repository")
tar -C "$root" -c . |
	docker import --change 'ENV PATH=/usr/local/go/bin:/bin GOPATH=/go GOCACHE=/go/cache GOPROXY=off' - "$assembled" >/dev/null
for image in $outdated; do
	docker rmi "$image" >/dev/null || true # a build may still use it
done
echo "$assembled"
