#!/bin/sh
# Saves the output of nvidia-bug-report.sh each time that the agent closes the node for a fault. systemd runs it with the seconds that a
# report may take, and the number of reports to keep. UNTESTED ON HARDWARE: it has only run against a stand-in for NVIDIA's script.
set -u
limit=$1
keep=$2
reports=/var/log/gpu-bug-report
# It lists the faults that have a report, until none is left or the host reboots.
reported=/run/gpu-bug-report.faults
# On GKE, the driver is not in the usual places.
export PATH="$PATH:/home/kubernetes/bin/nvidia/bin" LD_LIBRARY_PATH=/home/kubernetes/bin/nvidia/lib64

# faults prints each condition that closes the node, with its reason.
faults() {
	tr -d ' \t\n' < /run/fettle/status.json | grep -Eo '"type":"fettle.dev/(GPUHardwareHealthy|NoServiceNeeded)","status":"False","reason":"[A-Za-z0-9]*"'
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
: >> $reported
trap stopping=true TERM
while :; do
	last=$stopping
	now=$(faults)
	if [ -z "$now" ]; then
		: > $reported
	elif echo "$now" | grep -qvxFf $reported; then
		save
		# Several checks report one fault, within seconds.
		{ echo "$now"; faults; } >> $reported
	fi
	! $last || exit 0
	$stopping || sleep 3
done
