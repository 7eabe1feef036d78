#!/bin/sh
# containerd follows this setting from its next start on.
set -eu
sed -i -e '/^enable_cdi = /d' -e '/^\[plugins."io.containerd.cri.v1.runtime"\]$/a enable_cdi = '"$ENABLE_CDI" /etc/containerd/config.toml
