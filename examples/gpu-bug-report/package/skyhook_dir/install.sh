#!/bin/sh
# Installs or removes the service gpu-bug-report, or checks that this has worked.
# It never reloads systemd, which can take the GPUs from running jobs. So the unit is constant, and its settings are in another file.
set -eu
name=gpu-bug-report.service
unit=/etc/systemd/system/$name
script=/etc/gpu-bug-report.sh
settings=/etc/gpu-bug-report.env
limit=${GPU_BUG_REPORT_SECONDS:-300}
keep=${GPU_BUG_REPORT_KEEP:-5}

case $1 in
install)
	for number in "$limit" "$keep"; do
		case $number in
		0* | *[!0-9]*)
			echo "GPU_BUG_REPORT_SECONDS and GPU_BUG_REPORT_KEEP must be whole numbers from 1, not $number" >&2
			exit 1
			;;
		esac
	done
	install -m 644 "$STEP_ROOT/watch.sh" $script
	printf 'LIMIT=%s\nKEEP=%s\n' "$limit" "$keep" > $settings
	# After= makes it stop before the driver's services. KillMode= lets a report continue until its own limit.
	cat > $unit <<EOF
[Unit]
Description=Save nvidia-bug-report.sh at a fault
After=nvidia-persistenced.service nvidia-fabricmanager.service

[Service]
EnvironmentFile=$settings
ExecStart=/bin/sh $script \$LIMIT \$KEEP
KillMode=mixed
TimeoutStopSec=10min
Restart=on-failure

[Install]
WantedBy=multi-user.target
EOF
	systemctl enable --no-reload $name
	systemctl restart $name
	;;
installed) systemctl is-active $name ;;
remove)
	[ ! -e $unit ] || systemctl disable --no-reload --now $name
	rm -f $unit $script $settings
	;;
removed) [ ! -e $unit ] ;;
esac
