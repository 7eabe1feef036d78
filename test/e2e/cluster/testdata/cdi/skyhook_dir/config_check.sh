#!/bin/sh
set -eu
grep -qxF "enable_cdi = $ENABLE_CDI" /etc/containerd/config.toml
