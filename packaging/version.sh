#!/usr/bin/env bash
# Prints the version of this tree, and after it the version of its Debian package. The first is
# VERSION if that is set, and else comes from the last tag:
#
#   tree                      version                     Debian package
#   before the first tag      0.4.0-dev.TIME.gCOMMIT      0.4.0~dev.TIME.gCOMMIT
#   a candidate               0.4.0-rc.1                  0.4.0~rc.1
#   four commits later        0.4.0-rc.1-4-gCOMMIT        0.4.0~rc.1+git4.gCOMMIT
#   the release               0.4.0                       0.4.0
#   with uncommitted changes  0.4.0+dirty                 0.4.0+dirty
#   four commits later        0.4.0-4-gCOMMIT             0.4.0+git4.gCOMMIT
#
# dpkg sorts the last column in this order. It would sort 0.4.0-rc.1 after 0.4.0, and apt would
# then never upgrade from the candidate to the release. Only a tilde sorts before the end.
set -euo pipefail
cd "$(dirname "$0")/.."

version=${VERSION:-}
if [ -z "$version" ]; then
	next=$(sed -n 's/^const NextVersion = "\(.*\)"$/\1/p' internal/diagnostic/version.go)
	committed=$(TZ=UTC git log -1 --format=%cd --date=format-local:%Y%m%d%H%M%S)
	commit=$(git rev-parse --short=12 HEAD)
	version=$(git describe --tags --match 'v*' 2>/dev/null || echo "$next-dev.$committed.g$commit")
	if [ -n "$(git status --porcelain)" ]; then
		version+=+dirty
	fi
fi
version=${version#v}
if ! [[ $version =~ ^[0-9]+(\.[0-9]+)*([-+][0-9A-Za-z.+-]*[0-9A-Za-z])?$ ]]; then
	echo "version: \"$version\" is no version: write VERSION or the tag like 0.4.0 or 0.4.0-rc.1" >&2
	exit 1
fi

# The suffixes of git describe come after their tag, and a pre-release comes before its release.
debian=$(sed -E -e 's/-dirty$/+dirty/' \
	-e 's/-([0-9]+)-(g[0-9a-f]+)(\+dirty)?$/+git\1.\2\3/' \
	-e 's/^([0-9.]+)-/\1~/' \
	-e 's/-/./g' <<<"$version")
echo "$version $debian"
