#!/bin/sh
# Fails if a Debian package is older than its line in "packages" requires, for example because the host's mirror lacks the update.
set -eu
grep . "$SKYHOOK_DIR/configmaps/packages" | while read -r name required; do
	installed=$(dpkg-query --show --showformat='${Version}' "$name")
	if ! dpkg --validate-version "$required" || ! dpkg --compare-versions "$installed" ge "$required"; then
		echo "$name has version $installed, but $required is required; check that version and the host's APT sources" >&2
		exit 1
	fi
done
