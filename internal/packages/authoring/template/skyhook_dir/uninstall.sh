#!/bin/sh
# Reverts apply.sh and config.sh, even if they did not finish.
set -eu
rm -rf /var/lib/example-@NAME@
