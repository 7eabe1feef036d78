{{- if and .Values.fleetPolicy.create (not (include "fettle.liveSpec" (list . "FleetPolicy"))) }}
# Limits all rollouts together. maxUnavailable counts nodes that are unavailable for any reason, and always allows one. A node
# fails the health gate if its conditions are still worse than before the work when the timeout ends.
apiVersion: fettle.dev/v1alpha1
kind: FleetPolicy
metadata:
  name: default
  labels: {app.kubernetes.io/name: controller, app.kubernetes.io/part-of: fettle}
  {{- include "fettle.createOnce" . }}
spec: {{- toYaml .Values.fleetPolicy.spec | nindent 2 }}
{{- end }}
