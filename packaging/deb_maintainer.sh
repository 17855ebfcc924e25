#!/bin/sh
# The postinst, prerm and postrm scripts of the Debian package. None of them deletes data.
# An upgrade does not restart the node, because the nodes of a cluster must restart one at a time.
set -eu

if_booted() { [ ! -d /run/systemd/system ] || "$@"; }

case $DPKG_MAINTSCRIPT_NAME:$1 in
postinst:configure)
	# A running unit with DynamicUser has a temporary user of the same name.
	export SYSTEMD_NSS_DYNAMIC_BYPASS=1
	getent passwd kvnode >/dev/null || useradd --system --user-group --home-dir /nonexistent --shell /usr/sbin/nologin kvnode
	if_booted systemctl daemon-reload
	;;
prerm:remove) if_booted systemctl stop kvnode ;;
postrm:remove) if_booted systemctl daemon-reload ;;
postrm:purge) rm -f /etc/systemd/system/multi-user.target.wants/kvnode.service ;;
esac
