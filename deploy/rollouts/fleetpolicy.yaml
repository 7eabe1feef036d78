# Generated from deploy/chart by `make generate`. Do not edit.
# Limits all rollouts together. maxUnavailable always allows one node. A node fails the health gate if its conditions are
# still worse than before the work when the timeout ends.
apiVersion: fettle.dev/v1alpha1
kind: FleetPolicy
metadata:
  name: default
  labels: {app.kubernetes.io/name: controller, app.kubernetes.io/part-of: fettle}
spec:
  disruption:
    maxUnavailable: 10%
  healthGate:
    timeout: 10m
