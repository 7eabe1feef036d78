#!/bin/sh
# Installs the package. It also runs for an upgrade and after a failure, so it must be safe to repeat.
set -eu
mkdir -p /var/lib/example-@NAME@
