#!/bin/sh
# Fails unless the host is as apply.sh leaves it. A check changes nothing.
set -eu
test -d /var/lib/example-@NAME@
