apiVersion: v2
name: fettle
description: Node health checks, readiness taints and host package rollouts
type: application
# make generate takes the version from internal/version/next.txt. make dist sets both versions to that of the build.
version: 0.8.0-dev
appVersion: dev
home: https://github.com/fettle-dev/fettle
sources:
  - https://github.com/fettle-dev/fettle
dependencies:
  - {name: crds, version: 0.0.0, condition: crds.enabled}
