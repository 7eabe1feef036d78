#!/bin/sh
# Runs dcgmi diag, and records "passed", "failed" or "not tested" in the file "result". The argument is the step: test, check or
# upgrade. The README describes GPU_TEST_MODE. UNTESTED ON HARDWARE: it has only run against a stand-in for dcgmi.
set -eu

mode=${GPU_TEST_MODE:-test}
level=${GPU_TEST_LEVEL:-2}
limit=${GPU_TEST_TIMEOUT:-2400}
driver_wait=${GPU_TEST_DRIVER_WAIT:-0}
taint=${GPU_TEST_TAINT:-=runtime-required:NoSchedule}
here=$(dirname "$0")
# A step that runs in its image has the host, and so this script, below /root.
host=
[ "$here" != "/root${STEP_ROOT:-/}" ] || host=/root
# Only tests set GPU_TEST_DIR. Besides "result", the directory has these files:
#   failure       the occasion and the result of a failure, until a test passes
#   inconclusive  the result of a test that could not run although the probe finds no cause
#   started       its time is the start of the last test
dir=${GPU_TEST_DIR:-$host/var/lib/gpu-test}
# This file requests a drain. It is in /run, because a node may not be testable after its next boot.
due=${GPU_TEST_DIR:-/run}/gpu-test-due
boot=$(cat /proc/sys/kernel/random/boot_id)
occasion="${SKYHOOK_RESOURCE_ID:-} $boot"
unreported="unreported $boot"

# shellcheck source-path=SCRIPTDIR
. "$here/dcgm.sh"

record() {
	printf '%s\n' "$1" > "$dir/result.new"
	mv "$dir/result.new" "$dir/result"
}

# finish records the result of a test and exits.
finish() {
	result=$1
	case $result in
	passed*) rm -f "$dir/failure" "$due" ;;
	failed*)
		printf '%s\n' "$occasion" "$result" > "$dir/failure"
		rm -f "$due"
		;;
	*) [ ! -e "$dir/failure" ] || result="$(tail -n 1 "$dir/failure") (from ${dir#"$host"}/failure; now $result)" ;;
	esac
	record "$result"
	printf '%s\n' "$result"
	[ ! -e "$dir/failure" ] || [ "$mode" = record ] || exit 1
	exit 0
}

# finish_inconclusive also keeps the probe from requesting another drain, which would have the same result.
finish_inconclusive() {
	printf '%s\n' "$1" > "$dir/inconclusive"
	finish "$1"
}

failed_on() { [ -e "$dir/failure" ] && [ "$(head -n 1 "$dir/failure")" = "$1" ]; }

# changed_within FILE MINUTES
changed_within() { [ -n "$(find "$dir/$1" -mmin "-$2" 2> /dev/null)" ]; }

run_test() {
	flock -w 300 9 || echo "continuing without the lock of the probe" >&2
	# The agent retries a failed stage. A GPU that fails only sometimes must not pass that way.
	! failed_on "$occasion" || finish "not tested: to test again, reboot the node or delete that file"
	: > "$dir/started"
	record "not tested: the test has not finished"

	case $level in
	2 | 3 | 4) ;;
	*) finish_inconclusive "not tested: GPU_TEST_LEVEL must be 2, 3 or 4" ;;
	esac
	case $limit$driver_wait in
	*[!0-9]*) finish_inconclusive "not tested: GPU_TEST_TIMEOUT and GPU_TEST_DRIVER_WAIT must be numbers of seconds" ;;
	esac
	start_dcgm "$driver_wait" || finish "$verdict"
	# A taint does not remove the pods that already run.
	if [ "$mode" = new-node ] && gpus_in_use; then
		finish "not tested: processes are using the GPUs"
	fi

	# A test that is cancelled, or that crashes the node, must not be requested again every hour.
	echo "not tested: the last test was interrupted" > "$dir/inconclusive"
	diagnose "$level" "$limit" report.json
	rm -f "$dir/inconclusive"
	case $status:$verdict in
	*:passed* | *:failed*) finish "$verdict" ;;
	124:* | 137:*) finish_inconclusive "$verdict" ;;
	esac
	# If the probe finds a cause too, it will notice when that has ended.
	cause=$verdict
	! is_testable || finish_inconclusive "$cause"
	finish "$cause"
}

# probe creates the file $due if the node needs a test and can be tested. It puts no load on a GPU.
probe() {
	flock -n 9 || return 0
	if [ -e "$dir/failure" ] || { grep -qs ^passed "$dir/result" && changed_within result $((7 * 24 * 60)); }; then
		rm -f "$due"
	elif changed_within started 60; then
		# A request that remains shows the controller that its test did not run. It ends before the next one.
		changed_within result 5 || rm -f "$due"
	elif [ -e "$dir/inconclusive" ]; then
		rm -f "$due"
		record "$(cat "$dir/inconclusive"); to try again: kubectl fettle package rerun gpu-test --nodewright gpu-test-probe --node NODE"
	elif start_dcgm 0 && is_testable; then
		grep -qs ^passed "$dir/result" || record "not tested: the test is due"
		: > "$due"
	else
		rm -f "$due"
		record "$verdict"
	fi
}

mkdir -p "$dir"
exec 9> "$dir/lock"
case $1:$mode in
check:probe) probe ;;
check:*) [ ! -e "$dir/result" ] || cat "$dir/result" ;;
upgrade:* | test:probe) rm -f "$dir/inconclusive" "$dir/started" ;;
test:test) run_test ;;
test:record)
	occasion=$unreported
	run_test
	;;
test:enforce)
	! failed_on "$unreported" || finish "$(tail -n 1 "$dir/failure")"
	grep -s ^passed "$dir/result" || run_test
	;;
test:new-node)
	! grep -qsF -e "$taint\"" "$host$SKYHOOK_DIR/node-metadata/taints.json" || run_test
	echo "not tested: the node is not new, because none of its taints ends in $taint"
	;;
*) finish_inconclusive "not tested: GPU_TEST_MODE must be test, new-node, probe, record or enforce" ;;
esac
