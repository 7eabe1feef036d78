#!/bin/sh
# With BREAK=yes, the CNI plugin fails to add any pod.
set -eu
if [ "$BREAK" = yes ] && [ ! -e /root/ptp ]; then
	mv /usr/lib/cni/ptp /root/ptp
	printf '#!/bin/sh\n[ "$CNI_COMMAND" != ADD ] && exec /root/ptp\n' >/usr/lib/cni/ptp
	chmod +x /usr/lib/cni/ptp
fi
