#!/bin/sh
# Saves the output of nvidia-bug-report.sh each time that the agent closes the node for a fault. systemd runs it with the seconds that a
# report may take, and the number of reports to keep. UNTESTED ON HARDWARE: it has only run against a stand-in for NVIDIA's script.
set -u
limit=$1
keep=$2
reports=/var/log/gpu-bug-report
# It exists from the start of a report until the fault ends or the host reboots.
reported=/run/gpu-bug-report.started
# On GKE, the driver is not in the usual places.
export PATH="$PATH:/home/kubernetes/bin/nvidia/bin" LD_LIBRARY_PATH=/home/kubernetes/bin/nvidia/lib64

has_fault() {
	tr -d ' \t\n' < /run/fettle/status.json | grep -Eq '"type":"fettle.dev/(GPUHardwareHealthy|NoServiceNeeded)","status":"False"'
} 2> /dev/null

save() {
	# The GPU Operator's driver container comes first, because the host may have a script for another driver version.
	root=/run/nvidia/driver
	[ -x $root/usr/bin/nvidia-bug-report.sh ] || root=
	work=$(mktemp -d "$root/tmp/gpu-bug-report.XXXXXX") || return
	timeout --signal=KILL "$limit" chroot "$root/" nvidia-bug-report.sh --output-file "${work#"$root"}/$(date -u +%Y%m%dT%H%M%SZ).log" ||
		echo "nvidia-bug-report.sh has failed or taken more than $limit seconds; keeping what it has written"
	install -d -m 700 $reports
	find "$work" -type f -name '2*.log*' -exec mv -v -t $reports {} +
	rm -rf "$work"
	find $reports -type f -name '2*.log*' | sort -r | tail -n "+$((keep + 1))" | xargs -r rm
}

# The shell runs a trap only after its command has ended, so a shutdown waits for a report.
stopping=false
trap stopping=true TERM
while :; do
	last=$stopping
	if ! has_fault; then
		rm -f $reported
	elif [ ! -e $reported ]; then
		: > $reported
		save
	fi
	! $last || exit 0
	$stopping || sleep 3
done
