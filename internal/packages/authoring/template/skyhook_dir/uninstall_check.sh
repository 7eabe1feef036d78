#!/bin/sh
# Fails if something of the package is left.
set -eu
test ! -e /var/lib/example-@NAME@
