apiVersion: v2
name: fettle
description: Node health checks, readiness taints and host package rollouts
type: application
# make dist sets both versions.
version: 0.0.0-dev
appVersion: dev
home: https://github.com/fettle-dev/fettle
sources:
  - https://github.com/fettle-dev/fettle
dependencies:
  - {name: crds, version: 0.0.0, condition: crds.enabled}
