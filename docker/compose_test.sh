#!/usr/bin/env bash
# Runs "docker compose up" at the root, which compiles the image in Docker. It kills a node,
# and checks that no data is lost. It also starts the cluster of compose.secure.yaml. At last,
# it starts the first cluster again on its volumes, and runs the load tester against it.
# Both clusters grow and shrink with the commands in README.md.
# Both clusters are backed up and restored with the commands in docs/operate/backup.md.
#
# The test contacts no registry. It removes its containers, volumes and the image of kvnode,
# also after a failure. The image of Go (see go_image.sh) and the build cache of Docker stay.
#
#   COMPOSE                    the command, by default "docker compose", or else docker-compose
#   GO_IMAGE                   the image that compiles, by default the one that go_image.sh prints
#   PROJECT                    name of containers, volumes and image
#   NODE_1_PORT, _2_, ...      ports on the loopback interface, by default 8180 to 8183
#   REDIS_1_PORT, _2_, ...     ports for Redis clients, by default 7201 to 7204
#   REDIS_CLUSTER_1_PORT, ...  ports for Redis Cluster clients, by default 7301 to 7304
#   WAIT                       seconds to wait for any one thing, default 60
set -euo pipefail
cd "$(dirname "$0")/.."

if ! docker info >/dev/null 2>&1; then
	if [ "${CLUSTERKIT_NO_SKIPS:-}" = 1 ]; then
		echo "compose_test: there is no Docker engine, and CLUSTERKIT_NO_SKIPS forbids a skip" >&2
		exit 1
	fi
	echo "skipped: no Docker engine"
	exit 0
fi
if [ -n "${COMPOSE:-}" ]; then
	program=$COMPOSE
elif docker compose version >/dev/null 2>&1; then
	program="docker compose"
elif docker-compose version >/dev/null 2>&1; then
	program="docker-compose"
else
	echo "compose_test: there is a Docker engine, but neither docker compose nor docker-compose: install one" >&2
	exit 1
fi

project=${PROJECT:-clusterkit-test-$$}
wait=${WAIT:-60}
export KVNODE_IMAGE=localhost/$project PARTITION_COUNT=16 REPLICATION_FACTOR=3 MIN_IN_SYNC=2
# These ports are below those that other tests choose, so that both can run at the same time.
export NODE_1_PORT=${NODE_1_PORT:-8180} NODE_2_PORT=${NODE_2_PORT:-8181} NODE_3_PORT=${NODE_3_PORT:-8182}
export REDIS_1_PORT=${REDIS_1_PORT:-7201} REDIS_2_PORT=${REDIS_2_PORT:-7202} REDIS_3_PORT=${REDIS_3_PORT:-7203}
export REDIS_CLUSTER_1_PORT=${REDIS_CLUSTER_1_PORT:-7301} REDIS_CLUSTER_2_PORT=${REDIS_CLUSTER_2_PORT:-7302} REDIS_CLUSTER_3_PORT=${REDIS_CLUSTER_3_PORT:-7303}
export NODE_4_PORT=${NODE_4_PORT:-8183} REDIS_4_PORT=${REDIS_4_PORT:-7204} REDIS_CLUSTER_4_PORT=${REDIS_CLUSTER_4_PORT:-7304}
compose="$program -p $project"
secure="$program -p $project-secure -f docker/compose.secure.yaml"
dir=$(mktemp -d)
export XDG_CONFIG_HOME=$dir # for kvctl login

say() { echo "compose_test: $*"; }

is_compose_1() { [[ $($program version --short) == 1.* ]]; }

# quietly shows the output of a command only if it fails.
quietly() {
	"$@" >"$dir/output" 2>&1 && return
	cat "$dir/output"
	return 1
}

finish() {
	status=$?
	trap - EXIT
	if [ "$status" -ne 0 ]; then
		say "failed; the last log lines of the cluster:"
		$compose logs --no-color --tail=40 || true
		$secure logs --no-color --tail=40 || true
	fi
	quietly $compose --profile backup down -v --remove-orphans || true
	quietly $secure --profile backup down -v --remove-orphans || true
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

# expect_all reads the keys of the first cluster through each node.
expect_all() {
	for node in "$one" "$two" "$three"; do
		for i in {1..10}; do KVCTL_ENDPOINTS=$node expect "key-$i" "first $i"; done
		for i in {11..30}; do KVCTL_ENDPOINTS=$node expect "key-$i" "second $i"; done
	done
}

# members is the number of nodes that the cluster must have.
members=3

# in_sync succeeds when all members are alive and every partition has three copies
# in sync.
in_sync() {
	bin/kvctl cluster status >"$dir/status" 2>&1 || return 1
	[ "$(grep -c '^node-[1-4] .* yes ' "$dir/status")" -eq "$members" ] &&
		grep -q '^Partitions: 16 healthy, 0 under-replicated, 0 unavailable$' "$dir/status"
}

# announced succeeds when each node has printed its ready line, with a URL that works on the host.
announced() {
	$compose logs --no-color >"$dir/status"
	for node in "$one" "$two" "$three"; do
		grep -q "Cluster is ready .* Console: http://$node\$" "$dir/status" || return 1
	done
}

# await waits for the condition $1, which leaves its details in the file status.
await() {
	local deadline=$((SECONDS + wait))
	until "$1"; do
		if [ "$SECONDS" -ge "$deadline" ]; then
			say "after $wait s the cluster is not $1:"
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

# from_readme runs the line of the README that contains the text $2, with the Compose command $1.
from_readme() {
	local line
	line=$(grep -m 1 "^docker compose exec .*$2" README.md)
	quietly bash -exc "${line/docker compose exec/$1 exec -T}" </dev/null
}

# grow adds node-4 with the Compose command $1, and waits until it has replicas.
grow() {
	from_readme "$1" "kvnode join"
	from_readme "$1" "migration watch"
	members=4
	await in_sync
	kvctl partition ls >"$dir/partitions"
	grep -q node-4 "$dir/partitions"
}

# shrink removes node-4 with the Compose command $1.
shrink() {
	from_readme "$1" "node decommission"
	members=3
	await in_sync
}

# on_standby succeeds when the latest log line of node-4 announces its standby, and Docker has
# never restarted its container.
on_standby() {
	local container
	container=$($compose ps -q node-4)
	docker logs --tail 1 "$container" >"$dir/status" 2>&1
	docker inspect -f '{{.State.Status}} after {{.RestartCount}} restarts' "$container" >>"$dir/status"
	grep -q 'on standby' "$dir/status" && grep -qx 'running after 0 restarts' "$dir/status"
}

# check_images checks what Compose makes of a file, for a user who sets no variable. Only some
# engines refuse two builds of one name, and a failed pull is only a warning.
check_images() {
	env -u KVNODE_IMAGE $program -f "$1" --profile tools --profile backup config >"$dir/config"
	if [ "$(grep -c '^    build:' "$dir/config")" -ne 1 ]; then
		say "$1: exactly one service must build the image"
		return 1
	fi
	local lines=('image: localhost/kvnode')
	# Compose 1 has no such policy, and does not pull an image that it builds.
	is_compose_1 || lines+=('pull_policy: never')
	for line in "${lines[@]}"; do
		if [ "$(grep -cx "    $line" "$dir/config")" -ne 6 ]; then
			say "$1: the four nodes, kvctl and backup must have '$line'"
			return 1
		fi
	done
}

# run_recipe runs the code block of the backup page that contains the text $2. It substitutes
# the project $1 and a temporary directory for the user's own, and $3 for the time of a restore.
run_recipe() {
	local recipe
	recipe=$(awk -v text="$2" '
		/^```bash/ { block = ""; next }
		/^```/ && index(block, text) { printf "%s", block; exit }
		{ block = block $0 "\n" }
	' docs/operate/backup.md)
	if [ -z "$recipe" ]; then
		say "the backup page has no code block with '$2'"
		return 1
	fi
	recipe=${recipe//docker compose/$program -p $1}
	recipe=${recipe//\~/$dir}
	recipe=${recipe//10m ago/${3:-}}
	quietly bash -exc "$recipe" </dev/null
}

# backed_up succeeds when the continuous backup has a cut later than $written. It sets last_cut.
backed_up() {
	put tick 1 # an idle cluster gets few cuts
	TZ=UTC kvctl backup verify --list "$dir/kv-backups/continuous" >"$dir/status" 2>&1 || return 1
	last_cut=$(awk '$1 == "restorable" { last = $3 } END { print last }' "$dir/status")
	[[ $last_cut > $written ]]
}

# await_cut waits until the continuous backup has all writes so far.
await_cut() {
	written=$(date -u +%Y-%m-%dT%H:%M:%SZ) # sorts after each fraction of this second
	await backed_up
}

# undo_deletion starts the continuous backup of the project $1, makes it crash, and restores a prefix.
undo_deletion() {
	BACKUP_OPTIONS="--interval 1s" run_recipe "$1" "up -d backup"
	await_cut
	# After "docker kill", Docker would not restart the container.
	docker run --rm --network none --pid "container:$($program -p "$1" ps -q backup)" "$GO_IMAGE" sh -c 'kill -QUIT 1'
	put user/ann hello
	await_cut
	local before=$last_cut
	quietly kvctl del --prefix user/
	await_cut
	run_recipe "$1" "kvctl restore continuous" "$before"
	expect user/ann hello
}

# back_up_and_restore writes the backup $2 of the project $1 to the host, deletes the
# project's volumes, and restores the backup into a new cluster.
back_up_and_restore() {
	if is_compose_1; then
		say "skipped: the backup recipes need Compose 2"
		return
	fi
	run_recipe "$1" "kvctl backup $2"
	quietly kvctl backup verify "$dir/kv-backups/$2"
	undo_deletion "$1"
	quietly $program -p "$1" --profile backup down -v -t 0
	quietly kvctl backup verify "$dir/kv-backups/continuous"
	rm -r "$dir/kv-backups/continuous" # the next cluster needs another destination
	run_recipe "$1" "kvctl restore $2"
}

say "check the files with $($program version | sed -n 1p)"
for file in compose.yaml docker/compose.yaml docker/compose.secure.yaml; do
	check_images "$file"
	# Debian 12 has only this older program.
	if command -v docker-compose >/dev/null; then
		quietly docker-compose -f "$file" config
	fi
done
quietly make build
GO_IMAGE=${GO_IMAGE:-$(docker/go_image.sh)}
export GO_IMAGE

say "build on $GO_IMAGE, and start three nodes"
quietly $compose up -d
one=127.0.0.1:$NODE_1_PORT two=127.0.0.1:$NODE_2_PORT three=127.0.0.1:$NODE_3_PORT
export KVCTL_ENDPOINTS=$one,$two,$three
await announced
await in_sync

say "write and read from the host"
for i in {1..20}; do put "key-$i" "first $i"; done
for i in {1..20}; do expect "key-$i" "first $i"; done
operate

say "the file in docker/ finds the same containers, and has nothing to change"
containers=$($compose ps -q | sort)
quietly $compose -f docker/compose.yaml up -d
# Compose 1 loses pull_policy in "extends". It sees a change, and makes new containers on the volumes.
is_compose_1 || [ "$($compose -f docker/compose.yaml ps -q | sort)" = "$containers" ]
await in_sync
expect key-1 "first 1"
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
await in_sync

say "read everything through each node"
expect_all

say "grow, shrink twice, and grow again"
await on_standby
grow "$compose"
shrink "$compose"
shrink "$compose"
await on_standby
grow "$compose"
KVCTL_ENDPOINTS=127.0.0.1:$NODE_4_PORT expect key-1 "first 1"

say "start a cluster with users"
quietly $compose down
members=3
quietly $secure up -d
$secure exec -T node-1 /kvctl --timeout "${wait}s" cluster wait
if kvctl set key value 2>"$dir/refused"; then
	say "a client without a token can write"
	exit 1
fi
$secure exec -T node-1 /kvctl user create tester --role admin | kvctl login
await in_sync
put key secret
expect key secret
operate
grow "$secure"
shrink "$secure"
expect key secret

say "restore a backup into a new cluster, and read it with the old login"
COMPOSE_FILE=docker/compose.secure.yaml back_up_and_restore "$project-secure" tuesday
expect key secret
quietly $secure down -v
export XDG_CONFIG_HOME=$dir/anonymous # without that login

say "start the first cluster again, in new containers on its volumes, and shrink it"
quietly $compose up -d
members=4
await in_sync
shrink "$compose"
expect_all
$compose exec -T node-1 /kvctl --timeout "${wait}s" set greeting hello
expect greeting hello

say "a removed node stays on standby in a new container"
quietly $compose up -d --force-recreate node-4
await on_standby

say "restore a backup into a new cluster"
back_up_and_restore "$project" monday
expect_all

say "run the load tester"
bin/loadtest run --clients 8 --keys 1000 --warmup 1s --duration 3s

say "passed: nothing was lost"
