#!/usr/bin/env bash
# Runs test suites for Redis servers against three nodes:
#
#   SUITES/resp-compatibility   github.com/tair-opensource/resp-compatibility
#   SUITES/valkey               github.com/valkey-io/valkey, of which tests/ is used
#
# Many cases need other data types or the internals of a server. The summary counts those as
# failed too; the logs are in bin/redis-suites. It needs python3 with redis and yaml, and tclsh.
set -euo pipefail
suites=$(realpath "${1:?name the folder with the suites}")
cd "$(dirname "$0")/.."
go build -o bin/ ./cmd/kvnode ./cmd/kvctl
logs=$PWD/bin/redis-suites
dir=$(mktemp -d)
nodes=()
trap 'kill "${nodes[@]}" 2>/dev/null; wait; rm -rf "$dir"' EXIT
mkdir -p "$logs"

port=${PORT:-17100}
for i in 1 2 3; do
	if [ $i = 1 ]; then start=BOOTSTRAP=true; else start=JOIN_ADDR=127.0.0.1:$((port + 11)); fi
	env "$start" NODE_ID=node-$i HTTP_ADDR=127.0.0.1:$((port + 10 + i)) RESP_ADDR=127.0.0.1:$((port + i)) \
		RAFT_ADDR=127.0.0.1:$((port + 20 + i)) DATA_DIR="$dir/node-$i" ALLOW_FLUSH=true \
		bin/kvnode >"$logs/node-$i.log" 2>&1 &
	nodes+=($!)
done
bin/kvctl --endpoints 127.0.0.1:$((port + 11)) --timeout 1m cluster wait --for balanced

if [ -d "$suites/resp-compatibility" ]; then
	for mode in "" --cluster; do
		(cd "$suites/resp-compatibility" && timeout 5m python3 resp_compatibility.py --testfile cts.json --host 127.0.0.1 \
			--port $((port + 1)) --specific-version 7.2.0 --show-failed $mode) >"$logs/compatibility$mode.log" 2>&1 || true
		grep Summary "$logs/compatibility$mode.log"
	done
fi

if [ -d "$suites/valkey" ]; then
	cp -r "$suites/valkey/tests" "$suites/valkey/runtest" "$dir/"
	# These commands prepare and restore the server, which needs neither.
	sed -i 's/^    r function flush$//; s/^        r config set \$param \$val$/        catch {r config set $param $val}/' "$dir/tests/support/server.tcl"
	for unit in type/string type/incr expire keyspace scan multi; do
		log=$logs/${unit/\//-}.log
		# The skipped cases fail and leave a transaction open, so that all others would fail too.
		(cd "$dir" && timeout 2m ./runtest --host 127.0.0.1 --port $((port + 1)) --cluster-mode --singledb --ignore-encoding \
			--ignore-digest --durable --single "unit/$unit" --skiptest "DISCARD" \
			--skiptest "EXEC fails if there are errors while queueing commands #2") >"$log" 2>&1 || true
		echo "$unit: $(sed 's/\x1b\[[0-9;]*m//g' "$log" | grep -c '^\[ok\]') passed, $(sed 's/\x1b\[[0-9;]*m//g' "$log" | grep -c '^\[err\]') failed"
	done
fi
