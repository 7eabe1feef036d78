# shellcheck shell=sh disable=SC2154
# Functions of gpu-test.sh that find the driver and run DCGM. They read $host, $here and $dir, and set $verdict.

# attach_driver makes the node's driver usable from this step. The GPU Operator's container comes first, because the host may have
# libraries of another version. The second place is GKE's.
attach_driver() {
	for driver in "$host/run/nvidia/driver" "$host/home/kubernetes/bin/nvidia" $host; do
		for libraries in "$driver"/usr/lib/*64*-linux-gnu/nvidia/current "$driver"/usr/lib/*64*-linux-gnu "$driver"/usr/lib64 "$driver"/lib64; do
			[ -e "$libraries/libnvidia-ml.so.1" ] || continue
			link_driver
			[ -z "$host" ] || attach_devices
			return 0
		done
	done
}

# link_driver puts only the driver's own files in the search paths. The C library beside them may not fit DCGM's.
link_driver() {
	rm -rf "$dir/driver"
	mkdir "$dir/driver"
	for file in "$libraries"/libnvidia-*.so* "$libraries"/libcuda.so* "$driver"/bin/nvidia-smi "$driver"/usr/bin/nvidia-smi "$driver"/usr/lib/nvidia/current/nvidia-smi; do
		[ ! -e "$file" ] || ln -sf "$file" "$dir/driver/"
	done
	[ "${PATH%%:*}" != "$dir/driver" ] || return 0
	export PATH="$dir/driver:$PATH"
	export LD_LIBRARY_PATH="$dir/driver${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}"
}

# attach_devices gives the image the device nodes and sockets that exist only in a driver container. It changes nothing on the host.
attach_devices() {
	[ "$driver" != "$host" ] && [ -e "$driver/dev/nvidiactl" ] && [ -z "${attached:-}" ] || return 0
	attached=true
	mount --rbind "$driver/dev" /dev
	[ ! -L /var/run ] || rm /var/run
	mkdir -p /var/run
	ln -s "$driver/run/nvidia-persistenced" "$driver/run/nvidia-fabricmanager" /var/run/
}

expects_driver() { [ -d /run/nvidia ] || grep -qsx 0x10de /sys/bus/pci/devices/*/vendor; }

# await_driver SECONDS does not wait on a node without NVIDIA hardware.
await_driver() {
	read -r now _ < /proc/uptime
	deadline=$((${now%.*} + $1))
	until attach_driver && timeout -k 5 60 nvidia-smi -L > /dev/null 2>&1; do
		read -r now _ < /proc/uptime
		[ "${now%.*}" -lt "$deadline" ] && expects_driver || return 1
		sleep 2
	done
}

# start_dcgm SECONDS waits that long for the driver, and starts a host engine if none responds.
start_dcgm() {
	# The image's home directory is the host's root directory.
	[ -z "$host" ] || export HOME=/tmp
	for binary in dcgmi jq; do
		verdict="not tested: $binary is not installed; build the package with its Dockerfile"
		command -v "$binary" > /dev/null || return 1
	done
	verdict="not tested: no host engine responds, and nv-hostengine did not start"
	# nvidia-smi also fails if one GPU is lost, so DCGM still gets its turn unless there is no driver at all.
	if ! await_driver "$1" && ! command -v nvidia-smi > /dev/null && { [ -n "$host" ] || [ "$1" -gt 0 ]; }; then
		verdict="not tested: nvidia-smi is neither on the host nor in /run/nvidia/driver"
		return 1
	fi
	! timeout -k 5 60 dcgmi discovery -l > /dev/null 2>&1 || return 0
	timeout -k 5 60 nv-hostengine || return 1
	own_engine=true
}

stop_dcgm() { [ -z "${own_engine:-}" ] || timeout -k 5 60 nv-hostengine --term > /dev/null 2>&1 || true; }

# diagnose LEVEL SECONDS also prints DCGM's report.
diagnose() {
	status=0
	timeout -k 30 "$2" dcgmi diag -r "$1" -j > "$dir/report" || status=$?
	printf '%s\n' "$(cat "$dir/report")"
	verdict=$(sed -n '/^[[:space:]]*{/,$p' "$dir/report" | jq -r -s --argjson status "$status" -f "$here/verdict.jq") ||
		verdict="not tested: the report is not valid"
	case $status:$verdict in
	*:failed* | 0:*) ;;
	226:"passed except"*) verdict=passed ;;
	205:*) verdict="failed: DCGM reports that a GPU must be isolated" ;;
	237:* | 238:*) verdict="failed: DCGM reports that a GPU is lost or needs a reset" ;;
	124:*) verdict="not tested: dcgmi did not finish within $2 seconds" ;;
	*:passed*) verdict="not tested: dcgmi exited with status $status" ;;
	*) verdict="$verdict; dcgmi exited with status $status" ;;
	esac
}
