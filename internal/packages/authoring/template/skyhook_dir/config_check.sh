#!/bin/sh
# Fails unless the host has the current configuration.
set -eu
cmp "$SKYHOOK_DIR/configmaps/message" /var/lib/example-@NAME@/message
