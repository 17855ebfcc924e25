#!/usr/bin/env bash
# Usage: manual.sh DIR COMMIT
# Copies the manual into DIR, with the files that it tells operators to use. Links to
# anything else, such as the code, then lead to that commit of the repository on the web.
# The README of the repository needs the source, so archive.md takes its place.
set -euo pipefail
target=$(cd "${1:?name a directory}" && pwd)
web=https://github.com/skshohagmiah/clusterkit/blob/${2:?name a commit}
cd "$(dirname "$0")/.."

mapfile -t files < <(find LICENSE CHANGELOG.md docs \
	packaging/alerts.yaml packaging/dashboard.json packaging/kubernetes/kvnode.yaml packaging/kubernetes/update.sh \
	packaging/kubernetes/backup.yaml packaging/kvnode-backup.service packaging/kvnode-backup.default \
	packaging/prepare-data-dir packaging/kvnode.service packaging/kvnode.default packaging/kvnode.conf -type f)
cp --parents "${files[@]}" "$target"
sed 's|](\.\./|](|g' packaging/archive.md >"$target/README.md"

find "${files[@]}" -name '*.md' -print0 | xargs -0 awk -v target="$target" -v web="$web" -v files=" ${files[*]} " '
	# resolve returns the path in the repository of a link on the current page.
	function resolve(link,    path) {
		path = FILENAME
		sub(/[^\/]*$/, "", path)
		while (sub(/^\.\.\//, "", link))
			sub(/[^\/]*\/$/, "", path)
		return path link
	}
	/^ *```/ { inCode = !inCode }
	{
		done = ""
		rest = $0
		while (!inCode && match(rest, /\]\([A-Za-z0-9_.\/-]+[#)]/)) {
			link = substr(rest, RSTART + 2, RLENGTH - 3)
			if (!index(files, " " resolve(link) " "))
				link = web "/" resolve(link)
			done = done substr(rest, 1, RSTART + 1) link
			rest = substr(rest, RSTART + RLENGTH - 1)
		}
		print done rest >(target "/" FILENAME)
	}
'
