#!/bin/sh
# Runs after apply, and when the configMap changes. Each key is a file in $SKYHOOK_DIR/configmaps.
set -eu
cp "$SKYHOOK_DIR/configmaps/message" /var/lib/example-@NAME@/message
echo "wrote /var/lib/example-@NAME@/message"
