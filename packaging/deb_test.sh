#!/usr/bin/env bash
# Installs a Debian package of bin/dist on a clean Debian that systemd has booted, in a
# container. It upgrades from a unit with DynamicUser, stores a key, and reads it after crashes,
# a recovery, and moves to other disks and directories. It tests the backup, and removes the package.
# It needs root, Docker, debootstrap and the git history, and removes everything at the end.
#
#   deb_test.sh bin/dist/kvnode_0.1.0_amd64.deb
#
# ROOTFS can name the directory of a Debian with systemd that exists already.
set -euo pipefail
package=$(realpath "${1:?the Debian package to test}")
dir=$(mktemp -d)
name=kvnode-deb-test-$$
finish() {
	status=$?
	trap - EXIT
	[ "$status" -eq 0 ] || docker exec "$name" journalctl --no-pager -n 40 -u kvnode -u kvnode-backup || true
	docker rm -f "$name" >/dev/null 2>&1 || true
	docker rmi -f "$name" >/dev/null 2>&1 || true
	rm -rf "$dir"
	exit "$status"
}
trap finish EXIT
say() { echo "deb_test: $*"; }
run() { docker exec "$name" "$@"; }
# until_ok repeats a command for at most a minute.
until_ok() {
	for _ in $(seq 60); do
		if "$@" >"$dir/out" 2>&1; then return; fi
		sleep 1
	done
	cat "$dir/out" >&2
	return 1
}
# start resets the limit of five starts in ten seconds.
start() { run sh -c 'systemctl reset-failed; systemctl restart kvnode'; }
starts_with_key() {
	start
	until_ok run kvctl get greeting
	grep -qx hello "$dir/out"
}
# refuses_start checks that the node does not start, and that its log has the reason.
refuses_start() {
	since=$(run journalctl -n 0 --show-cursor | sed -n 's/^-- cursor: //p')
	if start 2>/dev/null; then
		say "the service has started"
		return 1
	fi
	until_ok run journalctl --after-cursor "$since" --grep "$1"
	run systemctl stop kvnode
}
use_data_dir() { run sh -c "systemctl stop kvnode; sed -i /^DATA_DIR=/d /etc/default/kvnode; echo 'DATA_DIR=$1' >>/etc/default/kvnode"; }
# run_recipe runs the code block of the backup page that contains $1, with $2 as the time of a restore.
run_recipe() {
	recipe=$(awk -v RS='```(bash)?' -v text="$1" 'NR % 2 == 0 && index($0, text)' "$(dirname "$0")/../docs/operate/backup.md")
	recipe=${recipe//sudo /}
	run bash -ec "${recipe//10m ago/${2:-}}"
}
# has_cut_after succeeds if the continuous backup has a cut later than the time $1. It sets last_cut.
has_cut_after() {
	run kvctl set tick 1 # an idle cluster gets few cuts
	last_cut=$(run kvctl backup verify --list /mnt/backups/kv | awk '$1 == "restorable" { last = $3 } END { print last }')
	[[ $last_cut > $1 ]]
}
await_cut() { until_ok has_cut_after "$(date -u +%Y-%m-%dT%H:%M:%SZ)"; }
backup_has() { run systemctl show kvnode-backup | grep -x "$1" >/dev/null; }

say "making a clean Debian"
if [ -z "${ROOTFS:-}" ]; then
	ROOTFS=$dir/root
	debootstrap --variant=minbase --include=systemd,systemd-sysv,dbus,libnss-systemd bookworm "$ROOTFS" >"$dir/log" || { tail "$dir/log" >&2; exit 1; }
fi
tar -C "$ROOTFS" -c . | docker import - "$name" >/dev/null
docker run -d --name "$name" --network none --cap-add SYS_ADMIN --security-opt seccomp=unconfined --security-opt apparmor=unconfined --tmpfs /run --tmpfs /tmp -v /sys/fs/cgroup:/sys/fs/cgroup:rw "$name" /sbin/init >/dev/null
until_ok run systemctl list-units

# The old package has today's binaries, the unit of release 0.6.0, and no scripts.
dpkg-deb --raw-extract "$package" "$dir/old"
git -C "$(dirname "$0")" show 44e94877:packaging/kvnode.service >"$dir/old/lib/systemd/system/kvnode.service"
rm -rf "$dir"/old/DEBIAN/{postinst,prerm,postrm} "$dir/old/usr/lib"
sed -i 's/^Version: .*/Version: 0/' "$dir/old/DEBIAN/control"
dpkg-deb -Znone --build "$dir/old" "$dir/old.deb" >/dev/null
docker cp "$dir/old.deb" "$name:/old.deb"
docker cp "$package" "$name:/kvnode.deb"
run dpkg -i /old.deb
run sh -c 'printf "BOOTSTRAP=true # the first node\nREPLICATION_FACTOR=\"1\" # and the only one\n" >>/etc/default/kvnode'
run systemctl enable --now kvnode
until_ok run kvctl set greeting hello
pid=$(run systemctl show -P MainPID kvnode)
run dpkg -i /kvnode.deb
run systemctl show -P MainPID kvnode | grep -qx "$pid"
starts_with_key
run sh -c 'cp -a /var/lib/kvnode /copy && test ! -L /copy && test -s /copy/clusterkit.json'
say "an upgrade keeps the data, and cp -a copies it"

pid=$(run systemctl show -P MainPID kvnode)
[ "$(run stat -c %u "/proc/$pid")" -ne 0 ] || { say "the service runs as root"; exit 1; }
# The files in that directory belong to root only if the process has forbidden core dumps.
[ "$(run stat -c %u "/proc/$pid/status")" -eq 0 ] || { say "the service can dump its core"; exit 1; }
run sh -c 'echo SLOW_REQUEST=2s >>/etc/kvnode.conf'
run systemctl reload kvnode
until_ok run sh -c 'journalctl -u kvnode | grep -q SLOW_REQUEST'
say "the service has reloaded its settings"
run systemctl kill --signal=KILL kvnode
until_ok run kvctl get greeting
grep -qx hello "$dir/out"
say "the service has restarted, and the key is there"
# SIGQUIT makes the Go runtime end the process, as it does after a panic.
run systemctl kill --kill-who=main --signal=QUIT kvnode
until_ok run sh -c 'systemctl show -P NRestarts kvnode | grep -qx 2'
until_ok run kvctl get greeting
say "the service has restarted after a crash"
run systemctl stop kvnode
run systemctl show -P Result kvnode | grep -qx success
run kvnode recover --data-dir /var/lib/kvnode --yes >/dev/null
run chown -R root: /var/lib/kvnode/kv
starts_with_key
say "the node starts after root has recovered it"

# A bind mount stands in for a disk.
run sh -ec 'systemctl stop kvnode; mv /var/lib/kvnode /disk; mkdir -m 700 /var/lib/kvnode /disk/lost+found
	echo "/disk /var/lib/kvnode none bind,nofail" >>/etc/fstab; systemctl daemon-reload'
starts_with_key
run sh -ec 'systemctl stop kvnode; umount /var/lib/kvnode; sed -i /kvnode/d /etc/fstab; systemctl daemon-reload'
refuses_start "no disk is mounted at /var/lib/kvnode"
run rmdir /var/lib/kvnode # fails unless it is empty
say "a disk works at /var/lib/kvnode, and the node does not start without it"

run sh -ec 'mkdir /var/lib/private/kvnode; ln -s private/kvnode /var/lib/kvnode; mount --bind /disk /var/lib/kvnode'
starts_with_key
run sh -ec 'systemctl stop kvnode; umount /var/lib/kvnode'
starts_with_key
run sh -ec 'systemctl stop kvnode; umount /var/lib/kvnode /var/lib/private/kvnode'
say "a disk that was mounted behind the link still works"

run sh -c 'echo "/disk /mnt none bind,noauto" >>/etc/fstab'
use_data_dir /mnt/new/node
refuses_start "no disk is mounted at /mnt"
run mount /mnt
start
until_ok run kvctl set other key
run test -s /disk/new/node/clusterkit.json
for data_dir in "/srv/key value" /home/kv; do
	use_data_dir "$data_dir"
	run cp -a /copy "$data_dir"
	starts_with_key
done
pid=$(run systemctl show -P MainPID kvnode)
run findmnt --task "$pid" --mountpoint / --options ro >/dev/null
run findmnt --task "$pid" --mountpoint /home --types tmpfs >/dev/null
use_data_dir /tmp/kv
refuses_start "cannot keep data in /tmp/kv"
use_data_dir /var/lib
start
until_ok run systemctl is-failed kvnode
run stat -c %U /var/lib/dpkg | grep -qx root
say "another DATA_DIR works, and unrelated files keep their owner"

use_data_dir /home/kv
starts_with_key
backup_has UnitFileState=disabled
run stat -c %a /etc/default/kvnode-backup | grep -qx 600
run systemctl start kvnode-backup
until_ok backup_has ActiveState=failed
run sh -ec 'printf "%s\n" DESTINATION=/tmp/missing "OPTIONS=--interval 1s" >>/etc/default/kvnode-backup; systemctl start kvnode-backup'
until_ok run journalctl -u kvnode-backup --grep "read-only file system"
run umount /mnt # the node's disk
run_recipe "enable --now kvnode-backup"
await_cut
run systemctl kill --signal=KILL kvnode-backup
run kvctl set user/ann hello
await_cut
before=$last_cut
run kvctl del --prefix user/
pid=$(run systemctl show -P MainPID kvnode-backup)
run dpkg -i /kvnode.deb
until_ok run test ! -e "/proc/$pid"
await_cut
run_recipe systemd-run "$before"
run kvctl get user/ann | grep -qx hello
say "the backup continues after a crash and an upgrade, and restores a deleted prefix"

pid=$(run systemctl show -P MainPID kvnode)
run dpkg --remove kvnode
run test ! -e "/proc/$pid"
backup_has ActiveState=inactive
run dpkg -i /kvnode.deb
starts_with_key
say "removing the package stops the node, and keeps its data"

run sh -c 'echo WEIGHT=heavy >>/etc/default/kvnode'
start
until_ok run systemctl is-failed kvnode
run systemctl show -P ExecMainStatus kvnode | grep -qx 2
say "a bad setting causes no restart"
run dpkg --purge kvnode
run test -s /home/kv/clusterkit.json
run test ! -L /etc/systemd/system/multi-user.target.wants/kvnode-backup.service
run sh -c 'dpkg -x /kvnode.deb /unpacked && /unpacked/usr/bin/kvctl backup verify /mnt/backups/kv'
say "passed"
