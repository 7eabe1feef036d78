#!/bin/sh
# Runs dcgmi diag. Its last line starts with "passed", "failed" or "not tested", and it succeeds only for the first.
# UNTESTED ON HARDWARE: it has only run against a stand-in for dcgmi.
set -eu

# A package needs a check step, but a test leaves nothing on the host to check.
[ "$1" = test ] || exit 0

level=${GPU_TEST_LEVEL:-3}
limit=${GPU_TEST_TIMEOUT:-2400}
driver_wait=${GPU_TEST_DRIVER_WAIT:-600}
here=$(dirname "$0")
# A step that runs in its image has the host, and so this script, below /root.
host=
[ "$here" != "/root${STEP_ROOT:-/}" ] || host=/root

# shellcheck source-path=SCRIPTDIR
. "$here/dcgm.sh"

finish() {
	printf '%s\n' "$1"
	[ "${1%% *}" = passed ] || exit 1
	exit 0
}

# The modes of version 1 kept load away from nodes with jobs.
[ -z "${GPU_TEST_MODE:-}" ] || finish "not tested: GPU_TEST_MODE no longer exists; use this package only in verify.package"
case $level in
2 | 3 | 4) ;;
*) finish "not tested: GPU_TEST_LEVEL must be 2, 3 or 4" ;;
esac
case $limit$driver_wait in
*[!0-9]*) finish "not tested: GPU_TEST_TIMEOUT and GPU_TEST_DRIVER_WAIT must be numbers of seconds" ;;
esac

dir=$(mktemp -d)
trap 'stop_dcgm; rm -rf "$dir"' EXIT
start_dcgm "$driver_wait" || finish "$verdict"
diagnose "$level" "$limit"
finish "$verdict"
