#!/usr/bin/env bash
# Starts the cluster of compose.yaml, kills a node, writes, restarts the node
# and checks that no data is lost. Then it starts the cluster of
# compose.secure.yaml, and creates a user. The image contains binaries that are compiled
# here, so the test needs no registry. It removes everything at the end, also
# after a failure.
#
#   PROJECT                    name of containers, volumes and image
#   NODE_1_PORT, _2_, _3_      ports on the loopback interface, by default 18080 to 18082
#   REDIS_1_PORT, _2_, _3_     ports for Redis clients, by default 17001 to 17003
#   REDIS_CLUSTER_1_PORT, ...  ports for Redis Cluster clients, by default 17101 to 17103
#   WAIT                       seconds to wait for any one thing, default 60
set -euo pipefail
cd "$(dirname "$0")/.."

if ! docker info >/dev/null 2>&1; then
	echo "skipped: no Docker engine"
	exit 0
fi
if docker compose version >/dev/null 2>&1; then
	compose="docker compose"
elif docker-compose version >/dev/null 2>&1; then
	compose="docker-compose"
else
	echo "compose_test: there is a Docker engine, but neither docker compose nor docker-compose: install one" >&2
	exit 1
fi

project=${PROJECT:-clusterkit-test-$$}
wait=${WAIT:-60}
export KVNODE_IMAGE=$project PARTITION_COUNT=16 REPLICATION_FACTOR=3 MIN_IN_SYNC=2
export NODE_1_PORT=${NODE_1_PORT:-18080} NODE_2_PORT=${NODE_2_PORT:-18081} NODE_3_PORT=${NODE_3_PORT:-18082}
export REDIS_1_PORT=${REDIS_1_PORT:-17001} REDIS_2_PORT=${REDIS_2_PORT:-17002} REDIS_3_PORT=${REDIS_3_PORT:-17003}
export REDIS_CLUSTER_1_PORT=${REDIS_CLUSTER_1_PORT:-17101} REDIS_CLUSTER_2_PORT=${REDIS_CLUSTER_2_PORT:-17102} REDIS_CLUSTER_3_PORT=${REDIS_CLUSTER_3_PORT:-17103}
docker_compose="$compose -p $project"
compose="$docker_compose -f docker/compose.yaml"
dir=$(mktemp -d)
export XDG_CONFIG_HOME=$dir # for kvctl login

say() { echo "compose_test: $*"; }

finish() {
	status=$?
	trap - EXIT
	if [ "$status" -ne 0 ]; then
		say "failed; the last log lines of the cluster:"
		$compose logs --no-color --tail=40 || true
	fi
	$compose down -v --remove-orphans >"$dir/down" 2>&1 || cat "$dir/down"
	docker rmi -f "$KVNODE_IMAGE" >/dev/null 2>&1 || true
	rm -rf "$dir"
	exit "$status"
}
trap finish EXIT
trap 'exit 130' INT TERM

kvctl() { bin/kvctl --timeout "${wait}s" "$@"; }

# put writes a key. If the outcome is unknown (exit code 7), it writes the key
# again, which is harmless here.
put() {
	kvctl set "$1" "$2" && return
	[ $? -eq 7 ] && kvctl set "$1" "$2"
}

expect() {
	local got
	got=$(kvctl get "$1")
	if [ "$got" != "$2" ]; then
		say "$1 is '$got', want '$2'"
		return 1
	fi
}

# in_sync succeeds when all nodes are alive and every partition has three copies
# in sync.
in_sync() {
	bin/kvctl cluster status >"$dir/status" 2>&1 || return 1
	[ "$(grep -c '^node-[123] .* yes ' "$dir/status")" -eq 3 ] &&
		grep -q '^Partitions: 16 healthy, 0 under-replicated, 0 unavailable$' "$dir/status"
}

await_in_sync() {
	local deadline=$((SECONDS + wait))
	until in_sync; do
		if [ "$SECONDS" -ge "$deadline" ]; then
			say "after $wait s the cluster is not in sync:"
			cat "$dir/status"
			return 1
		fi
		sleep 0.5
	done
}

# operate runs the commands that need other nodes than their endpoint.
operate() {
	kvctl --endpoints "$two" migration ls >/dev/null
	[ "$(kvctl --endpoints "$two" migration throttle | grep -c '^node-[123] ')" -eq 3 ]
}

say "build"
mkdir -p "$dir/context/image/data" "$dir/context/image/token"
cp LICENSE "$dir/context/"
CGO_ENABLED=0 GOOS=linux GOARCH=$(docker version --format '{{.Server.Arch}}') \
	go build -o "$dir/context/image/" ./cmd/kvnode ./cmd/kvctl
go build -o bin/kvctl ./cmd/kvctl
docker build --target host -t "$KVNODE_IMAGE" -f docker/Dockerfile "$dir/context" >"$dir/build" 2>&1 ||
	{ cat "$dir/build"; exit 1; }

say "start three nodes"
$compose up -d --no-build >"$dir/up" 2>&1 || { cat "$dir/up"; exit 1; }
one=127.0.0.1:$NODE_1_PORT two=127.0.0.1:$NODE_2_PORT three=127.0.0.1:$NODE_3_PORT
export KVCTL_ENDPOINTS=$one,$two,$three
await_in_sync

say "write and read from the host"
for i in {1..20}; do put "key-$i" "first $i"; done
for i in {1..20}; do expect "key-$i" "first $i"; done
operate

say "the file at the root finds the same containers, and has nothing to change"
containers=$($compose ps -q | sort)
$docker_compose up -d --no-build >"$dir/up" 2>&1 || { cat "$dir/up"; exit 1; }
[ "$($docker_compose ps -q | sort)" = "$containers" ]
grep -qx COMPOSE_PROJECT_NAME=docker .env # the same holds without -p

say "write through the Redis port"
exec 3<>"/dev/tcp/127.0.0.1/$REDIS_1_PORT"
printf 'SET redis value\r\nCLUSTER SLOTS\r\n' >&3
answers=$(timeout 2 cat <&3 || true)
exec 3>&-
# Clients on the host cannot use the names of the nodes, so they only get the ports.
if [ "${answers:0:3}" != +OK ] || grep -q node- <<<"$answers" || ! grep -q ":$REDIS_CLUSTER_2_PORT" <<<"$answers"; then
	say "the answers are $answers"
	exit 1
fi
expect redis value

say "ask another node from the page of node-1, as a browser does"
curl -sfi -H "Origin: http://$one" "http://$two/cluster" | grep -qi "^access-control-allow-origin: http://$one"

say "kill node-1, read, and write on"
node_1=$($compose ps -q node-1)
docker kill "$node_1" >/dev/null
KVCTL_ENDPOINTS=$two,$three
for i in {1..20}; do expect "key-$i" "first $i"; done
for i in {11..30}; do put "key-$i" "second $i"; done

say "start node-1 again"
docker start "$node_1" >/dev/null
KVCTL_ENDPOINTS=$one,$two,$three
await_in_sync

say "read everything through each node"
for KVCTL_ENDPOINTS in "$one" "$two" "$three"; do
	for i in {1..10}; do expect "key-$i" "first $i"; done
	for i in {11..30}; do expect "key-$i" "second $i"; done
done

say "start a cluster with users"
$compose down -v >"$dir/down" 2>&1
compose="$docker_compose -f docker/compose.secure.yaml"
$compose up -d --no-build >"$dir/up" 2>&1 || { cat "$dir/up"; exit 1; }
KVCTL_ENDPOINTS=$one,$two,$three
$compose exec -T node-1 /kvctl --timeout "${wait}s" cluster wait
if kvctl set key value 2>"$dir/refused"; then
	say "a client without a token can write"
	exit 1
fi
$compose exec -T node-1 /kvctl user create tester --role admin | kvctl login
await_in_sync
put key secret
expect key secret
operate

say "passed: nothing was lost"
