#!/bin/sh
# Resets the GPUs whose PCI addresses are in FETTLE_REPAIR_SUBJECTS, one per line. With the argument "check", it tests that they
# respond. UNTESTED ON HARDWARE: it has only run against a stand-in for nvidia-smi.
set -euf

# Host services that keep GPUs open, in the order in which they are stopped.
dgx="nvsm nvsm-mqtt nvsm-core nvsm-api-gateway nvsm-notifier nv_peer_mem"
services=${GPU_RESET_SERVICES-$dgx nvidia-dcgm-exporter dcgm-exporter nvidia-dcgm dcgm nvidia-persistenced}
# How often to try while a GPU is in use, for example by a pod that is still exiting, and the seconds between tries.
tries=${GPU_RESET_TRIES:-12}
pause=${GPU_RESET_PAUSE:-5}
# The prefix of all paths on the host. Only tests set it.
root=${GPU_RESET_ROOT:-}

fail() {
	echo "$*" >&2
	exit 1
}

# The GPU Operator's driver container comes first, because the host may have a binary for another driver version.
if [ -x "$root/run/nvidia/driver/usr/bin/nvidia-smi" ]; then
	smi() { chroot "$root/run/nvidia/driver" nvidia-smi "$@"; }
elif command -v nvidia-smi > /dev/null; then
	smi() { nvidia-smi "$@"; }
elif [ -x "$root/home/kubernetes/bin/nvidia/bin/nvidia-smi" ]; then
	smi() { LD_LIBRARY_PATH=$root/home/kubernetes/bin/nvidia/lib64 "$root/home/kubernetes/bin/nvidia/bin/nvidia-smi" "$@"; }
else
	fail "nvidia-smi is not in /run/nvidia/driver, in PATH or in /home/kubernetes/bin/nvidia/bin"
fi

# Without -i, nvidia-smi resets every GPU, so an empty or unexpected list must never reach it.
gpus=
for subject in ${FETTLE_REPAIR_SUBJECTS:-}; do
	printf '%s\n' "$subject" | grep -Eqx '[0-9a-fA-F]{4,8}:[0-9a-fA-F]{2}:[0-9a-fA-F]{2}\.[0-7]' ||
		fail "the subject $subject is not a PCI address; use this package only for checks that name GPUs"
	gpus=${gpus:+$gpus }$subject
done
[ -n "$gpus" ] || fail "the check ${FETTLE_REPAIR_CHECK:-(none)} names no GPU in FETTLE_REPAIR_SUBJECTS, so nothing was reset"

# persistence prints the persistence mode of a GPU. It fails for an NVSwitch, and for a GPU that has left the bus.
persistence() {
	mode=$(smi -i "$1" --query-gpu=persistence_mode --format=csv,noheader 2>&1) || fail "nvidia-smi cannot reach a GPU at $1: $mode"
	echo "$mode"
}

persistent=
for gpu in $gpus; do
	mode=$(persistence "$gpu")
	case $mode in
	Enabled) persistent="$persistent $gpu" ;;
	*"requires reset"*) [ "$1" != check ] || fail "GPU $gpu still requires a reset" ;;
	esac
done
[ "$1" != check ] || exit 0

# Each change is noted before it is made, and only noted changes are undone.
stopped=
disabled=
restore() {
	status=$?
	trap '' TERM INT HUP
	for service in $stopped; do
		systemctl start "$service" || status=1
	done
	for gpu in $disabled; do
		smi -i "$gpu" -pm 1 || status=1
	done
	exit "$status"
}
trap restore EXIT
trap 'exit 1' TERM INT HUP

echo "resetting $gpus because of ${FETTLE_REPAIR_CHECK:-a request} ${FETTLE_REPAIR_REASON:-}"
for gpu in $persistent; do
	disabled="$disabled $gpu"
	smi -i "$gpu" -pm 0
done
# Stopping one service can stop others, so all are noted first.
active=
for service in $services; do
	if systemctl is-active --quiet "$service"; then
		active="$active $service"
		stopped="$service $stopped"
	fi
done
for service in $active; do
	systemctl stop "$service"
done

# clients names the processes that have a GPU open, because no list of services and pods is complete.
clients() {
	set +f
	for process in "$root"/proc/[0-9]*; do
		if readlink "$process"/fd/* | grep -q '^/dev/nvidia[0-9]'; then
			printf ' %s (%s)' "$(cat "$process/comm")" "${process##*/}"
		fi
	done 2> /dev/null
}

# One call resets all of them, because GPUs that are linked directly by NVLink can only be reset together.
until output=$(smi --gpu-reset -i "$(echo "$gpus" | tr ' ' ,)" 2>&1); do
	tries=$((tries - 1))
	case $output in
	*[Ii]"n use by another "* | *"being used by one or more other processes"*)
		[ "$tries" -gt 0 ] || fail "$output
add the GPU's clients to GPU_RESET_SERVICES or optOutLabels; processes with a GPU open:$(clients)"
		;;
	*) fail "$output" ;;
	esac
	sleep "$pause"
done
echo "$output"

# The check gpu-xid learns of a reset from the kernel log.
for gpu in $gpus; do
	echo "fettle: GPU reset: $gpu" >> "$root/dev/kmsg"
done
