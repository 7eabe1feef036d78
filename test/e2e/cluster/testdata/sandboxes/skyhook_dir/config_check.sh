#!/bin/sh
test -x /usr/lib/cni/ptp
