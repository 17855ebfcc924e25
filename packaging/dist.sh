#!/usr/bin/env bash
# Builds archives, Debian packages and, if there is Docker, images for two architectures. They
# are in bin/dist, with their checksums. version.sh names the version, which VERSION can set.
# ARCHS can limit the architectures.
set -euo pipefail
cd "$(dirname "$0")/.."

# The binaries contain the standard library, so an old patch of Go would ship its known faults.
# Go fetches the toolchain of go.mod by itself, unless GOTOOLCHAIN forbids that.
oldest=$(sed -n 's/^toolchain //p' go.mod)
toolchain=$(go env GOVERSION)
if ! printf '%s\n' "${oldest:?go.mod has no toolchain line}" "$toolchain" | sort -C -V; then
	echo "dist: this is $toolchain, and a release needs $oldest or later: install the newest patch of Go, or set GOTOOLCHAIN=auto" >&2
	exit 1
fi
echo "dist: building with $toolchain"

versions=$(packaging/version.sh)
read -r version debian_version <<<"$versions"
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
export SOURCE_DATE_EPOCH
dist=$PWD/bin/dist
rm -rf "$dist"
mkdir -p "$dist"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

for arch in ${ARCHS:-amd64 arm64}; do
	name=clusterkit_${version}_linux_$arch
	mkdir "$work/$name"
	packaging/manual.sh "$work/$name" "$(git rev-parse HEAD)"
	CGO_ENABLED=0 GOOS=linux GOARCH=$arch go build -buildvcs=true -trimpath -ldflags="-s -w" -o "$work/$name/" ./cmd/kvnode ./cmd/kvctl ./loadtest
	tar -C "$work" --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$SOURCE_DATE_EPOCH" -czf "$dist/$name.tar.gz" "$name"

	if command -v dpkg-deb >/dev/null; then
		root=$work/deb-$arch
		install -D -t "$root/usr/bin" "$work/$name/kvnode" "$work/$name/kvctl"
		install -D -t "$root/usr/lib/kvnode" packaging/prepare-data-dir
		install -D -m 644 -t "$root/lib/systemd/system" packaging/kvnode.service packaging/kvnode-backup.service
		install -D -m 600 packaging/kvnode.default "$root/etc/default/kvnode"
		install -D -m 600 packaging/kvnode-backup.default "$root/etc/default/kvnode-backup"
		install -D -m 644 packaging/kvnode.conf "$root/etc/kvnode.conf"
		install -D -m 644 LICENSE "$root/usr/share/doc/kvnode/copyright"
		for script in postinst prerm postrm; do
			install -D packaging/deb_maintainer.sh "$root/DEBIAN/$script"
		done
		printf '%s\n' /etc/default/kvnode /etc/default/kvnode-backup /etc/kvnode.conf >"$root/DEBIAN/conffiles"
		cat >"$root/DEBIAN/control" <<-END
			Package: kvnode
			Version: $debian_version
			Architecture: $arch
			Maintainer: ClusterKit <https://github.com/skshohagmiah/clusterkit>
			Depends: passwd
			Section: database
			Priority: optional
			Homepage: https://github.com/skshohagmiah/clusterkit
			Description: distributed key-value store
			 The kvnode server and its command-line client, kvctl. Follow the instructions
			 in /etc/default/kvnode, then run: systemctl enable --now kvnode
		END
		# The name has no tilde, because GitHub would rename the file, and SHA256SUMS would not find it.
		dpkg-deb --root-owner-group --build "$root" "$dist/kvnode_${version}_$arch.deb" >/dev/null
	fi

	if docker info >/dev/null 2>&1; then
		context=$work/image-$arch
		mkdir -p "$context/image/data" "$context/image/token"
		cp LICENSE "$context"
		cp "$work/$name/kvnode" "$work/$name/kvctl" "$context/image"
		image=localhost/kvnode:${version//+/-}-$arch # a tag cannot have a plus sign
		docker build --quiet --platform "linux/$arch" --target host -t "$image" -f docker/Dockerfile "$context" >/dev/null
		docker save "$image" | gzip -n >"$dist/kvnode_${version}_image_$arch.tar.gz"
	fi
done
cd "$dist"
sha256sum -- * >SHA256SUMS
cat SHA256SUMS
