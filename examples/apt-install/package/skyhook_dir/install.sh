#!/bin/sh
# Installs the newest version of each Debian package that the configMap's key "packages" names.
set -eu
# Jobs may be running, so Ubuntu's needrestart must not restart services.
export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1
apt-get update
awk '{ print $1 }' "$SKYHOOK_DIR/configmaps/packages" |
	xargs apt-get install --yes --no-remove --option DPkg::Lock::Timeout=600 --option DPkg::Options::=--force-confold
