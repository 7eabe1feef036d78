#!/bin/sh
# Upgrades each Debian package that the configMap's key "packages" names. A missing one is not installed, because the host would get a
# second kind of kernel, and might not boot it.
set -eu
# Jobs may be running, so Ubuntu's needrestart must not restart services.
export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1
apt-get update
awk '{ print $1 }' "$SKYHOOK_DIR/configmaps/packages" |
	xargs apt-get install --yes --only-upgrade --no-remove --option DPkg::Lock::Timeout=600 --option DPkg::Options::=--force-confold
