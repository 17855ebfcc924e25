#!/bin/sh
# The postinst, prerm and postrm scripts of the Debian package. None of them deletes data or backups.
# An upgrade does not restart the node, because the nodes of a cluster must restart one at a time.
set -eu

if_booted() { [ ! -d /run/systemd/system ] || "$@"; }

case $DPKG_MAINTSCRIPT_NAME:$1 in
postinst:configure)
	# A running unit with DynamicUser has a temporary user of the same name.
	export SYSTEMD_NSS_DYNAMIC_BYPASS=1
	for user in kvnode kvnode-backup; do
		getent passwd $user >/dev/null || useradd --system --user-group --home-dir /nonexistent --shell /usr/sbin/nologin $user
	done
	if_booted systemctl daemon-reload
	if_booted systemctl --no-block try-restart kvnode-backup || : # fails if the unit is masked
	;;
prerm:remove) if_booted systemctl stop kvnode-backup kvnode ;;
postrm:remove) if_booted systemctl daemon-reload ;;
postrm:purge) rm -f /etc/systemd/system/multi-user.target.wants/kvnode.service /etc/systemd/system/multi-user.target.wants/kvnode-backup.service ;;
esac
